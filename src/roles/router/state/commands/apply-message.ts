import type { RouterState } from '../router-state.ts'
import type { SessionRow } from '../sessions/sessions.ts'
import { getMessage, putMessage } from '../sessions/timelines.ts'
import type { Entry } from './command.ts'

/*
 * Every message enters a set through this file: from its sender, through a channel, pulled for a
 * gap, as a break, or with a slot. An effect of a message belongs in one of the two steps below.
 */

/**
 * Adds the next message to a session.
 * @param localMembers bit i = member i lives in this set.
 * @param stored the timeline row of the message; see `timelineRow`. It must not change afterwards.
 * @returns the message in the row.
 */
export function applyMessage(
  state: RouterState,
  entry: Entry,
  row: SessionRow,
  localMembers: number,
  msgid: number,
  stored: Buffer
): Buffer {
  const message = stored.subarray(1)
  storeMessage(entry, row, msgid, stored)
  publishMessage(state, entry, row, localMembers, msgid, message)
  return message
}

/**
 * The first step: writes the rows that depend only on the message. Readers do not see them yet. A
 * slot move runs this step before the seal, and may repeat it.
 */
export function storeMessage(
  { rows }: Entry,
  row: SessionRow,
  msgid: number,
  stored: Buffer
): void {
  putMessage(rows, row.slot, row.session, msgid, stored)
}

/**
 * The second step: makes a stored message the newest of its session, counts it and reports it for
 * delivery. A slot move runs this step after the seal. A copy that has no member yet takes the
 * result from the old set instead: see `advanceSession`.
 */
export function publishMessage(
  state: RouterState,
  entry: Entry,
  row: SessionRow,
  localMembers: number,
  msgid: number,
  message: Buffer
): void {
  advanceSession(state, entry, row, msgid)
  state.members.index(entry.rows, row, localMembers, entry.space)
  state.count(row, message)
  if (row.localMembers !== 0) state.appended(row, msgid, message)
}

/** Makes the stored messages up to `latest` visible. The caller counts them. */
export function advanceSession(
  state: RouterState,
  { rows }: Entry,
  row: SessionRow,
  latest: number
): void {
  if (row.latest === 0) state.counters.add(rows, 'sessions', 1)
  row.first ||= 1
  row.latest = latest
  state.sessions.touch(row)
}

/**
 * Adds a session with messages to the index of members that do not have it yet. They get the
 * newest message, and request the earlier ones.
 */
export function introduceSession(
  state: RouterState,
  { rows, space }: Entry,
  row: SessionRow,
  localMembers: number
): void {
  if (!state.members.index(rows, row, localMembers, space)) return
  const { slot, session, latest } = row
  const message = getMessage(rows, slot, session, latest)
  if (message !== undefined) state.appended(row, latest, message)
}
