import { bool, list, struct, u16, uint, type ValueOf } from '@ringset/base/encoding'
import type { Ownership } from '../ownership.ts'
import { groupPrefix } from '../rows/row-keys.ts'
import type { Row, RowCatalog } from '../rows/row-kind.ts'
import { type RowReader, SetWideTable } from '../rows/row-table.ts'

/** A split slot. Its pre-split events are in the journal of `parent`, up to `position`. */
const part = struct({ slot: u16(), parent: u16(), position: uint() })
export type DivisionPart = ValueOf<typeof part>

/**
 * The division of a family of slots.
 * - `changedIndex`: the last entry that split one of the slots or added a group to any of them.
 * - `hasGroups`: whether each slot already lists the groups that it needs.
 */
const fields = struct({ parts: list(part), changedIndex: uint(), hasGroups: bool() })
export type Division = ValueOf<typeof fields>

const name = 'division'
export const divisionPrefix = `${groupPrefix}/${name}/`
const noParts: readonly DivisionPart[] = []

/**
 * For each original slot, tracks the split slots that still depend on their parents. A parent still
 * holds a split slot's group list, earlier events and room requests. Neither slot may leave the set
 * until the leader has divided this data.
 */
export class Divisions {
  readonly #table: SetWideTable<Row & Division>
  readonly #ownership: Ownership

  constructor(catalog: RowCatalog, ownership: Ownership) {
    this.#ownership = ownership
    this.#table = new SetWideTable<Row & Division>(catalog, {
      name,
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, parts: [], changedIndex: 0, hasGroups: false }),
      read: (row, reader) => Object.assign(row, fields.read(reader)),
      write: (row, writer) => row.parts.length > 0 && fields.write(writer, row)
    })
  }

  /**
   * Returns the division of a slot's family, which has no parts if no division is pending. The
   * cluster must have a split.
   */
  of(rows: RowReader, slot: number): Readonly<Division> {
    return this.#row(rows, slot)
  }

  change(rows: RowReader, slot: number, change: Partial<Division>): void {
    this.#table.touch(Object.assign(this.#row(rows, slot), change))
  }

  /** Whether a slot is a part or a parent in a pending division. */
  holds(rows: RowReader, slot: number): boolean {
    return this.#parts(rows, slot).some(part => part.slot === slot || part.parent === slot)
  }

  /** Returns the pending division parts for a slot and for each of its ancestors. */
  lineOf(rows: RowReader, slot: number): readonly DivisionPart[] {
    const own = this.#parts(rows, slot).find(part => part.slot === slot)
    return own === undefined ? noParts : [own, ...this.lineOf(rows, own.parent)]
  }

  /** The oldest slot on which a slot still depends; the slot itself if there is none. */
  sourceOf(rows: RowReader, slot: number): number {
    return this.lineOf(rows, slot).at(-1)?.parent ?? slot
  }

  /** Records that a slot has left the set in a move that began before its split. */
  forget(rows: RowReader, slot: number): void {
    const parts = this.#parts(rows, slot)
    if (!parts.some(part => part.slot === slot)) return
    this.change(rows, slot, { parts: parts.filter(part => part.slot !== slot) })
  }

  #parts(rows: RowReader, slot: number): readonly DivisionPart[] {
    return this.#ownership.space(rows).splits === undefined ? noParts : this.#row(rows, slot).parts
  }

  #row(rows: RowReader, slot: number): Row & Division {
    return this.#table.ofGroup(rows, `${slot % this.#ownership.space(rows).slotCount}`)
  }
}
