import { tmpdir } from 'node:os'
import { noMetrics, silentLog } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { DiskGuard } from './disk-guard.ts'

class Fixture {
  freeBytes: number | Error = 1_000
  nowMs = 0
  leads = true
  readonly handOvers: number[] = []
  readonly guard = new DiskGuard({
    directory: 'anywhere',
    reserveBytes: 100,
    log: silentLog,
    metrics: noMetrics,
    nowMs: () => this.nowMs,
    handOver: () => {
      if (!this.leads) return []
      this.handOvers.push(this.nowMs)
      return ['router/s1']
    },
    space: async () => {
      if (this.freeBytes instanceof Error) throw this.freeBytes
      return { freeBytes: this.freeBytes, sizeBytes: 10_000 }
    }
  })

  async look(freeBytes: number | Error): Promise<boolean> {
    this.freeBytes = freeBytes
    await this.guard.check()
    return this.guard.low
  }
}

describe('a disk that fills up', () => {
  it('counts as nearly full below the reserve, and as free 10 % above it', async () => {
    const fixture = new Fixture()
    expect(await fixture.look(100)).toBe(false)
    expect(await fixture.look(99)).toBe(true)
    expect(await fixture.look(105)).toBe(true)
    expect(await fixture.look(110)).toBe(false)
    expect(await fixture.look(105)).toBe(false)
  })

  it('reports the space beyond the reserve', async () => {
    const fixture = new Fixture()
    expect(fixture.guard.spareBytes).toBe(Number.POSITIVE_INFINITY)
    await fixture.look(170)
    expect(fixture.guard.spareBytes).toBe(70)
    await fixture.look(99)
    expect(fixture.guard.spareBytes).toBe(0)
  })

  it('moves leaderships away, immediately and then at most every ten seconds', async () => {
    const fixture = new Fixture()
    await fixture.look(500)
    expect(fixture.handOvers).toEqual([])
    for (; fixture.nowMs < 25_000; fixture.nowMs += 1_000) await fixture.look(10)
    expect(fixture.handOvers).toEqual([0, 10_000, 20_000])
  })

  it('also moves a later leadership away', async () => {
    const fixture = new Fixture()
    fixture.leads = false
    await fixture.look(10)
    fixture.nowMs = 5_000
    fixture.leads = true
    await fixture.look(10)
    expect(fixture.handOvers).toEqual([5_000])
  })

  it('keeps its state while its free space is unknown', async () => {
    const fixture = new Fixture()
    await fixture.look(10)
    expect(await fixture.look(new Error('not mounted'))).toBe(true)
    expect(await fixture.look(500)).toBe(false)
  })

  it('is measured on a real disk', async () => {
    const gauges: number[] = []
    const guard = new DiskGuard({
      directory: tmpdir(),
      reserveBytes: Number.MAX_SAFE_INTEGER,
      log: silentLog,
      metrics: { ...noMetrics, gauge: (_name, value) => gauges.push(value) },
      nowMs: () => 0,
      handOver: () => []
    })
    await guard.check()
    expect(guard.low).toBe(true)
    expect(gauges[0]).toBeGreaterThan(0)
  })
})
