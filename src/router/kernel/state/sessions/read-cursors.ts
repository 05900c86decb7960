import { assert } from '@ringset/base'
import { memberIndexOf } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { isContent, isUncounted, type Message } from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import type { SessionRow } from './sessions.ts'
import { firstMessage } from './timelines.ts'

/** The maximum messages examined per command. The leader repeats the command until it is done. */
export const examinedMax = 512

/**
 * Whether the other member has written here, and so is a contact of the member at `position`.
 * Receipts and changes from non-contacts are hidden, because otherwise anyone could observe a user
 * by sending a message.
 */
export function isContact({ state }: SessionRow, position: number): boolean {
  return state.members[1 - position]!.sent > 0
}

/**
 * Returns the index of the member who counts as the sender, or −1 if there is none. In a
 * conversation with oneself, the user has index 0. A reminder is attributed to index 1, so that it
 * counts as unread.
 */
export function senderIndex(session: string, { from, header }: Message): number {
  return header?.reminder ? 1 : memberIndexOf(session, from)
}

/**
 * Advances a read cursor. It counts the peer's messages in either the range passed or the range
 * remaining, whichever is shorter. The cost is therefore bounded by how far the cursor moves.
 */
export function advanceCursor(rows: Rows, row: SessionRow, position: number, msgid: number): void {
  const member = row.state.members[position]!
  assert(member.readTo < msgid && msgid <= row.latest, 'a cursor advances to an existing message')
  const { sent } = row.state.members[1 - position]!
  const above = row.latest - msgid
  if (above <= examinedMax && above < msgid - member.readTo) {
    member.seen = Math.max(sent - countPeer(rows, row, position, msgid, row.latest).count, 0)
    member.readTo = msgid
  } else {
    const { count, reached } = countPeer(rows, row, position, member.readTo, msgid)
    member.seen += count
    member.readTo = reached
  }
}

/**
 * Returns a member's cursors, moved back to `msgid` if they are beyond it. After a long rewind,
 * `seen` is too high until the member reads further.
 */
export function rewoundCursor(rows: Rows, row: SessionRow, position: number, msgid: number) {
  const { readTo, seen, deliveredTo } = row.state.members[position]!
  return {
    readTo: Math.min(readTo, msgid),
    seen: Math.max(seen - countPeer(rows, row, position, msgid, readTo).count, 0),
    deliveredTo: Math.min(deliveredTo, msgid)
  }
}

/** Counts the peer's content messages after `from`, up to `to` or to the limit. */
function countPeer(
  rows: Rows,
  { slot, session, first }: SessionRow,
  position: number,
  from: number,
  to: number
): { readonly count: number; readonly reached: number } {
  let count = 0
  // Skip expired messages, which already count as seen.
  let reached = Math.min(Math.max(from, first - 1), to)
  for (let examined = 0; examined < examinedMax && reached < to; examined++) {
    const found = firstMessage(rows, slot, session, reached + 1, to)
    if (found === undefined) return { count, reached: to }
    const message = decodeMessage(found.row)
    const isCounted = isContent(message) && !message.header?.withheld && !isUncounted(message)
    if (isCounted && senderIndex(session, message) === 1 - position) count++
    reached = found.msgid
  }
  return { count, reached }
}
