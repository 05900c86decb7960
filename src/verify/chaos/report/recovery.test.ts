import { facts, kill, traffic } from '@ringset/test/support/drill-facts.ts'
import { describe, expect, it } from 'vitest'
import { percentiles, recoveries, untouched } from './recovery.ts'

describe('percentiles', () => {
  it('use the nearest rank', () => {
    expect(percentiles([])).toEqual({ count: 0, p50Ms: 0, p99Ms: 0, maxMs: 0 })
    const hundred = Array.from({ length: 100 }, (_, i) => 100 - i)
    expect(percentiles(hundred)).toEqual({ count: 100, p50Ms: 50, p99Ms: 99, maxMs: 100 })
  })
})

describe('recovery', () => {
  it('counts from the fault to the first message that was due after it', () => {
    const { samples, endMs } = facts()
    const [one, ...rest] = recoveries([kill], samples, facts(), endMs)
    expect(rest).toEqual([])
    expect(one).toMatchObject({ fault: 0, set: 's1', electedMs: 150, firstAckMs: 205 })
    expect(one).toMatchObject({ detectedMs: 110, convergedMs: 180 })
    expect(one!.firstDeliveryMs).toBe(208)
    expect(one!.fullRateMs).toBe(705)
  })

  it('is unknown if the run ends first, and continues during later faults', () => {
    const { samples } = facts()
    const again = { ...kill, atMs: 6_100 }
    const [early] = recoveries([kill, again], samples, facts(), 6_120)
    expect(early).toMatchObject({ electedMs: null, firstAckMs: null, fullRateMs: null })
    const [first, second] = recoveries([kill, again], samples, facts(), 12_000)
    expect(first).toMatchObject({ electedMs: 150, firstAckMs: 205 })
    expect(second).toMatchObject({ electedMs: 50, firstAckMs: 105 })
  })

  it('measures the detection, and when all remaining replicas follow a new leader', () => {
    const { samples, followings, leaderChanges } = facts()
    const led = (nodes: readonly string[], some = followings) => {
      const [one] = recoveries(
        [{ ...kill, nodes }],
        samples,
        { leaderChanges, followings: some },
        12_000
      )
      return [one!.detectedMs, one!.convergedMs]
    }
    expect(led(['s1-a'])).toEqual([110, 180])
    // A node that was hit may return later.
    expect(led([])).toEqual([110, 1_500])
    expect(led(['s1-a', 's1-c'])).toEqual([150, 150])
    // A new process has no leader yet, which does not count as detecting the failure.
    const young = { ...followings[0]!, node: 's1-c', atMs: 6_010, led: false }
    expect(led(['s1-a'], [young, ...followings])).toEqual([110, 180])
    const stays = followings.filter(({ node, term }) => node !== 's1-c' || term === 1)
    expect(led(['s1-a'], stays)).toEqual([110, null])
  })

  it('includes the arbiter group if its leader was hit, without message times', () => {
    const { samples, leaderChanges } = facts()
    const changes = leaderChanges.map(change => ({ ...change, group: 'arbiter' }))
    const hit = { ...kill, sets: [], ledGroups: ['arbiter'] }
    const found = recoveries([hit], samples, { leaderChanges: changes, followings: [] }, 12_000)
    expect(found).toMatchObject([{ set: 'arbiter', electedMs: 150, firstAckMs: null }])
    expect(recoveries([{ ...hit, ledGroups: [] }], samples, facts(), 12_000)).toEqual([])
  })

  it('does not use the leader change of the next fault', () => {
    const { samples } = facts()
    const over = { ...kill, undoneMs: 6_050 }
    const later = { ...kill, atMs: 6_100 }
    const elected = (...faults: (typeof kill)[]) =>
      recoveries(faults, samples, facts(), 12_000).map(({ electedMs }) => electedMs)
    expect(elected(over, later)).toEqual([null, 50])
    expect(elected(over, { ...later, ledGroups: [] })).toEqual([150, null])
  })

  it('is fast for a million messages and a hundred faults', () => {
    const samples = traffic(6_000, 6_200, 5_000_000)
    const faults = Array.from({ length: 100 }, (_, i) => ({ ...kill, atMs: 6_000 + i * 40_000 }))
    const leadership = { leaderChanges: [], followings: [] }
    const found = recoveries(faults, [...samples, ...samples], leadership, 5_000_000)
    expect(found).toHaveLength(100)
    expect(found[0]).toMatchObject({ firstAckMs: 205, fullRateMs: 705 })
    expect(found[99]).toMatchObject({ firstAckMs: 25, fullRateMs: 525 })
  })

  it('compares sets without faults with their earlier times', () => {
    const { samples } = facts()
    expect(untouched([kill], samples)).toMatchObject({ before: { p99Ms: 5 }, during: { p99Ms: 5 } })
    expect(untouched([{ ...kill, sets: ['s1', 's2'] }], samples)).toBeNull()
  })

  it('separates the time of a fault from the time after it', () => {
    const { samples } = facts()
    const fault = { ...kill, undoneMs: 8_000 }
    const undoneMs = 8_000
    const slower = samples.map(sample => {
      return sample.dueMs < undoneMs ? sample : { ...sample, ackedMs: sample.dueMs + 70 }
    })
    const p99s = { before: { p99Ms: 5 }, during: { p99Ms: 5 }, after: { p99Ms: 70 } }
    expect(untouched([fault], slower)).toMatchObject(p99s)
    const never = untouched([{ ...kill, undoneMs: 0 }], slower)
    expect(never).toMatchObject({ during: { p99Ms: 70 }, after: { count: 0 } })
  })

  it.each(['senderSet', 'homeSet', 'receiverSet'] as const)(
    'ignores a message if its %s was affected',
    which => {
      const { samples } = facts()
      const slow = samples
        .filter(({ homeSet }) => homeSet === 's2')
        .map(sample => ({ ...sample, [which]: 's1', ackedMs: sample.dueMs + 9_000 }))
      const found = untouched([kill], [...samples, ...slow])
      expect(found).toMatchObject({ before: { p99Ms: 5 }, during: { p99Ms: 5 } })
    }
  )

  it('measures the rate by messages that were due, not by the backlog', () => {
    // For two seconds after the outage, a tenth of the due messages is acknowledged in time.
    const samples = traffic(6_000, 6_200, 12_000).map(message => {
      const late = message.homeSet === 's1' && message.dueMs >= 6_200 && message.dueMs < 8_200
      return late && message.number % 20 !== 1
        ? { ...message, ackedMs: message.dueMs + 300 }
        : message
    })
    const [one] = recoveries([kill], samples, facts(), 12_000)
    expect(one!.firstAckMs).toBe(205)
    expect(one!.fullRateMs).toBeGreaterThan(2_500)
  })

  it('does not reach the rate while users wait, even if the machine was slow before', () => {
    const samples = traffic(6_000, 6_200, 12_000).map((message, i) => {
      if (message.dueMs < 5_500)
        return i % 3 === 0 ? { ...message, ackedMs: message.dueMs + 400 } : message
      const waits = message.dueMs > 6_200 && message.dueMs < 10_000 && i % 5 === 0
      return waits ? { ...message, ackedMs: 10_500 } : message
    })
    const pause = { ...kill, undoneMs: 10_000, repairedMs: 10_000 }
    expect(recoveries([pause], samples, facts(), 12_000)[0]!.fullRateMs).toBeGreaterThan(4_000)
  })

  it('is unknown for a fault that was never in force', () => {
    const [one] = recoveries([{ ...kill, inForceMs: 0 }], facts().samples, facts(), 12_000)
    expect(one).toMatchObject({ electedMs: null, firstAckMs: null, fullRateMs: null })
  })

  it.each([
    ['to the same set', 's1'],
    ['to another set', 's2']
  ])('does not reach the rate while users of a frozen gateway wait: messages %s', (_, homeSet) => {
    // These users send during one second out of every two.
    const samples = traffic(6_000, 6_200, 12_000).map(message => {
      const { senderSet, dueMs } = message
      const waits = senderSet === 's1' && dueMs > 6_200 && dueMs < 10_000 && dueMs % 2_000 > 1_000
      return waits ? { ...message, homeSet, ackedMs: 10_300 } : message
    })
    const pause = { ...kill, undoneMs: 10_000, repairedMs: 10_000 }
    expect(recoveries([pause], samples, facts(), 12_000)[0]!.fullRateMs).toBeGreaterThan(4_000)
    // Anything after the repair or the next fault is not attributed to this fault.
    expect(recoveries([kill], samples, facts(), 12_000)[0]!.fullRateMs).toBe(705)
    const next = { ...kill, atMs: 7_000 }
    expect(recoveries([pause, next], samples, facts(), 12_000)[0]!.fullRateMs).toBe(705)
  })
})
