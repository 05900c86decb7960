import { decodeMessage } from '../../../../protocol/content/stored-message.ts'
import { ordinalOf } from '../../../../protocol/eras.ts'
import type { ReadState } from '../../../../protocol/packets/layouts.ts'
import { isContent } from '../../../../protocol/packets/message-header.ts'
import type { RowReader } from '../rows/row-table.ts'
import type { SessionRow } from '../sessions/sessions.ts'
import { firstMessage } from '../sessions/timelines.ts'
import type { GroupCopies } from './group-copies.ts'
import type { Groups } from './groups.ts'
import { lastInterval, latestFor, type Member } from './member.ts'

interface Tables {
  readonly groups: Groups
  readonly copies: GroupCopies
}

/** A group as a user of this set has it. */
export interface MemberView {
  readonly row: SessionRow
  readonly member: Member
  /** The newest message that the user may know of. */
  readonly latest: number
  /** The stored read cursor. */
  readonly readTo: number
}

/** Undefined until both the user's introduction and the event of the join have arrived. */
export function memberView(
  { groups, copies }: Tables,
  rows: RowReader,
  row: SessionRow,
  userSlot: number,
  uid: string
): MemberView | undefined {
  const { listed, readTo } = copies.listing(rows, userSlot, uid, row.session)
  const member = listed ? groups.member(rows, row, uid) : undefined
  return member && { row, member, latest: latestFor(member, row.latest), readTo }
}

/** Joining and sending move the read cursor, without a change of its row. */
export function readCursorOf({ groups }: Tables, rows: RowReader, view: MemberView): number {
  const { row, member, readTo } = view
  const { sentTo } = groups.activity(rows, row, member.uid)
  return Math.max(readTo, sentTo, lastInterval(member).from)
}

export function groupReadState(tables: Tables, rows: RowReader, view: MemberView): ReadState {
  const { row, member, latest } = view
  const readTo = readCursorOf(tables, rows, view)
  const unread = readTo >= latest ? 0 : ordinalAt(rows, row, latest) - ordinalAt(rows, row, readTo)
  return {
    session: row.session,
    latest,
    // Ordinals may repeat after a break.
    unread: Math.max(unread, 0),
    readTo,
    peerReadTo: 0,
    peerDeliveredTo: 0,
    mentions: unreadMentions(tables, rows, row, member.uid, { latest, readTo }).length
  }
}

/** The msgids of the unread messages that mention a member. */
export function unreadMentions(
  { groups }: Tables,
  rows: RowReader,
  row: SessionRow,
  uid: string,
  { latest, readTo }: Pick<ReadState, 'latest' | 'readTo'>
): number[] {
  const { mentions } = groups.activity(rows, row, uid)
  return mentions.filter(msgid => msgid > readTo && msgid >= row.first && msgid <= latest)
}

/** The number of content messages up to `msgid`. */
export function ordinalAt(rows: RowReader, row: SessionRow, msgid: number): number {
  const { slot, session, latest } = row
  if (msgid >= latest) return row.state.ordinal
  for (let at = Math.max(msgid, row.first); ; ) {
    const found = firstMessage(rows, slot, session, at, latest)
    if (found === undefined) return row.state.ordinal
    const message = decodeMessage(found.row)
    const ordinal = ordinalOf(message)
    if (ordinal !== undefined) return ordinal - Number(found.msgid > msgid && isContent(message))
    at = found.msgid + 1
  }
}
