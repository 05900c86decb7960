import { isRecalled } from '@ringset/protocol/content'
import {
  conversationLimits,
  editTimeOf,
  hasDisappeared,
  isContent,
  type Message,
  type MessageStatus,
  messageKinds,
  plainHeader
} from '@ringset/protocol/packets'
import {
  latestFor,
  type Member,
  mayRead,
  placeholderFor,
  shownTo
} from '#conversation/groups/state/member.ts'
import type { Reply } from '#conversation/threads/state/threads.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import {
  type AmendedRow,
  type Amendments,
  blankStatus,
  type TargetRow,
  viewerBit
} from './amendments.ts'

/** A user who reads a session. */
export interface Reader {
  readonly uid: string
  /**
   * The user's entry in the roster; undefined in a direct session, and for a back end that is not a
   * member.
   */
  readonly member: Member | undefined
  /** The user has cleared the messages up to this msgid. */
  readonly clearedTo: number
}

/** The replies to a message, ascending. */
type RepliesTo = (root: number) => readonly Reply[]

/**
 * Returns a direct message as `uid` sees it. A withheld message looks normal to its sender, and is
 * a placeholder for the member who blocked the sender. A stub is a placeholder for both.
 */
export function unlessWithheld(message: Message, uid: string): Message {
  const { header } = message
  if (hasDisappeared(message)) return placeholderFor(message)
  if (header?.withheld !== true) return message
  if (message.from !== uid) return placeholderFor(message)
  const { withheld: _, ...shown } = header
  return { ...message, header: shown }
}

/** Presents a session's stored messages to one reader, with their amendments applied. */
export class MessageView {
  readonly reader: Reader
  readonly #amendments: Amendments
  readonly #rows: RowReader
  readonly #row: SessionRow
  readonly #amended: Readonly<AmendedRow>
  readonly #viewer: number
  /** For a former member, the last msgid of the membership. */
  readonly #horizon: number | undefined
  readonly #repliesTo: RepliesTo | undefined

  constructor(
    amendments: Amendments,
    rows: RowReader,
    row: SessionRow,
    reader: Reader,
    repliesTo?: RepliesTo
  ) {
    this.#repliesTo = repliesTo
    this.reader = reader
    this.#amendments = amendments
    this.#rows = rows
    this.#row = row
    this.#amended = amendments.ofSession(rows, row)
    this.#viewer = viewerBit(row.session, reader.uid)
    const known = reader.member === undefined ? row.latest : latestFor(reader.member, row.latest)
    this.#horizon = known < row.latest ? known : undefined
  }

  /**
   * Returns a message as the reader sees it.
   * @param stored the stored message, which must fall within one of the reader's membership
   *   periods.
   */
  show(stored: Message): Message {
    const message = this.#amendedMessage(stored)
    if (!this.#repliesTo || !isContent(message) || message.header?.thread) return message
    const all = this.replies(message.msgid)
    if (all.length === 0) return message
    const uids = [...new Set(all.map(({ from }) => from).reverse())].slice(
      0,
      conversationLimits.namedUsers
    )
    const replies = { asOf: this.#horizon ?? this.#row.latest, count: all.length, uids }
    return { ...message, header: { ...(message.header ?? plainHeader), replies } }
  }

  /** The replies to a message that the reader may read. */
  replies(root: number): Reply[] {
    const all = this.#repliesTo?.(root) ?? []
    return all.filter(({ msgid }) => this.mayRead(msgid))
  }

  #amendedMessage(stored: Message): Message {
    const { uid, member, clearedTo } = this.reader
    if (stored.msgid <= clearedTo) return placeholderFor(stored)
    const message = member === undefined ? unlessWithheld(stored, uid) : shownTo(member, stored)
    if (isRecalled(message)) return { ...message, header: { ...message.header!, mentions: [] } }
    const { oldestTarget } = this.#amended
    if (oldestTarget === 0 || message.msgid < oldestTarget || !isContent(message)) return message
    const target = this.#amendments.ofMessage(this.#rows, this.#row, message.msgid)
    return target.asOf === 0 ? message : this.#merged(message, target)
  }

  /** The pinned messages that the reader may read. */
  pins(): number[] {
    if (this.#horizon !== undefined) return []
    return this.#amended.pins
      .filter(({ msgid, viewers }) => (viewers & this.#viewer) !== 0 && this.mayRead(msgid))
      .map(({ msgid }) => msgid)
      .slice(0, conversationLimits.pins)
  }

  /** The users who have reacted to a message with an emoji. */
  reactions(msgid: number, emoji: string): string[] {
    if (this.#horizon !== undefined || !this.mayRead(msgid)) return []
    const { reactions } = this.#amendments.ofMessage(this.#rows, this.#row, msgid)
    return this.#visibleUsers(reactions.get(emoji) ?? new Map())
  }

  mayRead(msgid: number): boolean {
    const { member, clearedTo } = this.reader
    const isKnown = msgid > clearedTo && msgid <= this.#row.latest
    return isKnown && (member === undefined || mayRead(member, msgid))
  }

  #merged(message: Message, target: Readonly<TargetRow>): Message {
    const edit = this.#lastEdit(target)
    const editedAtMs = edit ? editTimeOf(edit) : 0
    // Omit reactions and pins for a former member. The rows hold only their current state, which a
    // former member must not see.
    const status: MessageStatus =
      this.#horizon === undefined
        ? { ...blankStatus, editedAtMs, ...this.#presentState(message.msgid, target) }
        : { ...blankStatus, editedAtMs, asOf: edit?.msgid ?? 0 }
    if (status.asOf === 0) return message
    const { type, body, header } = edit ?? message
    const mentions = header?.mentions ?? plainHeader.mentions
    return {
      ...message,
      type,
      body,
      header: { ...(message.header ?? plainHeader), mentions, status }
    }
  }

  #lastEdit({ edits }: Readonly<TargetRow>): Message | undefined {
    const horizon = this.#horizon ?? Number.POSITIVE_INFINITY
    const last = edits.findLast(
      edit => (edit.viewers & this.#viewer) !== 0 && edit.msgid <= horizon
    )
    const edit = last && readMessage(this.#rows, this.#row, last.msgid)
    return edit?.header?.kind === messageKinds.edit ? edit : undefined
  }

  #presentState(
    msgid: number,
    target: Readonly<TargetRow>
  ): Pick<MessageStatus, 'asOf' | 'pinned' | 'reactions'> {
    const reactions: MessageStatus['reactions'] = []
    for (const [emoji, users] of target.reactions) {
      const uids = this.#visibleUsers(users)
      if (uids.length === 0 || reactions.length === conversationLimits.emojis) continue
      const own = uids.includes(this.reader.uid)
      const named = uids.slice(0, conversationLimits.namedUsers)
      reactions.push({ emoji, count: uids.length, own, uids: named })
    }
    return { asOf: target.asOf, pinned: this.pins().includes(msgid), reactions }
  }

  #visibleUsers(users: ReadonlyMap<string, number>): string[] {
    const uids: string[] = []
    for (const [uid, viewers] of users) if ((viewers & this.#viewer) !== 0) uids.push(uid)
    return uids.slice(0, conversationLimits.reactions)
  }
}
