import { id48, optional, struct, uint, type ValueOf } from '#base/fields.ts'
import { name } from '#protocol/packets/layouts.ts'
import {
  marksIn,
  type SetMark,
  type WitnessedMarks,
  withMark,
  witnessedMarks
} from '#protocol/witnesses/set-marks.ts'
import { type Row, type RowCatalog, storedAs } from '../rows/row-kind.ts'
import { GroupTable, type RowReader } from '../rows/row-table.ts'

/**
 * Why a set is fenced.
 * - `witness`: the set that has the proof; empty for the arbiters.
 * - `index`: the set had committed this entry, and lacks it now. 0 if the entry is unknown.
 * - `messages`: the set had accepted at least this many messages that it lacks now.
 * - `uncopied`: those of them that no other set has got.
 */
const fenceFacts = struct({ witness: name, index: uint(), messages: uint(), uncopied: uint() })
export type FenceFacts = ValueOf<typeof fenceFacts>

/**
 * - `branch`: the newest branch that has begun at `featureLevels.fencing`; 0 before that level.
 * - `messages`, `uncopied`: see `SetMark`.
 * - `startMessages`, `startUncopied`: their values at the last start of the whole set.
 * - `relistedEra`: of the last recovery for which `Relisting` has ended.
 */
const historyFields = struct({
  branch: id48(),
  messages: uint(),
  uncopied: uint(),
  startMessages: uint(),
  startUncopied: uint(),
  relistedEra: uint(),
  fence: optional(fenceFacts)
})
type HistoryRow = Row & ValueOf<typeof historyFields>

/** How far this set has got, and how far it has seen the other sets get: see ADR 320. */
export class SetHistory {
  readonly #own: GroupTable<HistoryRow>
  readonly #others: GroupTable<Row & WitnessedMarks>

  constructor(catalog: RowCatalog) {
    const counts = { messages: 0, uncopied: 0, startMessages: 0, startUncopied: 0 }
    this.#own = new GroupTable<HistoryRow>(catalog, {
      name: 'history',
      version: 1,
      blank: key => ({ key, dirty: false, branch: 0, relistedEra: 0, ...counts, fence: undefined }),
      ...storedAs(historyFields)
    })
    this.#others = new GroupTable<Row & WitnessedMarks>(catalog, {
      name: 'witnessed',
      version: 1,
      blank: key => ({ key, dirty: false, clusterId: '', marks: [] }),
      ...storedAs(witnessedMarks)
    })
  }

  /** @param isStart the replicas have started since the last branch, possibly from older disks. */
  begin(rows: RowReader, branch: number, isStart: boolean): void {
    const row = this.#own.ofGroup(rows)
    row.branch = branch
    if (isStart) Object.assign(row, { startMessages: row.messages, startUncopied: row.uncopied })
    this.#own.touch(row)
  }

  /** The branch that marks and events name; undefined before `featureLevels.fencing`. */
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

  /** @param index of the entry that was applied last. It must belong to the newest branch. */
  mark(rows: RowReader, index: number): SetMark {
    const { branch, messages, uncopied } = this.#own.ofGroup(rows)
    return { branch, index, messages, uncopied }
  }

  /** Undefined unless the set is fenced. A fence is permanent. */
  fence(rows: RowReader): Readonly<FenceFacts> | undefined {
    return this.#own.ofGroup(rows).fence
  }

  /** Fences the set, or adds a further proof. @param lost a mark that the log lacks, if known. */
  addProof(rows: RowReader, witness: string, lost: SetMark | undefined): void {
    const row = this.#own.ofGroup(rows)
    const { index = 0, messages = 0, uncopied = 0 } = lost ?? {}
    const known = row.fence ?? { witness, index: 0, messages: 0, uncopied: 0 }
    row.fence = {
      witness: index > known.index ? witness : known.witness,
      index: Math.max(known.index, index),
      messages: Math.max(known.messages, messages - row.startMessages),
      uncopied: Math.max(known.uncopied, uncopied - row.startUncopied)
    }
    this.#own.touch(row)
  }

  relistedEra(rows: RowReader): number {
    return this.#own.ofGroup(rows).relistedEra
  }

  setRelistedEra(rows: RowReader, relistedEra: number): void {
    this.#own.touch(Object.assign(this.#own.ofGroup(rows), { relistedEra }))
  }

  /** The marks that this set has of another one. */
  marksOf(rows: RowReader, setId: string, clusterId: string): readonly SetMark[] {
    return marksIn(this.#others.ofGroup(rows, setId), clusterId)
  }

  witness(rows: RowReader, setId: string, clusterId: string, mark: SetMark): void {
    const row = this.#others.ofGroup(rows, setId)
    this.#others.touch(Object.assign(row, withMark(row, clusterId, mark)))
  }
}
