import { blob, optional, struct, text, u16, uint, type ValueOf } from '@ringset/base/encoding'
import { hardLimits } from '@ringset/protocol/packets'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SetWideTable } from '#kernel/state/rows/row-table.ts'

/**
 * A queue item for a bucket whose members were replaced. `session` may refer to a base. `before`
 * contains the bucket's previous packed members. If `area` is set, the item covers all buckets up
 * to `bucket`, and their previous members are still stored in that area.
 */
const replacement = struct({
  slot: u16(),
  session: text(hardLimits.rowKeyBytes),
  bucket: u16(),
  before: blob(hardLimits.frameBytes),
  area: optional(uint())
})
export type Replacement = ValueOf<typeof replacement>

interface EndsRow extends Row {
  taken: number
  added: number
  /** The last area that was assigned. */
  areas: number
}

interface ItemRow extends Row {
  item: Replacement | undefined
}

/**
 * A queue of large-roster buckets that were replaced wholesale. Their members' other rows are
 * corrected later, a few buckets per entry.
 */
export class ReplacedBuckets {
  readonly #ends: SetWideTable<EndsRow>
  readonly #items: SetWideTable<ItemRow>

  constructor(catalog: RowCatalog) {
    this.#ends = new SetWideTable<EndsRow>(catalog, {
      name: 'replaced-buckets',
      version: 1,
      holds: 'copies',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, taken: 0, added: 0, areas: 0 }),
      ...storedAs(struct({ taken: uint(), added: uint(), areas: uint() }))
    })
    this.#items = new SetWideTable<ItemRow>(catalog, {
      name: 'replaced-bucket',
      version: 1,
      holds: 'copies',
      grantsAccess: false,
      extraBytes: ({ item }) => 200 + (item?.before.length ?? 0),
      blank: key => ({ key, dirty: false, item: undefined }),
      read: (row, reader) => Object.assign(row, { item: replacement.read(reader) }),
      write: ({ item }, writer) => {
        if (item !== undefined) replacement.write(writer, item)
      }
    })
  }

  size(rows: RowReader): number {
    const { added, taken } = this.#ends.ofGroup(rows)
    return added - taken
  }

  /**
   * Assigns an area, which is the number in the keys of a roster's buckets. Areas are never reused,
   * because earlier rosters of the same group may still have rows.
   */
  newArea(rows: RowReader): number {
    const ends = this.#ends.ofGroup(rows)
    this.#ends.touch(ends)
    return ++ends.areas
  }

  add(rows: RowReader, item: Replacement): void {
    const ends = this.#ends.ofGroup(rows)
    this.#items.touch(Object.assign(this.#items.ofGroup(rows, `${ends.added++}`), { item }))
    this.#ends.touch(ends)
  }

  /**
   * Takes the next bucket. An item for a whole area stays in the queue until its bucket 0 is taken.
   */
  take(rows: RowReader): Replacement | undefined {
    if (this.size(rows) === 0) return undefined
    const ends = this.#ends.ofGroup(rows)
    const row = this.#items.ofGroup(rows, `${ends.taken}`)
    const item = row.item!
    const hasMore = item.area !== undefined && item.bucket > 0
    row.item = hasMore ? { ...item, bucket: item.bucket - 1 } : undefined
    this.#items.touch(row)
    if (!hasMore) this.#ends.touch(Object.assign(ends, { taken: ends.taken + 1 }))
    return item
  }
}
