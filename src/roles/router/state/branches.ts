import { id48, list, struct, uint } from '../../../base/fields.ts'
import type { LogMark } from '../../../protocol/packets/layouts.ts'
import { type Row, type RowCatalog, storedAs } from './rows/row-kind.ts'
import { GroupTable, type RowReader } from './rows/row-table.ts'

/** The feature level from which leaders begin branches. */
export const branchesLevel = 5
/** Number of branches that a set remembers. It is part of the storage format. */
export const branchesKept = 256

interface BranchesRow extends Row {
  /** Oldest first. A branch ends where the next one begins. */
  branches: { readonly id: number; readonly firstIndex: number }[]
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
      ...storedAs(struct({ branches: list(struct({ id: id48(), firstIndex: uint() })) }))
    })
  }

  begin(rows: RowReader, id: number, firstIndex: number): void {
    const row = this.ofGroup(rows)
    row.branches = [...row.branches, { id, firstIndex }].slice(-branchesKept)
    this.touch(row)
  }

  /** The id of the newest branch; undefined below `branchesLevel`. */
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
}
