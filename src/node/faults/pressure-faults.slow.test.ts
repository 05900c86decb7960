import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { FaultTime } from '@ringset/test/support/fault-time.ts'
import { describe, expect, it } from 'vitest'
import { PressureFaults } from './pressure-faults.ts'

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void

/**
 * The heap size after garbage collection. Garbage from earlier test files can take several
 * collections.
 */
function heapBytes(): number {
  for (let before = Number.POSITIVE_INFINITY; ;) {
    collectGarbage()
    const { heapUsed } = process.memoryUsage()
    if (before - heapUsed < 65_536) return heapUsed
    before = heapUsed
  }
}

function setUp(heapLimitBytes = 2 ** 32) {
  const time = new FaultTime()
  const blockedMs: number[] = []
  const pressure: PressureFaults = new PressureFaults({
    after: (ms, run) => time.after(ms, run),
    block: ms => void blockedMs.push(Math.round(ms)),
    heapLeftBytes: () => heapLimitBytes - pressure.heldBytes
  })
  return { time, blockedMs, pressure }
}

describe('resource faults of a process', () => {
  it('block the event loop for a share of the time, until they are removed', () => {
    const { time, blockedMs, pressure } = setUp()
    const scarce = { stalledShare: 0.75, heldBytes: 0 }
    pressure.set(scarce)
    time.advance(24)
    // The lease is renewed. The faults are not restarted.
    pressure.set({ ...scarce })
    time.advance(1)
    time.advance(25)
    expect(blockedMs).toEqual([75, 75])
    pressure.set(undefined)
    time.advance(1_000)
    expect([blockedMs.length, time.timers]).toEqual([2, 0])
  })

  it('stop short of the heap limit, at which the node would crash', () => {
    const { time, pressure } = setUp(260 * 2 ** 20)
    pressure.set({ stalledShare: 0, heldBytes: 2 ** 24 })
    time.advance(1_000)
    expect(pressure.heldBytes).toBe(4 * 2 ** 20)
  })

  it('fill the heap in steps, and release all memory', () => {
    const { time, pressure } = setUp()
    const heldBytes = 32 * 2 ** 20
    const before = heapBytes()
    pressure.set({ stalledShare: 0, heldBytes })
    expect(pressure.heldBytes).toBeLessThan(heldBytes / 8)
    for (let step = 0; step < 100; step++) time.advance(10)
    expect(pressure.heldBytes).toBe(heldBytes)
    const grown = heapBytes() - before
    expect(grown).toBeGreaterThan(heldBytes * 0.8)
    expect(grown).toBeLessThan(heldBytes * 1.2)
    pressure.set(undefined)
    expect(time.timers).toBe(0)
    expect(heapBytes() - before).toBeLessThan(heldBytes / 8)
  })
})
