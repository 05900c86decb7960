import { describe, expect, it } from 'vitest'
import { CpuMeter, isSaturated, useText } from './cpu-usage.ts'

const processor = (user: number, idle: number) => ({ times: { user, sys: 0, idle } })

describe('CPU usage', () => {
  it('has the share of busy time, and of time in which processes waited', () => {
    let processors = [processor(500, 100), processor(0, 600)]
    const times = new Map<number | 'self', string>([
      ['self', '1000 500 3'],
      [7, '100 0 1']
    ])
    const meter = new CpuMeter({
      nodes: () => [7, 8],
      processors: () => processors,
      read: pid => times.get(pid)
    })
    processors = [processor(600, 100), processor(70, 630)]
    times.set('self', '1400 600 9')
    times.set(7, '300 100 2')
    meter.look()
    // The node's process exits, and a new process starts.
    times.delete(7)
    times.set(8, '100 100 2')
    const use = meter.use()!
    expect(use.count).toBe(2)
    expect(use.busyShare).toBeCloseTo(0.85)
    expect(use.waitShare).toBeCloseTo(0.3)
    const text = '2 cores, 85 % busy, runnable processes waited 30 % of the time'
    expect(useText(use)).toBe(text)
  })

  it('is known for a period, from the looks that enclose it', () => {
    let [nowMs, busyMs] = [0, 0]
    const processors = () => [processor(busyMs, nowMs - busyMs)]
    const meter = new CpuMeter({ nodes: () => [], processors, nowMs: () => nowMs })
    for (const addedMs of [0, 100, 50, 0]) {
      nowMs += 100
      busyMs += addedMs
      meter.look()
    }
    expect(meter.during(110, 290)?.busyShare).toBe(0.75)
    expect(meter.during(300, 450)).toBeNull()
  })

  it('is unknown if the system does not report it', () => {
    const use = (processors: ReturnType<typeof processor>[]) => {
      const looks = [[processor(0, 0)], processors]
      const options = { nodes: () => [], read: () => undefined }
      return new CpuMeter({ ...options, processors: () => looks.shift()! }).use()
    }
    expect(use([processor(0, 0)])).toBeNull()
    expect(use([processor(1, 1)])).toEqual({ count: 1, busyShare: 0.5, waitShare: null })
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
