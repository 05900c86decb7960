import { id48, list, struct, uint, type ValueOf } from '@ringset/base/encoding'
import type { LogMark, LogPosition } from '@ringset/protocol/packets'
import { branchesKept } from '@ringset/raft'
import { type Row, type RowCatalog, storedAs } from './rows/row-kind.ts'
import { type RowReader, SetWideTable, SlotTable } from './rows/row-table.ts'

/** How many former sets a slot remembers, and how many branches it keeps for each. */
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
      holds: 'internal',
      grantsAccess: false,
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

  /** Returns the newest branch's id, or undefined if there is no branch yet. */
  current(rows: RowReader): number | undefined {
    return this.ofGroup(rows).branches.at(-1)?.id
  }

  /**
   * Whether this log contains the entry. A mark from before all remembered branches cannot be
   * checked, and counts as contained.
   * @param appliedIndex the applied log index, which must cover every entry that was committed
   *   before the call.
   */
  contains(rows: RowReader, { branch, index }: LogMark, appliedIndex: number): boolean {
    const { branches } = this.ofGroup(rows)
    const at = branches.findLastIndex(({ id }) => id === branch)
    if (at < 0) return branches.length === branchesKept && index <= branches[0]!.firstIndex
    // The commands before `beginBranch` in its entry still belong to the earlier branch.
    return index <= (branches[at + 1]?.firstIndex ?? appliedIndex)
  }

  /**
   * Returns the earliest witness mark that covers an applied entry. The log must have a branch. As
   * `lacks` requires, the empty entry before a branch counts as part of that branch.
   */
  markOf(rows: RowReader, index: number): LogMark {
    const { branches } = this.ofGroup(rows)
    const { id, firstIndex } = branches.findLast(one => one.firstIndex - 1 <= index) ?? branches[0]!
    return { branch: id, index: Math.max(index, firstIndex) }
  }

  /**
   * Whether the entry that a witness's mark refers to is missing from this log. This is stricter
   * than `contains`, because a witness's mark always comes from its branch's own term. It cannot
   * refer to the empty entry that starts the next term, before the next branch begins.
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
  holds: 'internal',
  grantsAccess: false,
  codec: struct({ logs: list(formerLog) })
} as const

interface FormerLogsRow extends Row {
  logs: readonly FormerLog[]
}

/** Adds a former log, replacing any entry with the same epoch that an aborted move left behind. */
function withLog(logs: readonly FormerLog[], log: FormerLog): readonly FormerLog[] {
  const earlier = logs.filter(({ slotEpoch }) => slotEpoch !== log.slotEpoch)
  const branches = log.branches.slice(-formerKept.branches)
  return [...earlier, { ...log, branches }].slice(-formerKept.logs)
}

/**
 * For each slot, the newest log branches of its former sets. They move with the slot, so that its
 * new set can check the mark of a device that was offline during the move.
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
   * Stores this set's branches in a slot that it has sealed. Logs written before version 2.1.0 have
   * no branches.
   */
  sealed(rows: RowReader, slot: number, log: FormerLog): void {
    if (log.branches.length === 0) return
    const row = this.ofSlot(rows, slot, `${slot}`)
    row.logs = withLog(row.logs, log)
    this.touch(row)
  }

  /** Invalidates all marks from before `slotEpoch`, by storing a log with no branches. */
  resumed(rows: RowReader, slot: number, slotEpoch: number): void {
    const row = this.ofSlot(rows, slot, `${slot}`)
    row.logs = [{ slotEpoch: slotEpoch - 1, sealIndex: 0, branches: [] }]
    this.touch(row)
  }

  /** The entry that sealed the slot in its last set, if that set had it in this epoch. */
  lastSeal(rows: RowReader, slot: number, slotEpoch: number): LogPosition | undefined {
    const log = this.ofSlot(rows, slot, `${slot}`).logs.at(-1)
    const branch = log?.slotEpoch === slotEpoch ? log.branches.at(-1)?.id : undefined
    return branch === undefined ? undefined : { slotEpoch, branch, index: log!.sealIndex }
  }

  /** Whether any set that owned the slot was resumed after `slotEpoch`. */
  wasResumedAfter(rows: RowReader, slot: number, slotEpoch: number): boolean {
    const { logs } = this.ofSlot(rows, slot, `${slot}`)
    return logs.some(log => log.branches.length === 0 && slotEpoch <= log.slotEpoch)
  }

  /** Whether one of the slot's former sets has different entries at the mark's position. */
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
