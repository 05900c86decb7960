import { bool, list, struct, uint } from '@ringset/base/encoding'
import {
  decodeGroupEvent,
  encodeGroupEvent,
  type GroupRole,
  groupRole,
  hasDisappeared,
  type MemberState,
  type Message,
  type MsgidRange,
  messageKinds,
  plainHeader,
  uid
} from '@ringset/protocol/packets'

/** The end of a current member's open-ended membership interval. */
export const endless = Number.MAX_SAFE_INTEGER

/** A current or former member of a group. A change replaces the object. */
export interface Member {
  readonly uid: string
  readonly role: GroupRole
  /** The member may not write until this wall-clock time. */
  readonly mutedUntilMs: number
  /** Whether the last membership ended with removal by an admin. */
  readonly removed: boolean
  /** The time of the member's last join or leave. */
  readonly changedAtMs: number
  /** The member may also read all messages up to this msgid. */
  readonly historyTo: number
  /** The membership periods, ascending, each from a join event to a leave event. Never empty. */
  readonly intervals: MsgidRange[]
  /**
   * Set by `accessOf`, and never stored: the user may read only the event that has ended the
   * membership or the group.
   */
  readonly isShutOut?: true
}

export const memberFields = struct({
  uid,
  role: groupRole,
  mutedUntilMs: uint(),
  removed: bool(),
  changedAtMs: uint(),
  historyTo: uint(),
  intervals: list(struct({ from: uint(), to: uint() }))
})
export const memberList = list(memberFields)

/** Creates a member who joined at msgid `latest`, and who may read all earlier messages. */
export function newcomer(uid: string, latest: number): Member {
  return {
    uid,
    role: 'member',
    mutedUntilMs: 0,
    removed: false,
    changedAtMs: 0,
    historyTo: latest,
    intervals: [{ from: latest, to: endless }]
  }
}

export function lastInterval({ intervals }: Member): MsgidRange {
  return intervals[intervals.length - 1]!
}

export function isPresent(member: Member | undefined): boolean {
  return member !== undefined && lastInterval(member).to === endless
}

export function stateOf(member: Member | undefined): MemberState {
  if (member === undefined) return 'none'
  if (isPresent(member)) return 'member'
  return member.removed ? 'removed' : 'left'
}

/** Returns the newest msgid, up to `latest`, that the member is allowed to know about. */
export function latestFor(member: Member, latest: number): number {
  return Math.min(latest, lastInterval(member).to)
}

export function wasMemberAt({ intervals }: Member, msgid: number): boolean {
  return intervals.some(({ from, to }) => from <= msgid && msgid <= to)
}

export function mayRead(member: Member, msgid: number): boolean {
  return msgid <= member.historyTo || wasMemberAt(member, msgid)
}

/** The messages that the member may read, ascending. */
export function readableRanges({ intervals, historyTo }: Member): readonly MsgidRange[] {
  if (historyTo === 0) return intervals
  // `historyTo` is the msgid of a join, but that join's interval may have been evicted.
  const joined = intervals.find(({ from }) => from === historyTo)
  const later = intervals.filter(({ from }) => from > historyTo)
  return [{ from: 1, to: joined?.to ?? historyTo }, ...later]
}

/** Returns the message, or a placeholder if the member must not see it. */
export function shownTo(member: Member, message: Message): Message {
  const { header } = message
  if (header === undefined) return message
  const isHidden =
    header.kind === messageKinds.roster ||
    hasDisappeared(message) ||
    (header.kind !== messageKinds.content && header.target !== 0 && !mayRead(member, header.target))
  if (isHidden) return placeholderFor(message)
  if (member.isShutOut && header.kind === messageKinds.membership) {
    return { ...message, body: encodeGroupEvent({ ...decodeGroupEvent(message.body), title: '' }) }
  }
  if (!header.thread?.author) return message
  // Hide the root's author. Only routers need it, and the member may have joined after the root.
  return { ...message, header: { ...header, thread: { ...header.thread, author: '' } } }
}

/** A placeholder for a message that a reader must not see, so that the msgids have no gap. */
export function placeholderFor({
  msgid,
  atMs,
  header = plainHeader
}: Pick<Message, 'msgid' | 'atMs' | 'header'>): Message {
  return {
    msgid,
    from: '',
    deviceId: '',
    clientMsgId: 0,
    type: 0,
    atMs,
    header: { ...plainHeader, ordinalOffset: header.ordinalOffset, kind: messageKinds.hidden },
    body: Buffer.alloc(0)
  }
}
