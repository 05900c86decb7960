import { id48, list, struct, uint, type ValueOf } from '#base/fields.ts'
import type { LogMark, Position } from '#protocol/packets/layouts.ts'
import { type Row, type RowCatalog, storedAs } from './rows/row-kind.ts'
import { GroupTable, type RowReader, SlotTable } from './rows/row-table.ts'

/** Number of branches that a set remembers. It is part of the storage format. */
export const branchesKept = 256

/** A slot remembers this many of its former sets, and this many branches of each. */
const formerKept = { logs: 3, branches: 16 }

const branchList = list(struct({ id: id48(), firstIndex: uint() }))
/** The branches of a log, oldest first. A branch ends where the next one begins. */
type BranchList = ValueOf<typeof branchList>

interface BranchesRow extends Row {
  branches: BranchList
}

/**
 * Names the sections of the Raft log, as the timeline history of PostgreSQL does (ADR 246).
 *
 * If all replicas of a set are started from older copies of their folders, the set uses the same
 * terms, indexes and msgids again for other entries. So each leader begins a *branch* with a random
 * id. A branch and an index together identify an entry among all histories of the set.
 */
export class Branches extends GroupTable<BranchesRow> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: 'branches',
      version: 1,
      extraBytes: row => 64 * row.branches.length,
      blank: key => ({ key, dirty: false, branches: [] }),
      ...storedAs(struct({ branches: branchList }))
    })
  }

  begin(rows: RowReader, id: number, firstIndex: number): void {
    const row = this.ofGroup(rows)
    row.branches = [...row.branches, { id, firstIndex }].slice(-branchesKept)
    this.touch(row)
  }

  all(rows: RowReader): BranchList {
    return this.ofGroup(rows).branches
  }

  /** The id of the newest branch; undefined below `featureLevels.branches`. */
  current(rows: RowReader): number | undefined {
    return this.ofGroup(rows).branches.at(-1)?.id
  }

  /**
   * Whether this log contains the entry. A mark from before all remembered branches cannot be
   * checked, and counts as contained.
   * @param appliedIndex must include every entry that was committed before the call.
   */
  contains(rows: RowReader, { branch, index }: LogMark, appliedIndex: number): boolean {
    const { branches } = this.ofGroup(rows)
    const at = branches.findLastIndex(({ id }) => id === branch)
    if (at < 0) return branches.length === branchesKept && index <= branches[0]!.firstIndex
    // The commands before `beginBranch` in its entry still belong to the earlier branch.
    return index <= (branches[at + 1]?.firstIndex ?? appliedIndex)
  }

  /**
   * Whether this log lacks the entry of a witness's mark. The check is stricter than `contains`:
   * such a mark is from the term of its branch, and a later term begins with an empty entry, which
   * precedes its branch.
   */
  lacks(rows: RowReader, mark: LogMark, appliedIndex: number): boolean {
    const { branches } = this.ofGroup(rows)
    const at = branches.findLastIndex(({ id }) => id === mark.branch)
    const next = at < 0 ? undefined : branches[at + 1]
    if (next === undefined) return !this.contains(rows, mark, appliedIndex)
    return mark.index >= next.firstIndex - 1
  }
}

const formerLog = struct({ slotEpoch: uint(), sealIndex: uint(), branches: branchList })

interface FormerLogsRow extends Row {
  logs: readonly ValueOf<typeof formerLog>[]
}

/**
 * Slot → the newest branches of the sets that it has left. They move with the slot, so that its new
 * set can check the mark of a device that was offline during the move.
 */
export class FormerLogs extends SlotTable<FormerLogsRow> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: 'former-logs',
      version: 1,
      move: 'copied',
      of: 'slot',
      inheritedId: String,
      extraBytes: row => 64 * formerKept.branches * row.logs.length,
      blank: key => ({ key, dirty: false, logs: [] }),
      ...storedAs(struct({ logs: list(formerLog) }))
    })
  }

  /**
   * Stores the branches of this set in a slot that it has sealed. Below feature level 5 there are
   * none.
   */
  sealed(rows: RowReader, slot: number, log: ValueOf<typeof formerLog>): void {
    if (log.branches.length === 0) return
    const row = this.ofSlot(rows, slot, `${slot}`)
    // An aborted move may have left an entry with the same epoch, which the new one replaces.
    const earlier = row.logs.filter(({ slotEpoch }) => slotEpoch !== log.slotEpoch)
    const branches = log.branches.slice(-formerKept.branches)
    row.logs = [...earlier, { ...log, branches }].slice(-formerKept.logs)
    this.touch(row)
  }

  /** Whether a former set of the slot has other entries at the place of the mark. */
  refutes(rows: RowReader, slot: number, { slotEpoch, branch, index }: Position): boolean {
    const { logs } = this.ofSlot(rows, slot, `${slot}`)
    const log = logs.find(one => one.slotEpoch === slotEpoch)
    if (log === undefined) return false
    const at = log.branches.findLastIndex(({ id }) => id === branch)
    // The former set went on after the seal, and may have begun further branches. So its last known
    // branch has no end.
    if (at >= 0) return index > (log.branches[at + 1]?.firstIndex ?? Number.POSITIVE_INFINITY)
    // The next set may have pushed to a connection before its gateway ended it.
    if (logs.some(({ branches }) => branches.some(({ id }) => id === branch))) return false
    return index > log.branches[0]!.firstIndex && index <= log.sealIndex
  }
}
