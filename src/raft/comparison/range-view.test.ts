import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { HeldRows } from '../replica/held-rows.ts'
import { MemoryDisk } from '../storage/memory/memory-store.ts'
import { compareKeys, type RangeView, viewRanges } from './range-view.ts'

const key = fc.string({
  unit: fc.constantFrom('a', 'b', '\0', '\uff5e', '😀'),
  minLength: 1,
  maxLength: 3
})
const change = fc.tuple(key, fc.option(fc.string({ maxLength: 8 }), { nil: undefined }))
const byBytes = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b))

it('orders keys as their UTF-8 bytes', async () => {
  await fc.assert(fc.property(key, key, (a, b) => Math.sign(compareKeys(a, b)) === byBytes(a, b)))
})

it('shows the rows as of its call, whether they are stored, being written or held', async () => {
  const changes = fc.array(change, { maxLength: 30 })
  const phases = fc.tuple(changes, changes, changes, changes)
  const rangeLists = fc.uniqueArray(key, { minLength: 1, maxLength: 6 }).map(keys => {
    const bounds = keys.sort(byBytes)
    return bounds.flatMap((after, at) =>
      at % 2 === 0 ? { after, through: bounds[at + 1] ?? '\u{10ffff}' } : []
    )
  })
  await fc.assert(
    fc.property(phases, rangeLists, fc.nat(200), (phase, ranges, maxBytes) => {
      const [stored, writing, held, later] = phase
      const disk = new MemoryDisk()
      const store = disk.group('g')
      const rows = new HeldRows(store, 0, 0, () => {})
      const model = new Map<string, Buffer>()
      const apply = (list: typeof stored) => {
        for (const [key, text] of list) {
          for (const target of [rows, model]) target.delete(key)
          if (text === undefined) continue
          rows.put(key, Buffer.from(text))
          model.set(key, Buffer.from(text))
        }
      }
      const write = () => rows.write(0, 0, { voters: [1], outgoing: [], learners: [] })
      apply(stored)
      write()
      disk.completeAll()
      apply(writing)
      write()
      apply(held)
      const expected = [...model].sort(([a], [b]) => byBytes(a, b))
      let view: RangeView | undefined
      viewRanges({ store, rows }, ranges, maxBytes, found => (view = found))
      apply(later)
      disk.completeAll()

      const end = view!.cut ?? '\u{10ffff}'
      const isWithin = (key: string) =>
        ranges.some(({ after, through }) => byBytes(key, after) > 0 && byBytes(key, through) <= 0)
      expect(view!.rows).toEqual(
        expected
          .filter(([key]) => isWithin(key) && byBytes(key, end) <= 0)
          .map(([key, value]) => ({ key, value }))
      )
      if (view!.cut !== undefined) expect(byBytes(view!.cut, ranges[0]!.after)).toBe(1)
    }),
    { numRuns: 500 }
  )
})
