import { describe, expect, it } from 'vitest'
import { UserBudgets } from './user-budgets.ts'

/** 1,000 bytes per second, at most 2,000 at once. */
class Bench {
  nowMs = 0
  wanted = true
  readonly started: string[] = []
  readonly budgets: UserBudgets<string>

  constructor(bytesPerSecond = 1_000, atOnce = 100) {
    const start = (work: string): boolean => {
      if (this.wanted) this.started.push(work)
      return this.wanted
    }
    this.budgets = new UserBudgets({ bytesPerSecond, atOnce, start })
  }

  /** Like a gateway: refused work is not run. */
  offer(uid: string, work: string, costBytes: number): number {
    const retryAfterMs = this.budgets.retryAfterMs(uid, costBytes, this.nowMs)
    if (retryAfterMs === 0) this.budgets.run(uid, work, costBytes, this.nowMs)
    return retryAfterMs
  }

  pass(ms: number): void {
    for (const end = this.nowMs + ms; this.nowMs < end; ) {
      this.nowMs += 20
      this.budgets.tick(this.nowMs)
    }
  }
}

describe('budgets of users', () => {
  it('delay work in order, then refuse it with a time at which it is accepted', () => {
    const bench = new Bench()
    const waits = Array.from({ length: 8 }, (_, i) => bench.offer('ann', `${i}`, 1_000))
    expect(bench.started).toEqual(['0', '1'])
    expect(waits).toEqual([0, 0, 0, 0, 0, 1_000, 2_000, 3_000])
    expect(bench.offer('bob', 'other', 1_000)).toBe(0)
    expect(bench.started.at(-1)).toBe('other')
    bench.pass(1_000)
    expect(bench.offer('ann', '5', 1_000)).toBe(0)
    bench.pass(1_000)
    expect(bench.offer('ann', '6', 1_000)).toBe(0)
    bench.pass(6_000)
    expect(bench.started.filter(work => work !== 'other')).toEqual([...'0123456'])
  })

  it('have a limit for work in progress, and correct its cost afterwards', () => {
    const bench = new Bench(1_000, 2)
    for (const work of ['a', 'b', 'c', 'd']) bench.offer('ann', work, 10)
    expect(bench.started).toEqual(['a', 'b'])
    bench.budgets.finished('ann', 10, 5_000, bench.nowMs)
    expect(bench.started).toEqual(['a', 'b'])
    bench.pass(2_900)
    expect(bench.started).toEqual(['a', 'b'])
    bench.pass(200)
    expect(bench.started).toEqual(['a', 'b', 'c'])
    expect(bench.budgets.expectedBytes('ann')).toBeGreaterThan(1_000)
    expect(bench.budgets.withdraw('ann')).toEqual(['d'])
  })

  it('start expensive work in slices', () => {
    const bench = new Bench(10_000_000)
    for (const work of ['a', 'b', 'c', 'd', 'e']) bench.offer('ann', work, 200_000)
    expect(bench.started).toEqual(['a', 'b'])
    bench.offer('bob', 'other', 200_000)
    expect(bench.started).toEqual(['a', 'b', 'other'])
    bench.pass(20)
    expect(bench.started).toEqual(['a', 'b', 'other', 'c', 'd'])
    bench.pass(20)
    expect(bench.started.at(-1)).toBe('e')
  })

  it('do not charge for cancelled work', () => {
    const bench = new Bench()
    for (let i = 0; i < 3; i++) bench.offer('ann', 'x', 1_000)
    bench.wanted = false
    bench.pass(1_000)
    bench.wanted = true
    bench.offer('ann', 'y', 1_000)
    expect(bench.started).toEqual(['x', 'x', 'y'])
  })

  it('of 0 set no limit', () => {
    const bench = new Bench(0)
    for (let i = 0; i < 100; i++) expect(bench.offer('ann', 'x', 1_000_000)).toBe(0)
    expect(bench.started).toHaveLength(100)
  })
})
