import { breakAt, isBreak, lastBefore } from '@ringset/protocol'
import type { HistoryPage, Message } from '@ringset/protocol/packets'

/** Reads the messages sent while a bot was a member, including archived ones. */
export type ReadReceived = (from: number, limit: number) => Promise<HistoryPage>

/** The next messages after a cursor, covering everything up to `to`. */
export interface Batch {
  readonly messages: readonly Message[]
  readonly to: number
}

const batchMessages = 100
/**
 * The maximum age of a delivered message, because a bot command that arrives late could do harm.
 */
const backlogMs = 86_400_000

/** Replaces the messages that are too old to send with one break. */
export function withoutOutdated(messages: readonly Message[], nowMs: number): readonly Message[] {
  const last = messages.findLastIndex(({ atMs }) => atMs <= nowMs - backlogMs)
  if (last < 0) return messages
  const oldest = messages[0]!
  const after = isBreak(oldest) ? lastBefore(oldest) : oldest.msgid - 1
  return [breakAt(messages[last]!.msgid, after, nowMs), ...messages.slice(last + 1)]
}

/**
 * Reads the next batch of messages between `cursor` and `first`, which SYNC has skipped. A break
 * stands for those that retention has deleted.
 * @param sinceMs messages from before this time are skipped.
 */
export async function readMissed(
  read: ReadReceived,
  cursor: number,
  first: number,
  sinceMs: number,
  nowMs: number
): Promise<Batch> {
  const unwantedTo = await lastStoredBefore(read, cursor, first, sinceMs)
  if (unwantedTo > cursor) return { messages: [], to: unwantedTo }
  const page = await read(cursor + 1, batchMessages)
  const { messages, readable = [{ from: 1, to: page.latest }] } = page
  const deleted = readable
    .map(({ from, to }) => ({ from: Math.max(from, cursor + 1), to: Math.min(to, page.first - 1) }))
    .filter(({ from, to }) => from <= to)
  const breaks = deleted.map(({ from, to }) => breakAt(to, from - 1, nowMs))
  return { messages: [...breaks, ...messages], to: messages.at(-1)?.msgid ?? first - 1 }
}

/** Binary-searches for the last message stored before a time. Returns `cursor` if there is none. */
async function lastStoredBefore(read: ReadReceived, cursor: number, first: number, timeMs: number) {
  let found = cursor
  let high = first - 1
  // Probe both ends first, because usually either all messages are old or none are.
  for (let step = 0; found < high; step++) {
    const from = [high, found + 1][step] ?? Math.ceil((found + high) / 2)
    const [message] = (await read(from, 1)).messages
    if (message && (message.header?.importedAtMs || message.atMs) < timeMs) found = message.msgid
    else high = from - 1
  }
  return found
}
