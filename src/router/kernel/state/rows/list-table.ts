import { type Field, list } from '@ringset/base/encoding'
import type { DataClass } from '@ringset/protocol/records'
import type { SessionRef } from '../sessions/timelines.ts'
import type { Row, RowCatalog } from './row-kind.ts'
import { type RowOwner, rowOwners } from './row-owners.ts'
import type { RowReader } from './row-table.ts'
import { SlotTable } from './row-table.ts'

interface ListRow<T> extends Row {
  items: readonly T[]
}

interface ListKind extends DataClass {
  readonly name: string
  readonly move?: 'derived' | 'copied'
  readonly of?: RowOwner
  readonly isScanned?: boolean
}

/** A table whose rows each hold one list. An empty list has no row. */
export class ListTable<T> {
  readonly #table: SlotTable<ListRow<T>>

  constructor(
    catalog: RowCatalog,
    item: Field<T>,
    { move = 'derived', isScanned = false, of = rowOwners.session, ...kind }: ListKind
  ) {
    const field = list(item)
    this.#table = new SlotTable<ListRow<T>>(catalog, {
      ...kind,
      version: 1,
      move,
      of,
      isScanned,
      extraBytes: row => (typeof row.items[0] === 'number' ? 8 : 100) * row.items.length,
      blank: key => ({ key, dirty: false, items: [] }),
      read: (row, reader) => Object.assign(row, { items: field.read(reader) }),
      write: ({ items }, writer) => {
        if (items.length > 0) field.write(writer, items as T[])
      }
    })
  }

  get(rows: RowReader, { slot, session }: SessionRef, id: string | number): readonly T[] {
    return this.#table.ofSlot(rows, slot, `${session}/${id}`).items
  }

  /** Reads a list without adding its row to the cache, for scans. */
  peek(rows: RowReader, { slot, session }: SessionRef, id: string | number): readonly T[] {
    return this.#table.peek(rows, slot, `${session}/${id}`).items
  }

  /** Changes a list. It writes nothing if the list stays empty. @returns the new list. */
  update(
    rows: RowReader,
    { slot, session }: SessionRef,
    id: string | number,
    change: (items: readonly T[]) => readonly T[]
  ): readonly T[] {
    const row = this.#table.ofSlot(rows, slot, `${session}/${id}`)
    const items = change(row.items)
    if (items.length + row.items.length > 0) this.#table.touch(Object.assign(row, { items }))
    return items
  }
}
