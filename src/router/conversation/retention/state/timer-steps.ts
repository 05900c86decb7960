import { isBreak, ordinalOf } from '@ringset/protocol'
import {
  hasDisappeared,
  isContent,
  type Message,
  messageKinds,
  type RetentionPolicy
} from '@ringset/protocol/packets'
import type { RouterState } from '#conversation/router-state.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { messagesOf } from '#kernel/state/sessions/timelines.ts'
import type { Timer } from './timers.ts'

/** The most that one step deletes from a session. Each copy applies a step in a single entry. */
export const expiryStep = { messages: 1_000, sizeBytes: 1024 * 1024 } as const

/** The number of stub rows at the start of a timeline that triggers their deletion. */
const spentRowsMin = 256

/** Whether a message has expired under a policy. */
export function hasExpired(
  { maxAgeMs, maxCount }: RetentionPolicy,
  { state }: SessionRow,
  message: Message,
  wallMs: number
): boolean {
  const isOld = maxAgeMs > 0 && wallMs - message.atMs >= maxAgeMs
  return isOld || (maxCount > 0 && state.ordinal - (ordinalOf(message) ?? 0) >= maxCount)
}

export interface TimerStep {
  readonly before: Timer
  readonly after: Timer
  /** The content messages that disappear. */
  readonly expired: readonly Message[]
  /** The cost of the step, in messages and bytes. */
  readonly messages: number
  readonly sizeBytes: number
}

/** The next step of the oldest timer that can advance at this time. */
export function nextTimerStep(
  { retention }: RouterState,
  rows: RowReader,
  row: SessionRow,
  wallMs: number
): TimerStep | undefined {
  for (const timer of retention.runningTimers(rows, row)) {
    const step = stepOf(rows, row, timer, wallMs)
    if (step.after.next > timer.next || step.after.ordinal > timer.ordinal) return step
  }
  return undefined
}

function stepOf(rows: RowReader, row: SessionRow, before: Timer, wallMs: number): TimerStep {
  const after = { ...before }
  const step = { before, after, expired: [] as Message[], messages: 0, sizeBytes: 0 }
  const last = before.last || row.latest
  for (const message of messagesOf(rows, row, Math.max(before.next, row.first), last)) {
    if (step.messages >= expiryStep.messages || step.sizeBytes >= expiryStep.sizeBytes) return step
    const { msgid, header, body } = message
    const isEvent =
      header?.kind === messageKinds.membership || header?.kind === messageKinds.retention
    if (isEvent || isBreak(message)) after.emptyFrom = msgid + 1
    else if (isContent(message)) {
      // Take the ordinal from the message, because the inherited policy may have deleted earlier
      // messages.
      after.ordinal = ordinalOf(message)! - 1
      if (!hasExpired(before, row, message, wallMs)) return step
      step.expired.push(message)
      after.ordinal++
    }
    after.next = msgid + 1
    step.messages++
    step.sizeBytes += body.length
  }
  after.ordinal = before.last === 0 ? row.state.ordinal : before.lastOrdinal
  return step
}

/**
 * Returns the stubs and other messages that precede all readable content, if there are enough of
 * them. These rows can be deleted like expired messages.
 */
export function spentMessages(
  { retention }: RouterState,
  rows: RowReader,
  row: SessionRow
): Message[] {
  if (row.latest - row.first < spentRowsMin || retention.runningTimers(rows, row).length === 0)
    return []
  const { readableFrom, first } = retention.base(rows, row)
  if (readableFrom < first) return []
  const spent: Message[] = []
  for (const message of messagesOf(rows, row, row.first, row.latest)) {
    if (isContent(message) && !isBreak(message) && !hasDisappeared(message)) break
    if (spent.push(message) === expiryStep.messages) break
  }
  const count = spent.findLastIndex(hasDisappeared) + 1
  return count < spentRowsMin ? [] : spent.slice(0, count)
}
