import type { GroupSummary, Message, MsgidRange, ReadState } from '@ringset/protocol/packets'
import type { Member } from '#conversation/groups/state/member.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'

/**
 * How far one user has read a sequence of messages. Nothing here assumes that the sequence is a
 * whole conversation, or says where the numbers are stored.
 */
export interface ReadProgress {
  /** The newest message that the user may know of. */
  readonly latest: number
  /** The read cursor. */
  readonly readTo: number
  /**
   * The user's newest content message, or 0 if none. In a group, deferred messages do not count.
   */
  readonly sentTo: number
  /** The number of content messages from other users above the cursor. */
  unread(): number
  /**
   * The unread msgids that mention the user, ascending, or undefined if mentions are not tracked.
   */
  mentions(): readonly number[] | undefined
}

/** The message that represents a conversation in the list. */
export interface Preview {
  readonly msgid: number
  readonly atMs: number
}

/**
 * A current or former member of a conversation of any kind. It is a view of the rows, and is valid
 * until the next entry is applied. Only the user's set has the read cursor.
 */
export interface Participant extends ReadProgress {
  readonly row: SessionRow
  /** Whether the user is a member now. */
  readonly isPresent: boolean
  /**
   * Whether the conversation is in the user's index. False while the user's set has received the
   * join event but not the introduction.
   */
  readonly isListed: boolean
  /** The role and the periods of membership, if the conversation has a roster. */
  readonly member: Member | undefined
  /** The messages that the user's devices receive, ascending. */
  readonly received: readonly MsgidRange[]
  /** The messages that the user may read, ascending. */
  readonly readable: readonly MsgidRange[]
  /** Whether changes of the read state are reported to the user: see `isContact`. */
  readonly isInformed: boolean
  /** The other member's cursors, if the user is allowed to see them. */
  readonly peer: { readonly readTo: number; readonly deliveredTo: number } | undefined
  /** The message for the conversation list; undefined if there is nothing to show. */
  preview(rows: RowReader): Preview | undefined
  /** The group details that the conversation list shows next to the preview. */
  summary(preview: Message): GroupSummary | undefined
}

/** The stored read state, without the effects of the user's settings. */
export function readStateOf(participant: Participant): ReadState {
  const { row, latest, readTo, peer } = participant
  const mentions = participant.mentions()
  const state: ReadState = {
    session: row.session,
    latest,
    unread: participant.unread(),
    readTo,
    peerReadTo: peer?.readTo ?? 0,
    peerDeliveredTo: peer?.deliveredTo ?? 0
  }
  if (mentions !== undefined) state.mentions = mentions.length
  return state
}
