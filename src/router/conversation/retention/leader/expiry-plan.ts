import { decodeMessage, storedAtMs } from '@ringset/protocol/content'
import { type Expiry, type Message, messageKinds } from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { firstMessage, readMessage } from '#kernel/state/sessions/timelines.ts'
import { inheritedPolicyOf, keptFrom, retryMs } from '../state/schedule.ts'
import { expiryStep, hasExpired, spentMessages } from '../state/timer-steps.ts'

const pauseMaxMs = 600_000
/**
 * An event counts as one extra message per this many bytes, because it changes the base for each
 * user that it names.
 */
const eventBytesPerMessage = 64

/**
 * Returns the delay before a session is examined again. The delay grows with the time that the
 * session has waited for another system.
 */
export const pauseAfter = (lagMs: number): number =>
  Math.ceil(Math.min(Math.max(lagMs / 4, retryMs), pauseMaxMs))

/** The next expiry step for a session. `first` is 0 if the step deletes nothing. */
export interface ExpiryPlan extends Expiry {
  /** The delay before the following step, if this step deletes nothing. */
  readonly pauseMs: number
  /** The cost of the step, in messages and bytes. */
  readonly messages: number
  readonly sizeBytes: number
}

function pause(pauseMs: number): ExpiryPlan {
  return { first: 0, outcome: 'deleted', pauseMs, messages: 0, sizeBytes: 0 }
}

/** Whether the policy would now delete what it used to archive, because the sink is gone. */
function missesArchive(
  { machine: { retention }, rows, lacksArchive }: Host,
  row: SessionRow
): boolean {
  if (!lacksArchive()) return false
  return (
    retention.archiveUse(rows, row.slot).isUsed || retention.archivedRange(rows, row) !== undefined
  )
}

/**
 * Returns the time up to which all sinks have received a session's messages. A dead-lettered event
 * holds back only its own session.
 */
function exportedBeforeMs({ machine, rows }: Host, row: SessionRow): number {
  const { journalView: journal, divisions } = machine
  const slots = [row.slot, ...divisions.lineOf(rows, row.slot).map(({ parent }) => parent)]
  const refusedAtMs = slots
    .flatMap(slot => journal.deadLetters(rows, slot))
    .flatMap(({ item: { fact } }) => {
      if (fact.type !== 'message' || fact.session !== row.session) return []
      const message = readMessage(rows, row, fact.msgid)
      return message ? storedAtMs(message) : []
    })
  return Math.min(journal.exportedBeforeMs(rows, row.slot), ...refusedAtMs)
}

/**
 * Decides which of a session's messages the next step deletes.
 * @param wallMs the current time according to `DeletionClock`.
 */
export function planExpiry(host: Host, row: SessionRow, wallMs: number): ExpiryPlan {
  const { env, machine, rows, archive, baseReaders } = host
  const deletedAt = machine.groups.deletedAt(rows, row)
  if (deletedAt === 0 && missesArchive(host, row)) return pause(pauseMaxMs)
  // Nothing expires during a restatement, because a base cannot record that parts of the roster are
  // still to come.
  const isRestating = machine.groups.restatements.next(rows, row) !== undefined
  if (isRestating || baseReaders.holds(row.session)) return pause(retryMs)
  if (deletedAt > 0) return planDeletion(host, row, deletedAt)
  const archives = machine.journalView.hasArchive(rows)
  // If the configuration has an archive that the log does not know yet, no message counts as
  // archived.
  const withoutArchiveMs = archive === undefined ? Number.POSITIVE_INFINITY : 0
  const archivedMs = archives
    ? machine.journalView.archivedBeforeMs(rows, row.slot)
    : withoutArchiveMs
  // Keep a message as long as the journal keeps its event for a sink, because events do not include
  // message bodies.
  const exportedMs = exportedBeforeMs(host, row)
  const beforeMs = Math.min(archivedMs, exportedMs)
  const policy = inheritedPolicyOf(machine, rows, row)
  const { expired, sizeBytes } = leadingRun(host, row, keptFrom(machine, rows, row), message => {
    // The notice of an earlier expiry can be deleted at any age, because the notice of this step
    // supersedes it.
    if (!isNotice(message) && !hasExpired(policy, row, message, wallMs)) return false
    return beforeMs === Number.POSITIVE_INFINITY || changedAtMs(host, row, message) < beforeMs
  })
  const spent = expired.length === 0 ? spentMessages(machine, rows, row) : []
  if (spent.length > 0 && spent.every(message => storedAtMs(message) < exportedMs)) {
    const work = { messages: spent.length, sizeBytes: 0 }
    return { first: spent.at(-1)!.msgid + 1, outcome: 'disappeared', pauseMs: retryMs, ...work }
  }
  // While the archive is down, each session is examined less and less often. `beforeMs` is 0 while
  // the archive is being filled.
  const lagMs = beforeMs === 0 ? 20 * retryMs : env.wallMs() - beforeMs
  return {
    first: expired.length === 0 ? 0 : expired.at(-1)! + 1,
    outcome: archives ? 'archived' : 'deleted',
    pauseMs: pauseAfter(lagMs),
    messages: expired.length,
    sizeBytes
  }
}

/**
 * Returns when a message was last changed. The archive shows a message with its amendments, which
 * may be much newer.
 */
function changedAtMs({ machine, rows }: Host, row: SessionRow, message: Message): number {
  const { amendments } = machine
  if (amendments.ofSession(rows, row).oldestTarget === 0) return storedAtMs(message)
  const { asOf } = amendments.ofMessage(rows, row, message.msgid)
  return Math.max(storedAtMs(message), (asOf && readMessage(rows, row, asOf)?.atMs) || 0)
}

/** Plans the next step for a deleted group, whose messages also leave the archive. */
function planDeletion(host: Host, row: SessionRow, deletedAt: number): ExpiryPlan {
  if (row.first >= deletedAt) return pause(retryMs)
  const { expired, sizeBytes, isWhole } = leadingRun(host, row, deletedAt, () => true)
  const first = isWhole ? deletedAt : expired.at(-1)! + 1
  return { first, outcome: 'disappeared', pauseMs: retryMs, messages: expired.length, sizeBytes }
}

const isNotice = ({ header }: Message): boolean => header?.kind === messageKinds.expiry

/**
 * Returns as many of the oldest messages as one step can delete. A single notice is not worth a
 * step, which would only replace it.
 * @param keptFrom the first msgid that must stay.
 * @returns `isWhole` if no other message is left before `keptFrom`.
 */
function leadingRun(
  { rows }: Host,
  row: SessionRow,
  keptFrom: number,
  isExpired: (message: Message) => boolean
): { expired: number[]; sizeBytes: number; isWhole: boolean } {
  const { slot, session } = row
  const expired: number[] = []
  let sizeBytes = 0
  let isWorthIt = false
  let isWhole = false
  let work = 0
  while (work < expiryStep.messages && sizeBytes < expiryStep.sizeBytes) {
    const from = (expired.at(-1) ?? row.first - 1) + 1
    const found = firstMessage(rows, slot, session, from, keptFrom - 1)
    isWhole = found === undefined
    if (found === undefined) break
    const message = decodeMessage(found.row)
    if (!isExpired(message)) break
    isWorthIt ||= !isNotice(message) || expired.length > 0
    expired.push(found.msgid)
    sizeBytes += found.row.length
    const isEvent = message.header?.kind === messageKinds.membership
    work += 1 + (isEvent ? Math.floor(message.body.length / eventBytesPerMessage) : 0)
  }
  return { expired: isWorthIt ? expired : [], sizeBytes, isWhole }
}
