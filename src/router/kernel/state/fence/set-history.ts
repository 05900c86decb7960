/*
 * The replicated state of rollback detection. A set whose replicas all start from stale disks
 * cannot detect the rollback on its own. So it leaves *marks* with *witnesses* (the arbiters and
 * the other sets), and is *fenced*, refusing all requests, if one of them has a mark that its log
 * lacks. A mark is a log index and a *branch*: the random id of the entries from one leader.
 *
 * leader/fence/fence.ts runs that protocol. These rows hold what must survive a leader change: the
 * set's branch and message counts, the reason for a fence, and the marks that it keeps for other
 * sets. The counts tell an operator how many messages a rollback has cost.
 *
 * Invariants:
 * - Only applied commands change these rows, so all replicas agree on them.
 * - `suspectStart` stays while the set is unchecked or fenced, so a restart cannot hide a fork.
 * - An additional proof never lowers the recorded loss.
 */

import { bool, id48, list, optional, struct, uint, type ValueOf } from '@ringset/base/encoding'
import {
  marksIn,
  type SetMark,
  type WitnessedMarks,
  withMark,
  witnessedMarks
} from '@ringset/protocol'
import { name } from '@ringset/protocol/packets'
import { branchesKept } from '@ringset/raft'
import { type Row, type RowCatalog, storedAs } from '../rows/row-kind.ts'
import { type RowReader, SetWideTable } from '../rows/row-table.ts'

/**
 * Why a set is fenced.
 * - `witness`: the set that has the proof; empty for the arbiters.
 * - `index`: the index of an entry that the set had committed but no longer has. 0 if the entry is
 *   unknown.
 * - `messages`: a lower bound on the number of accepted messages that the set has lost.
 * - `uncopied`: how many of those messages no other set has received.
 * - `accepted`: an upper bound on the number of messages accepted since the rollback.
 */
const fenceFacts = struct({
  witness: name,
  index: uint(),
  messages: uint(),
  uncopied: uint(),
  accepted: uint()
})
export type FenceFacts = ValueOf<typeof fenceFacts>

/**
 * The earliest startup at which the whole set may have been rolled back. This is the latest
 * startup, unless the set has been serving since an earlier startup without hearing from all
 * witnesses.
 * - `index`: the first entry of that startup's branch.
 * - `messages`: the set's message count at that entry.
 * - `hasAssigned`: whether the set has since assigned a msgid to a message of any kind.
 */
const suspectStart = struct({ index: uint(), messages: uint(), hasAssigned: bool() })

/**
 * The history of this set.
 * - `branch`: the newest witnessed branch, or 0 if there is none yet.
 * - `messages`, `uncopied`: see `SetMark`.
 * - `startMessages`, `startUncopied`: their values at the last start of the whole set.
 * - `isUnchecked`: whether the set has served since a startup without hearing from all witnesses.
 * - `relistedEra`: the era of the last recovery after which this set has announced its sessions
 *   again, to repair the members' conversation lists (relisting.ts).
 */
const historyFields = struct({
  branch: id48(),
  messages: uint(),
  uncopied: uint(),
  startMessages: uint(),
  startUncopied: uint(),
  suspectStart,
  isUnchecked: bool(),
  relistedEra: uint(),
  fence: optional(fenceFacts)
})
type HistoryRow = Row & ValueOf<typeof historyFields>

/** The number of messages that the set had accepted when each of its last branches began. */
const branchCounts = struct({ counts: list(struct({ index: uint(), messages: uint() })) })
/** A new log has only the entries of its first elections before its first counted branch. */
const foundingEntriesMax = 16
type CountsRow = Row & ValueOf<typeof branchCounts>

/** The progress of this set's log, and the marks that it keeps as a witness of other sets. */
export class SetHistory {
  readonly #own: SetWideTable<HistoryRow>
  readonly #counts: SetWideTable<CountsRow>
  readonly #others: SetWideTable<Row & WitnessedMarks>

