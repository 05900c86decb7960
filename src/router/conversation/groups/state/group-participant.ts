import {
  decodeGroupEvent,
  type GroupSummary,
  type Message,
  type MsgidRange,
  messageKinds
} from '@ringset/protocol/packets'
import type { Participant, Preview } from '#conversation/messages/state/participant.ts'
import { allMembers } from '#conversation/threads/state/threads.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { GroupCopies, ListingRow } from '#kernel/state/sessions/group-copies.ts'
import { ordinalAt } from '#kernel/state/sessions/ordinals.ts'
import type { SessionRow, UserRef } from '#kernel/state/sessions/sessions.ts'
import type { ActivityRow, Groups } from './groups.ts'
import type { Member } from './member.ts'
import { isPresent, lastInterval, latestFor, readableRanges, stateOf } from './member.ts'

export interface GroupTables {
  readonly groups: Groups
  readonly copies: GroupCopies
}

/**
 * A member of a group. A message changes only the rows of its sender and of the users that it
 * mentions, so unread messages are counted by their ordinals.
 */
export class GroupParticipant implements Participant {
  readonly row: SessionRow
  readonly member: Member
  readonly isInformed = true
  readonly peer = undefined
  readonly #tables: GroupTables
  readonly #rows: RowReader
  readonly #userSlot: number

  /** A user as a participant of a group; undefined for a user who is not in the roster. */
  static of(
    tables: GroupTables,
    rows: RowReader,
    row: SessionRow,
    user: UserRef
  ): GroupParticipant | undefined {
    const member = tables.groups.member(rows, row, user.uid)
    return member && new GroupParticipant(tables, rows, row, member, user.slot)
  }

  private constructor(
    tables: GroupTables,
    rows: RowReader,
    row: SessionRow,
    member: Member,
    userSlot: number
  ) {
    this.row = row
    this.member = member
    this.#tables = tables
    this.#rows = rows
    this.#userSlot = userSlot
  }

  /** The same user, with a narrowed roster entry. */
  as(member: Member): GroupParticipant {
    if (member === this.member) return this
    return new GroupParticipant(this.#tables, this.#rows, this.row, member, this.#userSlot)
  }

  get isPresent(): boolean {
    return isPresent(this.member)
  }

  get isListed(): boolean {
    return this.#listing.listed
  }

  get received(): readonly MsgidRange[] {
    return this.member.intervals
  }

  get readable(): readonly MsgidRange[] {
    return readableRanges(this.member)
  }

  get latest(): number {
    return latestFor(this.member, this.row.latest)
  }

  /** The read cursor. Joining and sending advance it implicitly, but deferred messages do not. */
  get readTo(): number {
    return Math.max(this.#listing.readTo, this.sentTo, lastInterval(this.member).from)
  }

  /** The cursor that other members see. A join does not move it. */
  get seenTo(): number {
    return Math.max(this.#listing.readTo, this.sentTo)
  }

  get sentTo(): number {
    // A base piece may have set a msgid that the copy has not received yet.
    return Math.min(this.#activity.sentTo, this.row.latest)
  }

  /**
   * Whether the member has actually read a message. A later join moves the cursor, although the
   * member has not read the messages before it.
   */
  hasRead(msgid: number): boolean {
    const isEarlier = msgid < lastInterval(this.member).from
    return msgid <= (isEarlier ? this.#listing.readTo : this.readTo)
  }

  unread(): number {
    const { row, readTo, latest } = this
    if (readTo >= latest) return 0
    const { threads } = this.#tables.groups
    const all = ordinalAt(this.#rows, row, latest) - ordinalAt(this.#rows, row, readTo)
    const omitted = threads.countOmitted(this.#rows, row, Math.max(readTo + 1, row.first), latest)
    // Clamp the count at 0, because ordinals may repeat after a break.
    return Math.max(all - omitted - this.#ownUnread().length, 0)
  }

  mentions(): number[] {
    const { row, readTo, latest } = this
    if (readTo >= latest) return []
    const ofAll = this.#tables.groups.threads.mentions.get(this.#rows, row, allMembers)
    const own = this.#activity.deferred
    return [...new Set([...this.#activity.mentions, ...ofAll.map(({ msgid }) => msgid)])]
      .filter(id => id > readTo && id >= row.first && id <= latest && !own.includes(id))
      .sort((a, b) => a - b)
  }

  /** The member's own messages above the cursor. */
  #ownUnread(): number[] {
    const { row, readTo, latest } = this
    return this.#activity.deferred.filter(id => id > readTo && id >= row.first && id <= latest)
  }

  preview(): Preview | undefined {
    if (this.member.isShutOut) return undefined
    const { changedAtMs } = this.member
    const { from, to } = lastInterval(this.member)
    if (!this.isPresent) return { msgid: to, atMs: changedAtMs }
    const { preview, atMs } = this.row.state
    return preview > from ? { msgid: preview, atMs } : { msgid: from, atMs: changedAtMs }
  }

  /**
   * Returns the group's summary for the conversation list. A former member sees the title from the
   * preview message.
   */
  summary(preview: Message): GroupSummary {
    const own = { state: stateOf(this.member), role: this.member.role }
    if (this.isPresent) {
      const { settings, memberCount, dissolved } = this.#tables.groups.info(this.#rows, this.row)
      const { title, joining, data } = settings
      return { title, joining, memberCount, dissolved, ...own, ...(data && { data }) }
    }
    const isEvent = preview.header?.kind === messageKinds.membership
    const event = isEvent ? decodeGroupEvent(preview.body) : undefined
    return { title: event?.title ?? '', memberCount: 0, dissolved: event?.owner === '', ...own }
  }

  get #listing(): ListingRow {
    const { copies } = this.#tables
    return copies.listing(this.#rows, this.#userSlot, this.member.uid, this.row.session)
  }

  get #activity(): ActivityRow {
    return this.#tables.groups.activity(this.#rows, this.row, this.member.uid)
  }
}
