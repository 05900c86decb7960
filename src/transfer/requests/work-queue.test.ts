import { noMetrics } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { WorkQueue } from './work-queue.ts'

/** A queue limited to 1,000 bytes per second, with a burst of 2,000. */
class Harness {
  nowMs = 0
  wanted = true
  readonly started: string[] = []
  readonly budgets: WorkQueue<string>

  constructor(bytesPerSecond = 1_000, atOnce = 100) {
    const start = (work: string): boolean => {
      if (this.wanted) this.started.push(work)
      return this.wanted
    }
    this.budgets = new WorkQueue(
      'work',
      { nowMs: () => this.nowMs, metrics: noMetrics },
      { limits: { readBytesPerSecond: bytesPerSecond } },
      atOnce,
      start
    )
  }

  /** Like a gateway: refused work is not run. */
  offer(uid: string, work: string, costBytes: number): number {
    const retryAfterMs = this.budgets.admit(uid, costBytes)
    if (retryAfterMs === 0) this.budgets.run(uid, work, costBytes)
    return retryAfterMs
  }

  pass(ms: number): void {
    for (const end = this.nowMs + ms; this.nowMs < end;) {
      this.nowMs += 20
      this.budgets.tick()
    }
  }
}

describe('budgets of users', () => {
  it('delay work in order, then refuse it with a time at which it is accepted', () => {
    const harness = new Harness()
    const waits = Array.from({ length: 8 }, (_, i) => harness.offer('ann', `${i}`, 1_000))
    expect(harness.started).toEqual(['0', '1'])
    expect(waits).toEqual([0, 0, 0, 0, 0, 1_000, 2_000, 3_000])
    expect(harness.offer('bob', 'other', 1_000)).toBe(0)
    expect(harness.started.at(-1)).toBe('other')
    harness.pass(1_000)
    expect(harness.offer('ann', '5', 1_000)).toBe(0)
    harness.pass(1_000)
    expect(harness.offer('ann', '6', 1_000)).toBe(0)
    harness.pass(6_000)
    expect(harness.started.filter(work => work !== 'other')).toEqual([...'0123456'])
  })

  it('have a limit for work in progress, and correct its cost afterwards', () => {
    const harness = new Harness(1_000, 2)
    for (const work of ['a', 'b', 'c', 'd']) harness.offer('ann', work, 10)
    expect(harness.started).toEqual(['a', 'b'])
    harness.budgets.finished('ann', 10, 5_000)
    expect(harness.started).toEqual(['a', 'b'])
    harness.pass(2_900)
    expect(harness.started).toEqual(['a', 'b'])
    harness.pass(200)
    expect(harness.started).toEqual(['a', 'b', 'c'])
    expect(harness.budgets.expectedBytes('ann')).toBeGreaterThan(1_000)
    expect(harness.budgets.withdraw('ann')).toEqual(['d'])
  })

  it('start expensive work in slices', () => {
    const harness = new Harness(10_000_000)
    for (const work of ['a', 'b', 'c', 'd', 'e']) harness.offer('ann', work, 200_000)
    expect(harness.started).toEqual(['a', 'b'])
    harness.offer('bob', 'other', 200_000)
    expect(harness.started).toEqual(['a', 'b', 'other'])
    harness.pass(20)
    expect(harness.started).toEqual(['a', 'b', 'other', 'c', 'd'])
    harness.pass(20)
    expect(harness.started.at(-1)).toBe('e')
  })

  it('do not charge for cancelled work', () => {
    const harness = new Harness()
    for (let i = 0; i < 3; i++) harness.offer('ann', 'x', 1_000)
    harness.wanted = false
    harness.pass(1_000)
    harness.wanted = true
    harness.offer('ann', 'y', 1_000)
    expect(harness.started).toEqual(['x', 'x', 'y'])
  })

  it('of 0 set no limit', () => {
    const harness = new Harness(0)
    for (let i = 0; i < 100; i++) expect(harness.offer('ann', 'x', 1_000_000)).toBe(0)
    expect(harness.started).toHaveLength(100)
  })
})
