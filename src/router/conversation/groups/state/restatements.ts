import { list, struct, u16, type ValueOf } from '@ringset/base/encoding'
import { session } from '@ringset/protocol/packets'
import type { Row, RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SetWideTable } from '#kernel/state/rows/row-table.ts'
import type { SessionRef } from '#kernel/state/sessions/timelines.ts'

/** A restatement in progress. `next` is the first bucket that is not restated yet. */
const restatement = struct({ slot: u16(), session, next: u16() })
type Restatement = ValueOf<typeof restatement>
const stored = list(restatement)

/**
 * The large groups whose restatement is in progress: their timelines have only the first parts of
 * the roster. Each copy derives this list, so the home can move to another set before it has
 * written the other parts.
 */
export class Restatements {
  readonly #table: SetWideTable<Row & { items: Restatement[] }>

  constructor(catalog: RowCatalog) {
    this.#table = new SetWideTable<Row & { items: Restatement[] }>(catalog, {
      name: 'restatements',
      version: 1,
      holds: 'copies',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, items: [] }),
      read: (row, reader) => Object.assign(row, { items: stored.read(reader) }),
      write: ({ items }, writer) => {
        if (items.length > 0) stored.write(writer, items)
      }
    })
  }

  all(rows: RowReader): readonly Restatement[] {
    return this.#table.ofGroup(rows).items
  }

  /** The first bucket that is not restated yet; undefined if no part is missing. */
  next(rows: RowReader, group: SessionRef): number | undefined {
    return this.all(rows).find(item => item.session === group.session)?.next
  }

  /** Corrects the home slots after a split. */
  readdress(rows: RowReader, homeOf: (session: string) => number): void {
    const row = this.#table.ofGroup(rows)
    row.items = row.items.map(item => ({ ...item, slot: homeOf(item.session) }))
    this.#table.touch(row)
  }

  set(rows: RowReader, { slot, session }: SessionRef, next: number | undefined): void {
    const row = this.#table.ofGroup(rows)
    const others = row.items.filter(item => item.session !== session)
    if (next === undefined && others.length === row.items.length) return
    row.items = next === undefined ? others : [...others, { slot, session, next }]
    this.#table.touch(row)
  }
}
