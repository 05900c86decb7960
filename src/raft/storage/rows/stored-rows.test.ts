import { describe, expect, it, vi } from 'vitest'
import type { PointReads } from '../reads/point-reads.ts'
import type { WriteBatch } from '../write-batch.ts'
import { StoredRows } from './stored-rows.ts'

/** A batch whose every row takes `rowMs`. */
class SlowBatch {
  readonly rowMs: number
  readonly keys: string[] = []
  readonly rowHashes: number[] = []

  constructor(rowMs: number) {
    this.rowMs = rowMs
  }

  get ageMs(): number {
    return this.keys.length * this.rowMs
  }

  put(key: Buffer): void {
    this.keys.push(key.toString('utf8', 1))
  }
}

type Row = [key: string, value: Buffer]

const rowsOf = (count: number): Row[] =>
  Array.from({ length: count }, (_, i) => [`${i}`, Buffer.from('v')])

function stageSome(queue: Row[], rowMs: number): string[] {
  const batch = new SlowBatch(rowMs)
  const rows = new StoredRows({} as PointReads, Buffer.from('p'))
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => batch.ageMs)
  rows.stageSome(batch as unknown as WriteBatch, queue, 2)
  clock.mockRestore()
  return batch.keys
}

describe('rows that need not be written in one batch', () => {
  it('are staged for the given time, the oldest first', () => {
    const queue = rowsOf(1_000)
    const first = stageSome(queue, 0.01)
    expect(first.length).toBeGreaterThanOrEqual(200)
    expect(first.length).toBeLessThan(300)
    expect(first).toEqual(Array.from(first, (_, i) => `${i}`))
    expect(queue).toHaveLength(1_000 - first.length)
    expect(stageSome(queue, 0.01)[0]).toBe(`${first.length}`)
  })

  it('are staged a few at a time even when it is slow, and completely in the end', () => {
    const queue = rowsOf(100)
    const counts: number[] = []
    while (queue.length > 0) counts.push(stageSome(queue, 100).length)
    expect(counts.length).toBeGreaterThan(2)
    expect(counts.reduce((sum, count) => sum + count)).toBe(100)
  })
})
