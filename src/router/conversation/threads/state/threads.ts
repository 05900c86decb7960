import { bool, struct, uint, type ValueOf } from '@ringset/base/encoding'
import { isGroup, parseSession } from '@ringset/protocol'
import { isRecalled } from '@ringset/protocol/content'
import { isThreadOnly, isUncounted, type Message, uid } from '@ringset/protocol/packets'
import type { Attempt } from '@ringset/raft'
import { ListTable } from '#kernel/state/rows/list-table.ts'
import type { RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { SessionRef } from '#kernel/state/sessions/timelines.ts'

/** Limits on the thread state per group member. The oldest entries are dropped first. */
export const threadLimits = { involvements: 200, marks: 500, listedMentions: 100 } as const

const reply = struct({ msgid: uint(), from: uid })
export type Reply = ValueOf<typeof reply>

/**
 * A member is involved in a thread if the member has written the root or a reply, or a reply has
 * mentioned the member.
 * - `seenTo`: the replies up to this msgid do not count as unread.
 * - `last`: the newest message that involves the member.
 * - `by`: the mentioning user if the member is involved only through that user, or else empty.
 */
export const involvement = struct({ root: uint(), seenTo: uint(), last: uint(), by: uid })
type Involvement = ValueOf<typeof involvement>

/**
 * A member's read cursor and follow choice for a thread. `chosenAt` is the group's newest msgid
 * when the member last set `following`, and `version` counts those choices. `serial` increases
 * whenever any of the member's marks in the group changes.
 */
const mark = struct({
  root: uint(),
  readTo: uint(),
  following: bool(),
  chosenAt: uint(),
  version: uint(),
  serial: uint()
})
export type ThreadMark = ValueOf<typeof mark>

const mention = struct({ msgid: uint(), atMs: uint() })
/** A block of msgids that contains replies. `count` is how many the main timeline omits. */
const block = struct({ number: uint(), count: uint() })
/** The number of consecutive msgids per block. Part of the storage format. */
const blockSize = 2_048
const blockOf = (msgid: number): number => Math.floor(msgid / blockSize)

/**
 * Returns the id of the list that stores a reply. A withheld reply goes into a private list for its
 * sender, because no one else sees it.
 */
const listOf = ({ from, header }: Message): string | number =>
  header!.withheld ? `${header!.thread!.root}/${from}` : header!.thread!.root

/** Pseudo uid for an entry that concerns all members. */
export const allMembers = ''

/**
 * The threads and the mentions of conversations. Each copy derives them from its timeline; only
 * `marks` belongs to a user's slot. Applying a message is idempotent.
 */
export class Threads {
  /** The replies to each root, in ascending order, excluding recalled replies. */
  readonly replies: ListTable<Reply>
  /** The involvements of each user, the most recent last. */
  readonly involvements: ListTable<Involvement>
  /** The marks of each user, the most recently changed last. */
  readonly marks: ListTable<ThreadMark>
  /** The mentions of each user, ascending, including those that were read. */
  readonly mentions: ListTable<ValueOf<typeof mention>>
  /** The blocks of a group. It is empty only while the group has had no reply. */
  readonly #blocks: ListTable<ValueOf<typeof block>>
  /** For each block, the msgids that the main timeline omits. */
  readonly #omitted: ListTable<number>

  constructor(catalog: RowCatalog) {
    const content = { holds: 'content', grantsAccess: false } as const
    const copies = { holds: 'copies', grantsAccess: false } as const
    this.replies = new ListTable(catalog, reply, {
      name: 'thread-replies',
      ...content,
      isScanned: true
    })
    this.involvements = new ListTable(catalog, involvement, {
      name: 'thread-involvements',
      ...content
    })
    this.marks = new ListTable(catalog, mark, {
      name: 'thread-marks',
      holds: 'numbers',
      grantsAccess: false,
      move: 'copied',
      of: rowOwners.member
    })
    this.mentions = new ListTable(catalog, mention, { name: 'group-mentions', ...content })
    this.#blocks = new ListTable(catalog, block, { name: 'thread-blocks', ...copies })
    this.#omitted = new ListTable(catalog, uint(), { name: 'thread-block', ...copies })
  }

  /** Whether a group has had any reply. If not, all other look-ups can be skipped. */
  hasAny(rows: RowReader, group: SessionRef): boolean {
    return this.#blocks.get(rows, group, allMembers).length > 0
  }

  /** Prefetches the rows for a reply, whose sender is the first of `uids`. See `planMessage`. */
  plan(
    attempt: Attempt,
    rows: RowReader,
    at: SessionRef,
    reply: { readonly root: number; readonly msgid: number; readonly uids: readonly string[] }
  ): void {
    attempt(() => this.hasAny(rows, at))
    attempt(() => this.#omitted.get(rows, at, blockOf(reply.msgid)))
    attempt(() => this.repliesFor(rows, at, reply.root, reply.uids[0]!, 'get'))
    const id = parseSession(at.session)
    for (const uid of id.type === 'p2p' ? id.members : reply.uids) {
      attempt(() => this.involvements.get(rows, at, uid))
    }
  }

  /**
   * Returns the replies to a message in ascending order, including this user's withheld replies.
   */
  repliesFor(
    rows: RowReader,
    at: SessionRef,
    root: number,
    uid: string,
    read: 'get' | 'peek' = 'peek'
  ): readonly Reply[] {
    const shared = this.replies[read](rows, at, root)
    const withheld = isGroup(at.session) ? [] : this.replies.peek(rows, at, `${root}/${uid}`)
    return withheld.length === 0
      ? shared
      : [...shared, ...withheld].sort((a, b) => a.msgid - b.msgid)
  }

  /** The number of messages from `first` to `last` that the main timeline does not count. */
  countOmitted(rows: RowReader, group: SessionRef, first: number, last: number): number {
    let sum = 0
    for (const { number, count } of this.#blocks.get(rows, group, allMembers)) {
      if (number > blockOf(first) && number < blockOf(last)) sum += count
      else if (number === blockOf(first) || number === blockOf(last)) {
        sum += this.#omitted.get(rows, group, number).filter(id => id >= first && id <= last).length
      }
    }
    return sum
  }

  /** Returns those of the replies that also appear in the main timeline. */
  broadcastsAmong(rows: RowReader, group: SessionRef, replies: readonly Reply[]): Reply[] {
    const numbers = new Set(replies.map(({ msgid }) => blockOf(msgid)))
    const omitted = new Set([...numbers].flatMap(number => this.#omitted.get(rows, group, number)))
    return replies.filter(({ msgid }) => !omitted.has(msgid))
  }

  /** Omits an `uncounted` notice from the unread count. */
  omit(rows: RowReader, group: SessionRef, msgid: number): void {
    this.#setOmitted(rows, group, msgid, true)
  }

  add(rows: RowReader, group: SessionRef, message: Message): void {
    const { msgid, from } = message
    this.#setOmitted(rows, group, msgid, isThreadOnly(message))
    this.withdraw(rows, group, message)
    if (isRecalled(message)) return
    this.replies.update(rows, group, listOf(message), replies =>
      replies.toSpliced(replies.findLastIndex(reply => reply.msgid < msgid) + 1, 0, { msgid, from })
    )
  }

  /**
   * Takes a recalled message of any kind out of its thread. It keeps its ordinal, so it is still
   * counted as omitted.
   */
  withdraw(rows: RowReader, group: SessionRef, message: Message | undefined): void {
    if (message?.header?.thread === undefined) return
    this.replies.update(rows, group, listOf(message), all =>
      all.filter(reply => reply.msgid !== message.msgid)
    )
  }

  /**
   * Takes a message of any kind out of the lists, because it has expired or disappeared, or is
   * deleted with its copy.
   */
  remove(rows: RowReader, group: SessionRef, message: Message | undefined): void {
    this.withdraw(rows, group, message)
    if (message === undefined || !isUncounted(message)) return
    const isDeleted = !this.hasAny(rows, group)
    this.#setOmitted(rows, group, message.msgid, false)
    if (isDeleted) this.#blocks.update(rows, group, allMembers, () => [])
  }

  /** Deletes the derived rows of a member, or those for `allMembers`. */
  forget(rows: RowReader, group: SessionRef, uid: string): void {
    this.mentions.update(rows, group, uid, () => [])
    if (uid === allMembers) this.#blocks.update(rows, group, uid, () => [])
    else this.involvements.update(rows, group, uid, () => [])
  }

  #setOmitted(rows: RowReader, group: SessionRef, msgid: number, isOmitted: boolean): void {
    const number = blockOf(msgid)
    const { length: count } = this.#omitted.update(rows, group, number, msgids =>
      msgids.filter(id => id !== msgid).concat(isOmitted ? msgid : [])
    )
    this.#blocks.update(rows, group, allMembers, blocks => [
      ...blocks.filter(block => block.number !== number && block.count > 0),
      { number, count }
    ])
  }
}
