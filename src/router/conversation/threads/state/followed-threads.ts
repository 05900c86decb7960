import { isContent, type PayloadOf, type ThreadState } from '@ringset/protocol/packets'
import { GroupParticipant } from '#conversation/groups/state/group-participant.ts'
import { isPresent, lastInterval, type Member, mayRead } from '#conversation/groups/state/member.ts'
import type { ReadProgress } from '#conversation/messages/state/participant.ts'
import type { RouterState } from '#conversation/router-state.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { SessionRow, UserRef } from '#kernel/state/sessions/sessions.ts'
import type { SessionRef } from '#kernel/state/sessions/timelines.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import type { ThreadMark } from './threads.ts'
import { allMembers, type Reply, threadLimits } from './threads.ts'

/** How far a member has read one thread. */
export interface ThreadProgress extends Omit<ReadProgress, 'sentTo'> {
  readonly root: number
  readonly following: boolean
  readonly version: number
  /** The replies that the member has not read; empty unless the member follows the thread. */
  readonly unreadReplies: readonly Reply[]
  mentions(): readonly number[]
  /** The msgids of the unread replies that the main timeline counts too. */
  readonly broadcasts: ReadonlySet<number>
}

const msgidOf = ({ msgid }: { readonly msgid: number }): number => msgid

export function countsOf(thread: ThreadProgress) {
  const mentions = thread.mentions()
  return {
    unread: thread.unread(),
    mentions: mentions.length,
    broadcasts: thread.broadcasts.size,
    broadcastMentions: mentions.filter(msgid => thread.broadcasts.has(msgid)).length
  }
}

/** The threads of one member of a conversation, in the member's set. Valid until the next entry. */
export class FollowedThreads {
  readonly #state: RouterState
  readonly #rows: RowReader
  readonly #row: SessionRow
  readonly #user: UserRef
  readonly #member: Member

  constructor(
    state: RouterState,
    rows: RowReader,
    row: SessionRow,
    member: Member,
    userSlot: number
  ) {
    this.#state = state
    this.#rows = rows
    this.#row = row
    this.#member = member
    this.#user = { slot: userSlot, uid: member.uid }
  }

