import { describe, expect, it } from 'vitest'
import { LagGuard, lagGuardOptions } from './lag-guard.ts'

const options = lagGuardOptions(250)
const late = options.lateMs + 1

/**
 * Reports event loop stalls at these times, and returns the times at which the guard requests a
 * hand-over.
 */
function asks(guard: LagGuard, turns: readonly (readonly [number, number])[]): number[] {
  return turns.flatMap(([nowMs, lateMs]) => {
    if (!guard.turn(nowMs, lateMs)) return []
    guard.handedOver(nowMs)
    return [nowMs]
  })
}

const every = (stepMs: number, fromMs: number, toMs: number, lateMs = late) =>
  Array.from({ length: Math.ceil((toMs - fromMs) / stepMs) }, (_, i) => {
    return [fromMs + i * stepMs, lateMs] as const
  })
const idle = () => ({ shedMessages: 0, commands: 0 })

describe('a delayed event loop', () => {
  it('causes a hand-over after three late turns within five seconds', () => {
    expect(options.lateMs).toBe(125)
    expect(asks(new LagGuard(options, idle), every(1_000, 0, 3_000))).toEqual([2_000])
    expect(asks(new LagGuard(options, idle), every(2_500, 0, 5_001))).toEqual([5_000])
  })

  it('causes none after one stall, rare late turns, or small delays', () => {
    expect(asks(new LagGuard(options, idle), [[0, 60_000]])).toEqual([])
    expect(asks(new LagGuard(options, idle), every(2_501, 0, 100_000))).toEqual([])
    expect(asks(new LagGuard(options, idle), every(20, 0, 10_000, options.lateMs))).toEqual([])
  })

  it('causes at most one hand-over per minute, and only while it is late', () => {
    const asked = asks(new LagGuard(options, idle), every(100, 0, 200_000))
    expect(asked).toEqual([200, 60_200, 120_200, 180_200])
    const guard = new LagGuard(options, idle)
    asks(guard, every(100, 0, 1_000))
    expect(asks(guard, every(20, 1_000, 100_000, 1))).toEqual([])
    expect(asks(guard, every(100, 100_000, 100_250))).toEqual([100_200])
  })

  it('repeats its request until the leadership was handed over', () => {
    const guard = new LagGuard(options, idle)
    const turns = every(100, 0, 1_000)
    expect(turns.filter(([nowMs, lateMs]) => guard.turn(nowMs, lateMs))).toHaveLength(8)
  })
})

it.each([
  ['sheds messages', (second: number) => ({ shedMessages: Math.min(second, 4), commands: 0 })],
  ['works off a burst', (second: number) => ({ shedMessages: 0, commands: second > 4 ? 9 : 256 })]
])('a process that %s keeps its leadership until five seconds later', (_, loadAt) => {
  let second = 1
  const guard = new LagGuard(options, () => loadAt(second))
  while (second < 20 && !guard.turn(second * 1_000, 200)) second++
  expect(second).toBe(9)
})

it.each([
  ['a healthy peer', 0, 5, true],
  ['a peer that is hardly late', 30, 30, true],
  ['a follower on a machine that is just as busy', 80, 30, false],
  ['a peer that cannot have reported its lag yet', 0, 3, false]
])('a starved leader and %s', (_, peerLagMs, lateSeconds, isRelieved) => {
  const guard = new LagGuard(options, idle)
  expect(guard.isRelievedBy(peerLagMs, { lagMs: 250, lateSeconds })).toBe(isRelieved)
})
