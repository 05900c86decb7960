import { retryIdMs } from '@ringset/base'
import type { Host } from '#conversation/host.ts'
import type { Term } from '#conversation/term.ts'
import { commit, readPage } from '#kernel/leader/steps.ts'
import { idle, type Steps, type Task } from '#kernel/leader/tasks.ts'
import { bucketOfIndex, type KeyKind, keyIndexAt } from '#kernel/state/sessions/kept-keys.ts'
import { retentionCommands } from '../state/retention-commands.ts'

/** The fraction by which a key may outlive its window, so that one write removes many keys. */
const slackShare = 0.05
const pauseMaxMs = 60_000
const pageBytes = 8 * 1024

/** The pause between scans outlives the term, so that frequent elections cannot stop the expiry. */
const newPauses = ({ env }: Host) => ({ key: env.nowMs(), retryId: env.nowMs() })

/** Removes the keys of one kind whose window has passed, a page of `KeptKeys` buckets at a time. */
export function keyExpiry(term: Term, kind: KeyKind): Task {
  const { env, limits, machine, clock } = term
  const pausedAtMs = term.lasting(newPauses)
  const windowMs = (): number => (kind === 'key' ? limits.idempotencyWindowMs : retryIdMs)
  const pauseMs = (): number => Math.min(windowMs() * slackShare, pauseMaxMs)
  const dueBelow = (wallMs: number): string =>
    keyIndexAt(kind, Math.max(Math.floor(wallMs - windowMs() * (1 + slackShare)), 0))

  function* run(): Steps {
    // Reads begin after this key. Otherwise LevelDB would iterate over all earlier deleted rows.
    let after = keyIndexAt(kind, 0)
    for (let { changes } = machine.ownership; ; yield 0) {
      while (env.nowMs() < pausedAtMs[kind] + pauseMs()) yield idle()
      const before = dueBelow(env.wallMs())
      // Start again if the clock has gone back or the window has grown, or if a slot has arrived or
      // was unsealed: it may have buckets that the scan has already passed.
      if (after >= before || changes !== machine.ownership.changes) after = keyIndexAt(kind, 0)
      changes = machine.ownership.changes
      const { rows } = yield* readPage(term, { after, before, maxBytes: pageBytes })
      const last = rows.length > 0 ? yield* expire(rows.map(([key]) => key)) : undefined
      if (last === undefined) pausedAtMs[kind] = env.nowMs()
      else after = last
    }
  }

  /** Expires the buckets that are due. @returns the index key of the last one, if any. */
  function* expire(indexKeys: readonly string[]): Steps<string | undefined> {
    // Use the deletion clock, which cannot jump ahead as this leader's own clock can.
    const wallMs = clock.wallMs()
    const before = dueBelow(wallMs)
    const due = indexKeys.filter(key => key < before)
    if (due.length === 0) return undefined
    const fields = {
      beforeMs: wallMs - windowMs(),
      buckets: due.map(bucketOfIndex)
    }
    return (yield* commit(term, retentionCommands.expireKeys, fields)) ? due.at(-1) : undefined
  }

  return { run, workKind: 'sweep' }
}