  /** The value of `ReadState.threadsVersion`; 0 for a member without threads. */
  get version(): number {
    const { seenTo = 0, last = 0 } = this.#involvements.at(-1) ?? {}
    // Find the reply that caused the involvement. A root's first reply comes right after `seenTo`.
    const cause = last >= seenTo ? last : seenTo + 1
    return 2 * cause + (this.#marks.at(-1)?.serial ?? 0)
  }

  all(): ThreadProgress[] {
    const entries = [...this.#involvements, ...this.#marks.filter(mark => mark.following)]
    return [...new Set(entries.map(({ root }) => root))]
      .map(root => this.of(root))
      .filter(thread => thread.following)
  }

  of(root: number): ThreadProgress {
    return this.#progress(root, this.#repliedTo(root))
  }

  /**
   * How far the member has read a thread.
   * @param repliedTo the msgid of the member's own last reply. The thread counts as read up to
   *   there, even if that reply has been removed.
   */
  #progress(root: number, repliedTo: number): ThreadProgress {
    const { groups, settings } = this.#state
    const rows = this.#rows
    const row = this.#row
    const member = this.#member
    const { blocked } = settings.privacy(rows, this.#user)
    const clearedTo = settings.of(rows, this.#user, row.session)?.clearedTo ?? 0
    const involved = this.#involvements.find(
      involvement => involvement.root === root && !blocked.includes(involvement.by)
    )
    const mark = this.#marks.find(mark => mark.root === root)
    const isChosen = mark?.following === true
    const following =
      isPresent(member) && (isChosen || (involved?.last ?? 0) > (mark?.chosenAt ?? 0))
    const replies = groups.threads
      .repliesFor(rows, row, root, member.uid, 'get')
      .filter(
        ({ msgid }) =>
          msgid >= row.first && msgid <= row.latest && msgid > clearedTo && mayRead(member, msgid)
      )
    // If the member chose to follow the thread, a mention does not mark the earlier replies as
    // read.
    const seenTo = isChosen ? this.#lastOwn(replies, mark.readTo) : involved?.seenTo
    const readTo = Math.max(mark?.readTo ?? 0, seenTo ?? 0, repliedTo, lastInterval(member).from)
    const isLater = ({ msgid, from }: Reply): boolean => msgid > readTo && from !== member.uid
    const later = following ? replies.filter(isLater) : []
    const broadcasts = new Set(groups.threads.broadcastsAmong(rows, row, later).map(msgidOf))
    const mainReadTo =
      broadcasts.size > 0 ? GroupParticipant.of(this.#state, rows, row, this.#user)!.readTo : 0
    const unreadReplies = later.filter(({ msgid }) => msgid > mainReadTo || !broadcasts.has(msgid))
    return {
      root,
      following,
      readTo,
      unreadReplies,
      broadcasts: new Set([...broadcasts].filter(msgid => msgid > mainReadTo)),
      version: mark?.version ?? 0,
      latest: replies.at(-1)?.msgid ?? 0,
      unread: () => unreadReplies.length,
      mentions: () => {
        const listed = new Set(
          [member.uid, allMembers]
            .flatMap(id => groups.threads.mentions.get(rows, row, id))
            .map(msgidOf)
        )
        return unreadReplies
          .filter(({ msgid, from }) => listed.has(msgid) && !blocked.includes(from))
          .map(({ msgid }) => msgid)
      }
    }
  }

  /** The broadcasts after a msgid that the member has read in their threads. */
  readBroadcasts(after: number): Set<number> {
    const { threads } = this.#state.groups
    const cursors = new Map<number, number>()
    for (const { root, readTo } of this.#marks) if (readTo > after) cursors.set(root, readTo)
    for (const { root, seenTo } of this.#involvements) {
      if (seenTo > after) cursors.set(root, cursors.get(root) ?? 0)
    }
    const read = [...cursors].flatMap(([root, markedTo]) => {
      const replies = threads.replies.get(this.#rows, this.#row, root)
      const readTo = Math.max(markedTo, this.#lastOwn(replies, after), this.#repliedTo(root))
      // The count of the main timeline already omits the member's own deferred broadcasts.
      return replies.filter(
        ({ msgid, from }) => msgid > after && msgid <= readTo && from !== this.#user.uid
      )
    })
    return new Set(threads.broadcastsAmong(this.#rows, this.#row, read).map(msgidOf))
  }

  stateOf(thread: ThreadProgress): ThreadState {
    const { root, latest, readTo, following, version } = thread
    const atMs = readMessage(this.#rows, this.#row, latest)?.atMs ?? 0
    const counts = countsOf(thread)
    return { session: this.#row.session, root, latest, atMs, readTo, following, version, ...counts }
  }

  /**
   * Stores the member's read cursor and follow choice for a thread. Only a command may call this.
   * @returns false if nothing has changed.
   */
  mark({ root, readTo, version, following }: PayloadOf<'THREAD_MARK'>): boolean {
    const { latest } = this.#row
    // Ignore removed replies, because replicas of all versions must store the same mark.
    const thread = this.#progress(root, 0)
    const chooses = following !== undefined && version === thread.version
    // Ignore a cursor beyond the newest message. Capping it would let each retry mark more as read.
    const reads = readTo > thread.readTo && readTo <= latest
    if (!isPresent(this.#member) || root > latest || !(chooses || reads)) return false
    const begins = chooses && following && !thread.following
    const marks = this.#marks
    const changed: ThreadMark = {
      ...(marks.find(mark => mark.root === root) ?? {
        root,
        following: false,
        chosenAt: 0,
        version: 0
      }),
      ...(chooses && { following, chosenAt: latest, version: version + 1 }),
      readTo: Math.max(reads ? readTo : thread.readTo, begins ? thread.latest : 0),
      serial: (marks.at(-1)?.serial ?? 0) + 1
    }
    const others = this.#withRoom(marks.filter(mark => mark.root !== root))
    this.#state.groups.threads.marks.update(this.#rows, this.#marksAt, this.#user.uid, () => [
      ...others,
      changed
    ])
    return true
  }

  /** Returns the msgid of the member's last non-deferred reply above `after`, or 0. */
  #lastOwn(replies: readonly Reply[], after: number): number {
    const isPosition = ({ msgid, from }: Reply): boolean =>
      from === this.#user.uid &&
      msgid > after &&
      !readMessage(this.#rows, this.#row, msgid)?.header?.deferred
    return replies.findLast(isPosition)?.msgid ?? 0
  }

  /**
   * Returns the msgid of the member's last reply, or 0. A recalled or disappeared reply is removed
   * from the reply list, but the involvement keeps its msgid in `seenTo`.
   */
  #repliedTo(root: number): number {
    const { seenTo = 0, last = 0 } = this.#involvements.find(entry => entry.root === root) ?? {}
    // Unless the member replied, `seenTo` precedes the first mention or the thread's first reply.
    if (seenTo <= root) return 0
    if (seenTo === last) return seenTo
    const message = readMessage(this.#rows, this.#row, seenTo)
    const isOwnReply = message?.from === this.#user.uid && message.header?.thread?.root === root
    return isOwnReply && isContent(message) && !message.header?.deferred ? seenTo : 0
  }

  /**
   * Drops the oldest marks at the limit. Marks for threads that involve the member are kept, or
   * their replies would become unread again.
   */
  #withRoom(marks: ThreadMark[]): ThreadMark[] {
    if (marks.length < threadLimits.marks) return marks
    const involved = new Set(this.#involvements.map(({ root }) => root))
    const spare = marks.filter(({ root }) => !involved.has(root))
    const dropped = spare.find(mark => !mark.following) ?? spare[0]
    return marks.filter(mark => mark !== dropped)
  }

  get #involvements() {
    return this.#state.groups.threads.involvements.get(this.#rows, this.#row, this.#user.uid)
  }

  get #marksAt(): SessionRef {
    return { slot: this.#user.slot, session: this.#row.session }
  }

  get #marks(): readonly ThreadMark[] {
    return this.#state.groups.threads.marks.get(this.#rows, this.#marksAt, this.#user.uid)
  }
}
