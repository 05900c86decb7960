import { describe, expect, it } from 'vitest'
import { entryKinds } from '../../types.ts'
import { RaftGroupKeys } from '../keys.ts'
import { RaftGroupLog } from './raft-group-log.ts'

const count = 2_000
const dataBytes = 100

describe('the newest entries of a log', () => {
  it('use little more memory than their bytes, whatever buffer they came in', () => {
    const start = { index: 0, term: 0, chain: 0 }
    const log = new RaftGroupLog(start, 1 << 20, () => expect.unreachable())
    for (let index = 1; index <= count; index++) {
      // Mimic data from a packet, which is a slice of a larger, otherwise unused buffer.
      const data = Buffer.alloc(8_192)
        .subarray(0, dataBytes)
        .fill(index % 256)
      log.append([{ index, term: 1, kind: entryKinds.normal, data }])
    }
    const entries = log.entries(1, count + 1, Number.POSITIVE_INFINITY)
    expect(entries.map(({ data }) => data[dataBytes - 1])).toEqual(
      entries.map((_, i) => (i + 1) % 256)
    )
    const memories = new Set(entries.map(({ data }) => data.buffer))
    const heldBytes = [...memories].reduce((sum, { byteLength }) => sum + byteLength, 0)
    expect(heldBytes).toBeLessThan(count * dataBytes * 1.5)
  })
})

describe('damaged records', () => {
  it('are all deleted, however many there are', () => {
    const log = new RaftGroupLog({ index: 0, term: 0, chain: 0 }, 1 << 20, () =>
      expect.unreachable()
    )
    const firsts = Array.from({ length: 500_000 }, (_, at) => at + 1)
    log.discard(firsts)
    let deletes = 0
    log.stage({ put: () => {}, delete: () => void deletes++ }, new RaftGroupKeys('g'))
    expect(deletes).toBe(firsts.length)
  })
})
