import fc from 'fast-check'
import { expect, it, vi } from 'vitest'
import { MemoryDisk } from '../../storage/memory/memory-store.ts'
import { HeldRows } from './held-rows.ts'

function heldRows() {
  const disk = new MemoryDisk()
  const store = disk.group('g')
  const rows = new HeldRows(store, 0, 0, () => {})
  const write = (): void => {
    rows.whenStored(() => {})
    rows.write(0, 0, undefined)
  }
  return { disk, store, rows, write }
}

it('a row that was read ahead needs no further read, also if it does not exist', () => {
  const { disk, store, rows, write } = heldRows()
  rows.put('a', Buffer.from('1'))
  write()
  disk.complete()
  rows.readAhead(['a', 'b'])
  disk.complete()
  const read = vi.spyOn(store, 'getState')
  expect([rows.get('a')?.toString(), rows.get('b')]).toEqual(['1', undefined])
  expect(read).not.toHaveBeenCalled()
})

it('reading ahead never returns an outdated row', () => {
  const step = fc.constantFrom('put', 'delete', 'ahead', 'write', 'complete', 'complete', 'get')
  fc.assert(
    fc.property(fc.array(step, { minLength: 60 }), steps => {
      const { disk, rows, write } = heldRows()
      let value: Buffer | undefined
      for (const [i, one] of steps.entries()) {
        if (one === 'put' || one === 'delete') value = one === 'put' ? Buffer.of(i) : undefined
        if (one === 'put') rows.put('a', value!)
        else if (one === 'delete') rows.delete('a')
        else if (one === 'ahead') rows.readAhead(['a'])
        else if (one === 'write') write()
        else if (one === 'complete') disk.complete()
        else expect(rows.get('a')).toEqual(value)
      }
    })
  )
})