  constructor(catalog: RowCatalog) {
    const counts = { messages: 0, uncopied: 0, startMessages: 0, startUncopied: 0 }
    this.#own = new SetWideTable<HistoryRow>(catalog, {
      name: 'history',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({
        key,
        dirty: false,
        branch: 0,
        ...counts,
        suspectStart: { index: 0, messages: 0, hasAssigned: false },
        isUnchecked: false,
        relistedEra: 0,
        fence: undefined
      }),
      ...storedAs(historyFields)
    })
    this.#counts = new SetWideTable<CountsRow>(catalog, {
      name: 'branch-counts',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      extraBytes: row => 64 * row.counts.length,
      blank: key => ({ key, dirty: false, counts: [] }),
      ...storedAs(branchCounts)
    })
    this.#others = new SetWideTable<Row & WitnessedMarks>(catalog, {
      name: 'witnessed',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, clusterId: '', marks: [] }),
      ...storedAs(witnessedMarks)
    })
  }

  /**
   * Records that a branch begins.
   * @param isStart whether the replicas have restarted since the last branch, possibly from older
   *   disks.
   */
  begin(rows: RowReader, branch: number, index: number, isStart: boolean): void {
    const row = this.#own.ofGroup(rows)
    row.branch = branch
    if (isStart) Object.assign(row, { startMessages: row.messages, startUncopied: row.uncopied })
    if (isStart && !row.isUnchecked && row.fence === undefined) {
      row.suspectStart = { index, messages: row.messages, hasAssigned: false }
    }
    this.#own.touch(row)
  }

  countBranch(rows: RowReader, index: number): void {
    const row = this.#counts.ofGroup(rows)
    const { messages } = this.#own.ofGroup(rows)
    row.counts = [...row.counts, { index, messages }].slice(-branchesKept)
    this.#counts.touch(row)
  }

  /** Returns the counts that tell an operator how many messages follow a fork in the history. */
  branchCounts(rows: RowReader): CountsRow['counts'] {
    return this.#counts.ofGroup(rows).counts
  }

  /** Whether the set is fenced, and its log began at the start at which it has lost its data. */
  beganEmpty(rows: RowReader): boolean {
    const { fence, suspectStart } = this.#own.ofGroup(rows)
    const [first] = this.branchCounts(rows)
    // A cluster from an earlier version, or from a backup, has data from before its first count.
    const isFirstBranch = first?.messages === 0 && first.index <= foundingEntriesMax
    return fence !== undefined && isFirstBranch && suspectStart.index <= first.index
  }

  /** Whether the set has assigned a msgid since the start at which it may have rolled back. */
  hasAssigned(rows: RowReader): boolean {
    return this.#own.ofGroup(rows).suspectStart.hasAssigned
  }

  /**
   * Whether the fence may be lifted without an operator: the missing entry is known, and no message
   * was lost or accepted since. In that case it may be the witnesses, rather than this set, that
   * have the wrong history.
   */
  mayLiftFence(rows: RowReader): boolean {
    const { fence } = this.#own.ofGroup(rows)
    return fence !== undefined && fence.index > 0 && fence.messages + fence.accepted === 0
  }

  liftFence(rows: RowReader): void {
    this.#own.touch(
      Object.assign(this.#own.ofGroup(rows), { fence: undefined, isUnchecked: false })
    )
  }

  /** Whether the set has been serving since a startup without hearing from all witnesses. */
  isUnchecked(rows: RowReader): boolean {
    return this.#own.ofGroup(rows).isUnchecked
  }

  setUnchecked(rows: RowReader, isUnchecked: boolean): void {
    this.#own.touch(Object.assign(this.#own.ofGroup(rows), { isUnchecked }))
  }

  /** Records that the set has assigned a msgid. */
  noteMsgid(rows: RowReader): void {
    const row = this.#own.ofGroup(rows)
    if (row.branch === 0 || row.suspectStart.hasAssigned) return
    row.suspectStart = { ...row.suspectStart, hasAssigned: true }
    this.#own.touch(row)
  }

  /** Returns the branch that marks and events refer to. Undefined until a branch is witnessed. */
  branch(rows: RowReader): number | undefined {
    return this.#own.ofGroup(rows).branch || undefined
  }

  /** Counts a content message that the set has accepted. */
  count(rows: RowReader, isCopied: boolean): void {
    const row = this.#own.ofGroup(rows)
    if (row.branch === 0) return
    row.messages++
    if (!isCopied) row.uncopied++
    this.#own.touch(row)
  }

  /**
   * The current mark of this set.
   * @param index the index of the last applied entry, which must belong to the newest branch.
   */
  mark(rows: RowReader, index: number): SetMark {
    const { branch, messages, uncopied } = this.#own.ofGroup(rows)
    return { branch, index, messages, uncopied }
  }

  /** Why the set is fenced; undefined if it is not. */
  fence(rows: RowReader): Readonly<FenceFacts> | undefined {
    return this.#own.ofGroup(rows).fence
  }

  /** Fences the set, or adds another proof. @param lost a mark that the log lacks, if known. */
  addProof(rows: RowReader, witness: string, lost: SetMark | undefined): void {
    const row = this.#own.ofGroup(rows)
    const { index = 0, messages = 0, uncopied = 0 } = lost ?? {}
    const known = row.fence ?? { witness, index: 0, messages: 0, uncopied: 0 }
    row.fence = {
      witness: index > known.index ? witness : known.witness,
      index: Math.max(known.index, index),
      messages: Math.max(known.messages, messages - row.startMessages),
      uncopied: Math.max(known.uncopied, uncopied - row.startUncopied),
      accepted: row.messages - row.suspectStart.messages
    }
    this.#own.touch(row)
  }

  relistedEra(rows: RowReader): number {
    return this.#own.ofGroup(rows).relistedEra
  }

  setRelistedEra(rows: RowReader, relistedEra: number): void {
    this.#own.touch(Object.assign(this.#own.ofGroup(rows), { relistedEra }))
  }

  /** Returns the marks that this set holds as a witness of another set. */
  marksOf(rows: RowReader, setId: string, clusterId: string): readonly SetMark[] {
    return marksIn(this.#others.ofGroup(rows, setId), clusterId)
  }

  witness(rows: RowReader, setId: string, clusterId: string, mark: SetMark): void {
    const row = this.#others.ofGroup(rows, setId)
    this.#others.touch(Object.assign(row, withMark(row, clusterId, mark)))
  }
}
