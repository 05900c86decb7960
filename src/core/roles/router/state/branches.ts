import { id48, list, struct, uint, type ValueOf } from '#base/fields.ts'
import type { LogMark, LogPosition } from '#protocol/packets/layouts.ts'
import { branchesKept } from '#raft/lineage/lineage.ts'
import { type Row, type RowCatalog, storedAs } from './rows/row-kind.ts'
import { type RowReader, SetWideTable, SlotTable } from './rows/row-table.ts'

/** A slot remembers this many of its former sets, and this many branches of each. */
const formerKept = { logs: 3, branches: 16 }

const branchList = list(struct({ id: id48(), firstIndex: uint() }))
/** The branches of a log, oldest first. A branch ends where the next one begins. */
type BranchList = ValueOf<typeof branchList>

interface BranchesRow extends Row {
  branches: BranchList
}

/**
 * The branches of the set's log (docs/internals/lineage.md), as the state machine knows them.
 * Devices, witnesses and events name an entry by its branch and its index. Unlike the lineage that
 * replicas compare, this list also covers the entries that were written before version 3.0.0.
 */
export class Branches extends SetWideTable<BranchesRow> {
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

  /** The id of the newest branch; undefined before the first one. */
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
   * The earliest mark for a witness that proves an applied entry. The log must have a branch. As
   * `lacks` requires, the empty entry before a branch counts as part of that branch.
   */
  markOf(rows: RowReader, index: number): LogMark {
    const { branches } = this.ofGroup(rows)
    const { id, firstIndex } = branches.findLast(one => one.firstIndex - 1 <= index) ?? branches[0]!
    return { branch: id, index: Math.max(index, firstIndex) }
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

type FormerLog = ValueOf<typeof formerLog>

const format = {
  name: 'former-logs',
  version: 1,
  codec: struct({ logs: list(formerLog) })
} as const

interface FormerLogsRow extends Row {
  logs: readonly FormerLog[]
}

/** An aborted move may have left an entry with the same epoch, which the new one replaces. */
function withLog(logs: readonly FormerLog[], log: FormerLog): readonly FormerLog[] {
  const earlier = logs.filter(({ slotEpoch }) => slotEpoch !== log.slotEpoch)
  const branches = log.branches.slice(-formerKept.branches)
  return [...earlier, { ...log, branches }].slice(-formerKept.logs)
}

/**
 * Slot → the newest branches of the sets that it has left. They move with the slot, so that its new
 * set can check the mark of a device that was offline during the move.
 */
export class FormerLogs extends SlotTable<FormerLogsRow> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      ...format,
      move: 'copied',
      of: 'slot',
      inheritedId: String,
      extraBytes: row => 64 * formerKept.branches * row.logs.length,
      blank: key => ({ key, dirty: false, logs: [] }),
      ...storedAs(format.codec)
    })
  }

  /**
   * Stores the branches of this set in a slot that it has sealed. Before version 2.1.0 there are
   * none.
   */
  sealed(rows: RowReader, slot: number, log: FormerLog): void {
    if (log.branches.length === 0) return
    const row = this.ofSlot(rows, slot, `${slot}`)
    row.logs = withLog(row.logs, log)
    this.touch(row)
  }

  /**
   * Invalidates all marks from before this epoch of the slot. A log without branches represents
   * this.
   */
  resumed(rows: RowReader, slot: number, slotEpoch: number): void {
    const row = this.ofSlot(rows, slot, `${slot}`)
    row.logs = [{ slotEpoch: slotEpoch - 1, sealIndex: 0, branches: [] }]
    this.touch(row)
  }

  /** Whether a set of the slot was resumed after the slot had this epoch. */
  wasResumedAfter(rows: RowReader, slot: number, slotEpoch: number): boolean {
    const { logs } = this.ofSlot(rows, slot, `${slot}`)
    return logs.some(log => log.branches.length === 0 && slotEpoch <= log.slotEpoch)
  }

  /** Whether a former set of the slot has different entries at the mark's position. */
  refutes(rows: RowReader, slot: number, { slotEpoch, branch, index }: LogPosition): boolean {
    const { logs } = this.ofSlot(rows, slot, `${slot}`)
    const log = logs.find(one => one.slotEpoch === slotEpoch)
    if (log === undefined) return false
    const at = log.branches.findLastIndex(({ id }) => id === branch)
    // The former set kept running after the seal, and may have begun further branches. So its last
    // known branch has no end.
    if (at >= 0) return index > (log.branches[at + 1]?.firstIndex ?? Number.POSITIVE_INFINITY)
    // The next set may have pushed to a connection before its gateway closed it.
    if (logs.some(({ branches }) => branches.some(({ id }) => id === branch))) return false
    return index > log.branches[0]!.firstIndex && index <= log.sealIndex
  }
}
