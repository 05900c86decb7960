import { facts, kill, traffic } from '@ringset/test/support/drill-facts.ts'
import { describe, expect, it } from 'vitest'
import type { FaultRecord } from './recovery.ts'
import { buildReport } from './report.ts'

const down: FaultRecord = {
  ...kill,
  atMs: 3_000,
  inForceMs: 3_000,
  undoneMs: 8_000,
  repairedMs: 9_000
}
const frozen: FaultRecord = { ...down, action: 'pause' }
const moves: FaultRecord = { ...down, action: 'moveSlots', nodes: [], sets: [], ledGroups: [] }

/** Whether `delivery` passes if one message is late. s1 has an outage from 3 s to `outToMs`. */
function isExcused(faults: FaultRecord[], set: string, dueMs: number, outToMs = 3_200): boolean {
  const all = traffic(3_000, outToMs, 12_000)
  const late = all.find(message => message.homeSet === 's2' && message.dueMs >= dueMs)
  const samples = all.map(message =>
    message === late ? { ...message, receiverSet: set, liveWaitMs: 25_000 } : message
  )
  const { checks } = buildReport(facts({ faults, samples }))
  return checks.find(({ name }) => name === 'delivery')!.ok === true
}

describe('a message that arrives with the next heartbeat', () => {
  it.each([
    ['just before a fault', [down], 's1', 2_500],
    ['during the failover', [down], 's1', 3_900],
    ['while the node starts again', [down], 's1', 8_500],
    ['while a gateway is frozen', [frozen], 's1', 6_000],
    ['while slots move during a fault', [moves, frozen], 's2', 6_000]
  ])('is excused %s', (_, faults, set, dueMs) => {
    expect(isExcused(faults, set, dueMs)).toBe(true)
  })

  it('is excused while the set of the receiver has no majority', () => {
    expect(isExcused([down], 's1', 6_000, 9_000)).toBe(true)
  })

  it('is excused until the end of an election that outlasts the fault', () => {
    const brief = { ...down, undoneMs: 3_500, repairedMs: 4_000 }
    expect(isExcused([brief], 's1', 9_500, 9_000)).toBe(true)
    expect(isExcused([brief], 's1', 10_500, 9_000)).toBe(false)
  })

  it('is excused until the set has processed its backlog', () => {
    expect(isExcused([down], 's1', 10_500, 10_400)).toBe(true)
    expect(isExcused([down], 's1', 11_500, 10_400)).toBe(false)
  })

  it.each([
    ['after the failover, while the node is down', [down], 's1', 6_000],
    ['in a set without a fault', [frozen], 's2', 6_000],
    ['while slots move', [moves], 's1', 6_000],
    ['after the repair', [frozen], 's1', 10_500]
  ])('fails the drill %s', (_, faults, set, dueMs) => {
    expect(isExcused(faults, set, dueMs)).toBe(false)
  })
})
