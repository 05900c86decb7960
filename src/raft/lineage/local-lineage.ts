import type { RingsetError } from '@ringset/base'
import { id48, struct, uint } from '@ringset/base/encoding'
import { decodeRow, encodeRow, tryStored } from '../replica/row-format.ts'
import type { Rows, StateMachine } from '../replica/state-machine.ts'
import type { ReplicaStore } from '../replica/store.ts'
import { entryKinds, type LogEntry } from '../types.ts'
import { branchesKept, branchList, type LogLineage } from './lineage.ts'

/**
 * The applied branches are stored in a row alongside the state machine's rows, so snapshots carry
 * them.
 */
const rowKey = 'group/lineage'
const rowFormat = {
  name: 'lineage',
  version: 1,
  codec: struct({ branches: branchList, refoundedAt: uint() })
} as const

/** The data of the no-op entry that begins a branch. */
const entryFormat = {
  name: 'branch',
  version: 1,
  codec: struct({ id: id48(), refoundedAt: uint() })
} as const

const scanBytes = 1024 * 1024

/** Encodes the data of the entry that begins a branch. */
export function branchEntry(id: number, refoundedAt: number): Buffer {
  return encodeRow(entryFormat, { id, refoundedAt })
}

export function beginsBranch({ kind, data }: LogEntry): boolean {
  return kind === entryKinds.noop && data.length > 0
}

/** Whether any entry of a stored log, compacted or not, has begun a branch. */
export function hasBranch(store: ReplicaStore): boolean {
  const lineage = new LocalLineage({})
  lineage.load(store, { applied: store.recovered.applied, commit: 0 })
  return lineage.branch !== 0
}

/** The lineage of this replica's log, including the entries that are not applied yet. */
export class LocalLineage implements LogLineage {
  branches: LogLineage['branches'] = []
  commit = 0
  lastIndex = 0
  refoundedAt = 0
  /** The id of the last branch; 0 if there is none. */
  branch = 0
  /** An upper bound on the last change's index. Entries compacted before startup are unknown. */
  lastChangeIndex = 0
  /** Set while the stored lineage is unreadable. Only the branches in the log are known then. */
  damage: RingsetError | undefined
  readonly #machine: Pick<StateMachine, 'isHousekeeping'>

  constructor(machine: Pick<StateMachine, 'isHousekeeping'>) {
    this.#machine = machine
  }

  /** Reads the lineage from a store, at startup and whenever its log is replaced. */
  load(store: ReplicaStore, { applied, commit }: { applied: number; commit: number }): void {
    const { value: stored, damage } = tryStored(rowFormat, rowKey, store)
    this.damage = damage
    this.#setBranches(stored?.branches ?? [])
    this.refoundedAt = stored?.refoundedAt ?? 0
    this.commit = commit
    this.lastIndex = applied
    this.lastChangeIndex = this.#findLastChange(store, applied)
    while (this.lastIndex < store.lastIndex()) {
      this.append(store.entries(this.lastIndex + 1, store.lastIndex() + 1, scanBytes))
    }
  }

  /** Tracks a log write. The entries replace any existing entries at or after their first index. */
  append(entries: readonly LogEntry[]): void {
    for (const entry of entries) {
      const { index, term } = entry
      if (index <= this.lastIndex) {
        this.#setBranches(this.branches.filter(({ firstIndex }) => firstIndex < index))
        this.lastChangeIndex = Math.min(this.lastChangeIndex, index - 1)
      }
      if (this.#isChange(entry)) this.lastChangeIndex = index
      this.lastIndex = index
      if (entry.kind !== entryKinds.noop || !beginsBranch(entry)) continue
      const { id, refoundedAt } = decodeRow(entryFormat, entry.data)
      this.#setBranches([...this.branches, { id, term, firstIndex: index }])
      this.refoundedAt = refoundedAt
    }
  }

  /** Applies the entry that begins a branch. */
  apply({ index }: LogEntry, rows: Rows): void {
    const applied = this.branches.filter(({ firstIndex }) => firstIndex <= index)
    const branches = applied.slice(-branchesKept)
    this.#setBranches(this.branches.slice(applied.length - branches.length))
    this.damage = undefined
    rows.put(rowKey, encodeRow(rowFormat, { branches, refoundedAt: this.refoundedAt }))
  }

  /** Returns a copy that is unaffected by later log changes. */
  copy(): LogLineage & { lastChangeIndex: number } {
    const { branches, commit, lastIndex, refoundedAt, lastChangeIndex } = this
    // Without its earlier branches, a log with committed entries would look like another history.
    return { branches, commit: this.damage ? 0 : commit, lastIndex, refoundedAt, lastChangeIndex }
  }

  #findLastChange(store: ReplicaStore, lastIndex: number): number {
    for (let index = lastIndex; ; index--) {
      const isStored = index >= store.firstIndex() && index <= store.lastIndex()
      if (!isStored || this.#isChange(store.entries(index, index + 1, scanBytes)[0]!)) return index
    }
  }

  #isChange({ kind, data }: LogEntry): boolean {
    if (kind === entryKinds.normal) return this.#machine.isHousekeeping?.(data) !== true
    return kind === entryKinds.config
  }

  #setBranches(branches: LogLineage['branches']): void {
    this.branches = branches
    this.branch = branches.at(-1)?.id ?? 0
  }
}
