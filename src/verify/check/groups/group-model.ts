import { quote } from '../findings.ts'
import type { GroupEntry } from './group-values.ts'

interface Interval {
  readonly from: number
  to: number
}

interface Membership {
  readonly intervals: Interval[]
  historyTo: number
}

const joins = new Set(['create', 'add', 'join'])
const leaves = new Set(['leave', 'remove'])
const open = Number.POSITIVE_INFINITY

/** The memberships derived from a group's timeline. */
export class GroupModel {
  /** The messages that were not lost with a set, ascending. */
  readonly entries: GroupEntry[] = []
  /** Group rules that the timeline violates. */
  readonly problems: string[] = []
  /** Whether messages are missing, which may have changed the memberships. */
  hasGaps = false
  /** The msgid of the newest break; 0 without one. */
  lastBreak = 0
  readonly #lost: Interval[] = []
  readonly #members = new Map<string, Membership>()
  #owner = ''
  #history = 'joined'
  #joining = 'closed'
  #reading = 'members'
  /** The newest msgid at which the group was open to visitors. */
  #visibleTo = 0
  /** The value of `#visibleTo` before the first join of each user, by uid. */
  readonly #visitedTo = new Map<string, number>()

  constructor(seen: Iterable<GroupEntry>) {
    const sorted = [...seen].sort((a, b) => a.msgid - b.msgid)
    for (const { kind, msgid, after = 0 } of sorted) {
      if (kind !== 'break') continue
      this.#lost.push({ from: after + 1, to: msgid - 1 })
      this.lastBreak = msgid
    }
    let previous = 0
    for (const entry of sorted) {
      if (this.isLost(entry.msgid)) continue
      const expected = entry.kind === 'break' ? (entry.after ?? 0) : entry.msgid - 1
      // A group that begins in a recovered slot has a break before its first member.
      const isFirst = previous === 0 && entry.action === 'create'
      if (previous !== expected && !isFirst) {
        this.hasGaps = true
        this.problems.push(`no user received the messages ${previous + 1} to ${expected}`)
      }
      previous = entry.msgid
      this.entries.push(entry)
      this.#apply(entry)
      const isOpen = this.#joining === 'open' && this.#history === 'all'
      if (isOpen && this.#reading === 'anyone') this.#visibleTo = entry.msgid
    }
  }

  /** Whether a message may have been lost with a set. No guarantees apply to such a message. */
  isLost(msgid: number): boolean {
    return this.#lost.some(({ from, to }) => from <= msgid && msgid <= to)
  }

  wasMember(uid: string, msgid: number): boolean {
    return this.intervalAt(uid, msgid) !== undefined
  }

  mayRead(uid: string, msgid: number): boolean {
    return msgid <= (this.#members.get(uid)?.historyTo ?? 0) || this.wasMember(uid, msgid)
  }

  /** Whether the user could read a message before the first join, because the group was open. */
  mayVisit(uid: string, msgid: number): boolean {
    return msgid <= (this.#visitedTo.get(uid) ?? this.#visibleTo)
  }

  intervalAt(uid: string, msgid: number): Interval | undefined {
    return this.#members.get(uid)?.intervals.find(({ from, to }) => from <= msgid && msgid <= to)
  }

  /** The messages that each device of the user must receive. */
  deliveriesOf(uid: string): GroupEntry[] {
    return this.#members.has(uid)
      ? this.entries.filter(entry => this.wasMember(uid, entry.msgid))
      : []
  }

  #isMember(uid: string): boolean {
    return this.#members.get(uid)?.intervals.at(-1)?.to === open
  }

  #apply(entry: GroupEntry): void {
    const { msgid, kind, from, action = '', uids = [], owner = '', history, joining } = entry
    const problem = (text: string): number => this.problems.push(`message ${msgid}: ${text}`)
    const isByOutsider = ['create', 'join', 'request', 'decline'].includes(action)
    if (from !== '' && !isByOutsider && !this.#isMember(from)) {
      problem(`its sender ${quote(from)} is not a member`)
    }
    if (kind !== 'event') return
    this.#history = history ?? this.#history
    this.#joining = joining ?? this.#joining
    this.#reading = entry.reading ?? this.#reading
    for (const uid of uids) {
      if (!joins.has(action) && !leaves.has(action)) break
      if (this.#isMember(uid) === joins.has(action)) problem(`${action} of ${quote(uid)} again`)
      if (!this.#members.has(uid)) this.#visitedTo.set(uid, this.#visibleTo)
      const membership = this.#members.get(uid) ?? { intervals: [], historyTo: 0 }
      this.#members.set(uid, membership)
      if (joins.has(action)) {
        membership.intervals.push({ from: msgid, to: open })
        if (this.#history === 'all') membership.historyTo = msgid
      } else if (this.#isMember(uid)) membership.intervals.at(-1)!.to = msgid
    }
    // The group is also dissolved if its owner leaves and all other members are banned.
    const ends =
      action === 'dissolve' || (action === 'leave' && from === this.#owner && owner === '')
    this.#owner = owner
    if (!this.#isMember(owner) && !ends) problem('no member is the owner')
  }
}
