import { ByteReader, ByteWriter } from '@ringset/base/encoding'
import { decodeMessage, encodeMessage } from '@ringset/protocol/content'
import {
  isContent,
  isThreadOnly,
  type Message,
  type SessionState,
  sessionState
} from '@ringset/protocol/packets'
import type { RowReader } from '../rows/row-table.ts'
import { senderIndex } from './read-cursors.ts'
import { newState, type OwnState, type SessionRow } from './sessions.ts'
import { getMessage } from './timelines.ts'

/** Copies the state for use in a packet, because packets must be immutable. */
export function copyOf(state: OwnState): SessionState {
  return { ...state, members: state.members.map(member => ({ ...member })) }
}

/**
 * Counts a message that was added to the timeline. Only a content message is unread, becomes the
 * preview or makes its sender a contact. A withheld message only updates its sender's newest
 * message.
 * @returns a bitmask in which bit i is set if member i can see the other member's receipts from now
 *   on; see `isContact`.
 */
export function countMessage(
  { session, state }: Pick<SessionRow, 'session' | 'state'>,
  message: Message
): number {
  const { msgid, from, atMs, header } = message
  // Breaks have neither a sender nor an ordinal.
  if (from !== '' || header !== undefined) state.ordinal = msgid - (header?.ordinalOffset ?? 0)
  if (!isContent(message) || isThreadOnly(message)) return 0
  const position = senderIndex(session, message)
  const member = state.members[position]
  if (member !== undefined) member.newest = msgid
  if (header?.withheld === true) return 0
  state.preview = msgid
  state.atMs = atMs
  if (member === undefined || header?.uncounted) return 0
  member.sent++
  const isAnswer = member.sent === 1 && state.members[1 - position]!.sent > 0
  return isAnswer ? 1 << (1 - position) : 0
}

/** Adopts the counts of another set's copy, which has more messages. */
export function takeCounts(
  { state }: Pick<SessionRow, 'state'>,
  { members, ...counts }: SessionState
): void {
  Object.assign(state, counts)
  for (const [i, member] of state.members.entries()) {
    const { sent, newest } = members[i]!
    Object.assign(member, { sent, newest })
  }
}

/**
 * Merges in another set's data about a session's members.
 * @param arriving a bitmask of the members moving here, for whom the other set is authoritative.
 * @param owned a bitmask of the members for whom this set is authoritative.
 * @returns whether anything changed.
 */
export function takeMembers(
  { state }: SessionRow,
  from: SessionState,
  arriving: number,
  owned: number
): boolean {
  let changed = false
  for (const [i, member] of state.members.entries()) {
    const { readTo, seen, deliveredTo } = from.members[i]!
    const bit = 1 << i
    const before = { ...member }
    if ((arriving & bit) !== 0) Object.assign(member, { readTo, seen })
    else if ((owned & bit) === 0) member.readTo = Math.max(member.readTo, readTo)
    // Take the maximum, because either set may have the newer position.
    member.deliveredTo = Math.max(member.deliveredTo, deliveredTo)
    changed ||= member.readTo !== before.readTo || member.deliveredTo !== before.deliveredTo
  }
  return changed
}

/** Whether any member's cursor is ahead of the value that the other set has stored. */
export function knowsMore({ state }: SessionRow, than: SessionState): boolean {
  return state.members.some(({ readTo, deliveredTo }, i) => {
    const known = than.members[i]!
    return readTo > known.readTo || deliveredTo > known.deliveredTo
  })
}

/**
 * Encodes the state as a channel item: a message without a msgid, exchanged only between sets. The
 * other set needs its `readTo` and `deliveredTo`.
 */
export function stateMessage({ state }: Pick<SessionRow, 'state'>): Buffer {
  const body = new ByteWriter(64)
  sessionState.write(body, state)
  const from = { from: '', deviceId: '', clientMsgId: 0 }
  return encodeMessage({ ...from, msgid: 0, type: 0, atMs: 0, body: body.finish() })
}

/**
 * Returns the payload for an outbox item. If the message has since expired, the session state is
 * sent instead. The expiry notice that follows makes the copy pull the base.
 */
export function outboxMessage(rows: RowReader, row: SessionRow, msgid: number): Buffer | undefined {
  const hasMessage = msgid > 0 && msgid >= row.first
  return hasMessage ? getMessage(rows, row.slot, row.session, msgid) : stateMessage(row)
}

/** Empty content for an item that is fully described by its id. */
export const emptyState = stateMessage({ state: newState() })

/** Whether a channel item carries state instead of a message. Real msgids start at 1. */
export const isState = (item: Buffer): boolean => item[0] === 0

/** Decodes the session state from a channel item. */
export function stateIn(message: Buffer): SessionState {
  return sessionState.read(new ByteReader(decodeMessage(message).body))
}
