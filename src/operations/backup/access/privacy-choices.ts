import { directoryRecords } from '@ringset/core/protocol/records/directory-records.ts'
import { parseSession, peerOf } from '@ringset/core/protocol/session.ts'
import { setOf } from './cluster-state.ts'
import type { Comparison, Ending } from './comparison.ts'
import { parseMemberId, type SetState } from './set-state.ts'

/** The strictest value is first. */
const groupAddsByStrictness = ['none', 'contacts', 'everyone']

/** What users have hidden, cleared or restricted in one newer state. */
export function* privacyChoices(comparison: Comparison): Generator<Ending> {
  yield* contactRules(comparison)
  for (const { owner: name, value, newer } of comparison.pairs(directoryRecords.profile)) {
    if (value.isListed && newer?.isListed === false)
      yield { action: 'hide from the directory', subject: name, steps: [{ type: 'unlist', name }] }
  }
  // The msgids of a side branch would also cover messages that its user has never seen.
  if (!comparison.hasSideBranch) yield* clearedHistories(comparison)
  yield* shorterTimers(comparison)
}

const newerIds = ({ newerSets }: Comparison, kind: string): Set<string> =>
  new Set(newerSets.flatMap(set => set.ids(kind)))

/** Reads the closed and the newer copy of a name's data. A missing copy gives undefined. */
function readBoth<T>(
  comparison: Comparison,
  name: string,
  read: (set: SetState, slot: number) => T
) {
  const sets = [comparison.closedSetOf(name), comparison.newerSetOf(name)]
  return sets.map(set => set && read(set, set.slotOf(name)))
}

function* contactRules(comparison: Comparison): Generator<Ending> {
  for (const uid of newerIds(comparison, 'privacy')) {
    const [present, newer] = readBoth(comparison, uid, ({ tables, rows }, slot) =>
      tables.settings.privacy(rows, { slot, uid })
    )
    if (present === undefined || newer === undefined) continue
    const { firstMessage, groupAdds } = newer
    const rank = (value: string): number => groupAddsByStrictness.indexOf(value)
    const stricter = {
      ...(firstMessage === 'request' && present.firstMessage === 'allow' && { firstMessage }),
      ...(rank(groupAdds) < rank(present.groupAdds) && { groupAdds })
    }
    if (Object.keys(stricter).length === 0) continue
    const steps = [{ type: 'privacy', name: uid, ...stricter } as const]
    yield { action: 'restrict who may contact', subject: uid, steps }
  }
}

function* clearedHistories(comparison: Comparison): Generator<Ending> {
  // Clearing has no stored time and cannot be undone, so `--until` omits it in any case.
  const { atMs } = comparison.newer[0]!
  for (const { session, uid } of [...newerIds(comparison, 'settings')].map(parseMemberId)) {
    const [present, newer] = readBoth(
      comparison,
      uid,
      ({ tables, rows }, slot) => tables.settings.of(rows, { slot, uid }, session)?.clearedTo ?? 0
    )
    if (present === undefined || newer === undefined || newer <= present) continue
    const [ownMs = 0, newerMs = 0] = readBoth(comparison, uid, ({ tables, rows }, slot) =>
      tables.erasures.finishedAtMs(rows, { slot, uid })
    )
    // An erasure clears all histories, and is repeated as a whole.
    if (newerMs > ownMs) continue
    const steps = [{ type: 'clear', name: uid, session, clearedTo: newer } as const]
    yield { action: 'clear the history of', subject: `${session} for ${uid}`, atMs, steps }
  }
}

function* shorterTimers(comparison: Comparison): Generator<Ending> {
  // A limit of 0 means none.
  const lower = (a: number, b: number): number => Math.min(a || b, b || a)
  for (const session of newerIds(comparison, 'timers')) {
    const name = parseSession(session).routingKey
    const [present, newer] = readBoth(comparison, name, ({ tables, rows }, slot) =>
      tables.retention.ownPolicy(rows, { slot, session })
    )
    if (present === undefined || newer === undefined) continue
    const maxAgeMs = lower(present.maxAgeMs, newer.maxAgeMs)
    const maxCount = lower(present.maxCount, newer.maxCount)
    if (maxAgeMs === present.maxAgeMs && maxCount === present.maxCount) continue
    const steps = [{ type: 'timer', name, session, maxAgeMs, maxCount } as const]
    yield { action: 'let new messages disappear in', subject: session, steps }
  }
}

/**
 * The slot of the peer or the group enforces a copy of each block and cleared history. If only that
 * slot has gone back in time, the user's own set still has the original.
 */
export function* lostRestrictions(comparison: Comparison): Generator<Ending> {
  for (const set of comparison.present.sets.values()) {
    for (const { session, uid } of set.ids('settings').map(parseMemberId)) {
      const parts = parseSession(session)
      const name = peerOf(parts, uid) ?? parts.routingKey
      const other = comparison.closedSetOf(name)
      if (other === undefined || setOf(comparison.present, uid) !== set) continue
      const own = set.tables.settings.of(set.rows, { slot: set.slotOf(uid), uid }, session)
      const copy = other.tables.settings.restriction(other.rows, other.slotOf(name), session, uid)
      if (own === undefined || own.version <= copy.version) continue
      const { version, blocked, clearedTo } = own
      if (blocked === copy.blocked && clearedTo === copy.clearedTo) continue
      yield {
        action: 'apply the present block and cleared history again in',
        subject: `${session} for ${uid}`,
        steps: [{ type: 'restrict', name, uid, session, version, blocked, clearedTo }]
      }
    }
  }
}
