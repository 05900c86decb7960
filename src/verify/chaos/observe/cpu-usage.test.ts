import { describe, expect, it } from 'vitest'
import { CpuMeter, causeOf, isSaturated, useText } from './cpu-usage.ts'

const machine = (busyMs: number, idleMs: number, count = 1) => ({ count, busyMs, idleMs })

describe('CPU usage', () => {
  it('has the share of busy time, and of time in which processes waited', () => {
    let processors = machine(500, 700, 2)
    const times = new Map<number | 'self', { ranNs: number; waitedNs: number }>([
      ['self', { ranNs: 1000, waitedNs: 500 }],
      [7, { ranNs: 100, waitedNs: 0 }]
    ])
    const meter = new CpuMeter({
      nodes: () => [7, 8],
      processors: () => processors,
      read: pid => times.get(pid)
    })
    processors = machine(670, 730, 2)
    times.set('self', { ranNs: 1400, waitedNs: 600 })
    times.set(7, { ranNs: 300, waitedNs: 100 })
    meter.look()
    // The node's process exits, and a new process starts.
    times.delete(7)
    times.set(8, { ranNs: 100, waitedNs: 100 })
    const use = meter.use()!
    expect(use.count).toBe(2)
    expect(use.busyShare).toBeCloseTo(0.85)
    expect(use.waitShare).toBeCloseTo(0.3)
    const text = '2 cores, 85 % busy, runnable processes waited 30 % of the time'
    expect(useText(use)).toBe(text)
  })

  it('is known for a period, from the looks that enclose it', () => {
    let [nowMs, busyMs] = [0, 0]
    const processors = () => machine(busyMs, nowMs - busyMs)
    const meter = new CpuMeter({ nodes: () => [], processors, nowMs: () => nowMs })
    for (const addedMs of [0, 100, 50, 0]) {
      nowMs += 100
      busyMs += addedMs
      meter.look()
    }
    expect(meter.during(110, 290)?.busyShare).toBe(0.75)
    expect(meter.during(300, 450)).toBeNull()
  })

  /** A meter that has looked every second, with these shares of busy time. */
  function meterAfter(busyShares: readonly number[]): CpuMeter {
    let [nowMs, busyMs] = [0, 0]
    const processors = () => machine(busyMs, nowMs - busyMs)
    const read = () => undefined
    const meter = new CpuMeter({ nodes: () => [], processors, read, nowMs: () => nowMs })
    for (const share of busyShares) {
      nowMs += 1_000
      busyMs += 1_000 * share
      meter.look()
    }
    return meter
  }

  it('shows a saturation of five seconds that the average hides, and waits after the load', () => {
    const burst = (seconds: number) => [0, 0, ...Array(seconds).fill(1), ...Array(20).fill(0)]
    expect(meterAfter(burst(4)).ofDrill(0, 20_000, 0).wasStarved).toBe(false)
    const usage = meterAfter(burst(5)).ofDrill(0, 20_000, 0)
    expect(usage).toMatchObject({ wasStarved: true, wasStarvedAtEnd: false })
    expect(usage.processors?.busyShare).toBe(0.25)
    expect(usage.cpuUsageDuring!(19_000, 25_000)).toMatchObject({ busyShare: 0, stalledMs: 800 })
    expect(meterAfter(burst(5)).ofDrill(0, 1_000, 0).wasStarvedAtEnd).toBe(true)
    expect(meterAfter(burst(5)).ofDrill(0, 1_000, 2_000).wasStarvedAtEnd).toBe(false)
  })

  it.each([
    ['build', 0.3, 0.4, 510, 0],
    ['build', 1, 0.1, 510, 0],
    ['machine', 0.3, 0.1, 900, 450],
    ['machine', 0.75, 0.4, 8_000, 0],
    ['build', 0.75, 0.4, 9_000, 0],
    ['machine', 1, 0.75, 19_000, 0],
    ['build', 1, 0.75, 21_000, 0],
    ['machine', 0.1, 0.9, 21_000, 0],
    ['machine', 0.8, null, 21_000, 0]
  ])(
    'blames the %s at busy %d, waiting %s, for %i ms',
    (cause, busyShare, waitShare, ms, stalledMs) => {
      expect(causeOf({ count: 2, busyShare, waitShare, stalledMs }, ms, 500)).toBe(cause)
    }
  )

  it('is unknown if the system does not report it', () => {
    const use = (processors: ReturnType<typeof processor>[]) => {
      const looks = [machine(0, 0), processors]
      const options = { nodes: () => [], read: () => undefined }
      return new CpuMeter({ ...options, processors: () => looks.shift()! }).use()
    }
    expect(use(machine(0, 0))).toBeNull()
    expect(use(machine(1, 1))).toEqual({ count: 1, busyShare: 0.5, waitShare: null })
  })

  it('counts as saturated if processes wait, not if CPUs are busy in the background', () => {
    const saturated = (busyShare: number, waitShare: number | null) =>
      isSaturated({ count: 2, busyShare, waitShare })
    expect(saturated(1, 0.2)).toBe(false)
    expect(saturated(1, 0.6)).toBe(true)
    // A drill alone on two cores.
    expect(saturated(0.88, 0.6)).toBe(false)
    // A container with a small quota on a large machine.
    expect(saturated(0.1, 0.9)).toBe(true)
    expect(saturated(1, null)).toBe(true)
    expect(saturated(0.8, null)).toBe(false)
    expect(isSaturated(null)).toBe(false)
  })
})
