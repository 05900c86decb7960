import { struct, uint } from '@ringset/base/encoding'
import { MapRows } from '@ringset/test/support/map-rows.ts'
import { describe, expect, it } from 'vitest'
import { type Row, RowCatalog, storedAs } from './row-kind.ts'
import { SetWideTable } from './row-table.ts'

const mib = 2 ** 20

/** Two tables whose rows state their own size, in a cache of 100 MiB. */
function cache() {
  const rows = new MapRows()
  const catalog = new RowCatalog(100 * mib)
  const [first, second] = ['first', 'second'].map(
    name =>
      new SetWideTable<Row & { sizeMiB: number }>(catalog, {
        name,
        version: 1,
        extraBytes: row => row.sizeMiB * mib,
        blank: key => ({ key, dirty: false, sizeMiB: 0 }),
        ...storedAs(struct({ sizeMiB: uint() }))
      })
  )
  const grow = (id: number, sizeMiB: number): void => {
    second!.touch(Object.assign(second!.ofGroup(rows, `${id}`), { sizeMiB }))
    catalog.flush(rows)
  }
  return { read: () => first!.ofGroup(rows), grow }
}

describe('the cache of decoded rows', () => {
  it('drops an unused row when rows of any kind have grown by its size', () => {
    const { read, grow } = cache()
    const row = read()
    for (let id = 0; id < 10; id++) grow(id, 10)
    expect(read()).not.toBe(row)
  })

  it('counts a row once, however often it changes', () => {
    const { read, grow } = cache()
    const row = read()
    for (let i = 0; i < 100; i++) grow(i % 4, 10)
    expect(read()).toBe(row)
  })

  it('keeps a row that is in use', () => {
    const { read, grow } = cache()
    const row = read()
    for (let id = 0; id < 100; id++) {
      grow(id, 10)
      expect(read()).toBe(row)
    }
  })
})
