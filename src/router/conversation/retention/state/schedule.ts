import { routingKeyOf } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { messageKinds, type RetentionPolicy } from '@ringset/protocol/packets'
import type { RouterState } from '#conversation/router-state.ts'
import type { AppliedEntry } from '#kernel/state/commands/command.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import {
  firstMessage,
  kindOf,
  messagesOf,
  type SessionRef
} from '#kernel/state/sessions/timelines.ts'
import { isLimited, lowerLimit } from './retention.ts'
import type { Timer } from './timers.ts'

/*
 * Each session with messages that will expire has one row in the schedule of its home. Messages
 * stay a little longer than the policy says, so that one step deletes many of them.
 */

/** Messages are kept for an extra 10% of their maximum age. This is the cap on that extra time. */
export const expirySlackMaxMs = 3_600_000

/**
 * The first msgid that must stay on the routers. The conversation list does not read the archive,
 * and neither do timers.
 */
export function keptFrom(state: RouterState, rows: RowReader, row: SessionRow): number {
  const { preview } = row.state
  if (!state.journalView.hasArchive(rows)) return row.latest + 1
  const kept = preview >= row.first ? preview : row.latest + 1
  return Math.min(kept, state.retention.runningTimers(rows, row)[0]?.next ?? kept)
}

/**
 * The policy that a session inherits: the stricter limits of its slot and of its tenant.
 * @param ofSlot replaces the policy that the slot has stored.
 */
export function inheritedPolicyOf(
  { retention, tenants }: RouterState,
  rows: RowReader,
  { slot, session }: SessionRef,
  ofSlot: RetentionPolicy = retention.ofSlot(rows, slot)
): RetentionPolicy {
  if (!tenants.tenancy(rows).hasRetention) return ofSlot
  const { maxAgeMs, maxCount } = tenants.rulesOf(rows, routingKeyOf(session) ?? '')
  return {
    maxAgeMs: lowerLimit(maxAgeMs, ofSlot.maxAgeMs),
    maxCount: lowerLimit(maxCount, ofSlot.maxCount)
  }
}

/** Returns a session's due time, given the time of its oldest message. 0 means never. */
function dueOf(
  state: RouterState,
  { rows, wallMs }: AppliedEntry,
  row: SessionRow,
  { maxAgeMs, maxCount, ordinal }: RetentionPolicy & Partial<Timer>,
  oldestMs: number
): number {
  if (maxCount > 0) {
    const count = row.state.ordinal - (ordinal ?? state.retention.base(rows, row).state.ordinal)
    if (count > maxCount + Math.ceil(maxCount / 4)) return wallMs
  }
  return maxAgeMs && oldestMs + maxAgeMs + Math.min(Math.ceil(maxAgeMs / 10), expirySlackMaxMs)
}

function setDue(state: RouterState, { rows }: AppliedEntry, row: SessionRow, dueMs: number): void {
  state.retention.schedule(rows, row, dueMs)
  if (dueMs > 0) state.listener.scheduled?.(dueMs)
}

/** Updates the schedule for a new message of a session. */
export function scheduleNewest(state: RouterState, entry: AppliedEntry, row: SessionRow): void {
  const { rows, wallMs } = entry
  const policy = inheritedPolicyOf(state, rows, row)
  const timers = state.retention.runningTimers(rows, row)
  if (!isLimited(policy) && timers.length === 0) return
  if (state.ownership.state(rows, row.slot) !== 'owned') return
  const { dueMs } = state.retention.ofSession(rows, row)
  const earliestMs = [policy, ...timers]
    .map(one => dueOf(state, entry, row, one, wallMs))
    .reduce(lowerLimit, dueMs)
  // A session waiting for the archive keeps its due time.
  if (earliestMs !== dueMs && (dueMs === 0 || dueMs > wallMs + retryMs)) {
    setDue(state, entry, row, earliestMs)
  }
}

/** Pause before a session is examined again, if nothing could be deleted. */
export const retryMs = 1_000

/** Recomputes a session's due time from its oldest message. */
export function reschedule(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  notBeforeMs = 0
): void {
  const { rows } = entry
  const { slot, session } = row
  const deletedAt = state.groups.deletedAt(rows, row)
  if (deletedAt > 0) {
    const { sendersDueMs } = state.retention.ofSession(rows, row)
    const dueMs = row.first < deletedAt ? entry.wallMs : sendersDueMs
    setDue(state, entry, row, dueMs && Math.max(dueMs, notBeforeMs))
    return
  }
  const policy = inheritedPolicyOf(state, rows, row)
  const latest = isLimited(policy) ? keptFrom(state, rows, row) - 1 : 0
  let oldest = firstMessage(rows, slot, session, row.first || 1, latest)
  // The newest message is never deleted, and is an `expiry` once all other messages have expired.
  // Skip it, so that an `expiry` alone does not make the session due.
  if (oldest !== undefined && kindOf(oldest.row) === messageKinds.expiry) {
    oldest = firstMessage(rows, slot, session, oldest.msgid + 1, latest)
  }
  const messagesMs = oldest ? dueOf(state, entry, row, policy, decodeMessage(oldest.row).atMs) : 0
  const dueMs = lowerLimit(messagesMs, state.retention.ofSession(rows, row).sendersDueMs)
  const timersMs = state.retention.runningTimers(rows, row).map(timer => {
    const [next] = messagesOf(rows, row, Math.max(timer.next, row.first), row.latest)
    const timerMs = dueOf(state, entry, row, timer, next?.atMs ?? 0)
    // A timer does not wait for the archive.
    return timerMs && Math.max(timerMs, Math.min(notBeforeMs, entry.wallMs + retryMs))
  })
  setDue(state, entry, row, timersMs.reduce(lowerLimit, dueMs && Math.max(dueMs, notBeforeMs)))
}
