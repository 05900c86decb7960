import type { Fault } from '@ringset/base'
import { expect, it } from 'vitest'
import { FailureMeter } from './failure-meter.ts'

function meterWithClock() {
  const clock = { nowMs: 0 }
  const meter = new FailureMeter(() => clock.nowMs)
  let users = 0
  const count = (times: number, operation: string, fault?: Fault): void => {
    for (let i = 0; i < times; i++) meter.count(operation, fault, `user ${users++}`)
  }
  const recent = () =>
    Object.fromEntries([...meter.recent()].map(([fault, { failed }]) => [fault, failed]))
  return { clock, meter, count, recent }
}

it('judges each operation separately, and ignores the faults of callers', () => {
  const { count, recent } = meterWithClock()
  count(3, 'APPEND', 'hook')
  count(1_000, 'SYNC')
  count(9, 'HISTORY', 'caller')
  expect(recent()).toEqual({ hook: 3 })
  count(1_000, 'APPEND')
  expect(recent()).toEqual({})
})

it('does not blame the hook for the messages of one user', () => {
  const { meter, count, recent } = meterWithClock()
  for (const operation of ['APPEND', 'POST /files'])
    for (let i = 0; i < 100; i++) meter.count(operation, 'hook', 'mallory')
  expect(recent()).toEqual({})
  count(1, 'APPEND', 'hook')
  expect(recent()).toEqual({})
  count(9, 'APPEND', 'hook')
  expect(recent()).toEqual({ hook: 210 })
})

it('does not mistake a pause between requests for a repair', () => {
  const { clock, count, recent } = meterWithClock()
  for (; clock.nowMs < 600_000; clock.nowMs += 19_000) count(1, 'APPEND', 'hook')
  count(1, 'APPEND', 'caller')
  expect(recent()).toEqual({ hook: 3 })
  count(1, 'APPEND')
  expect(recent()).toEqual({})
})

it('does not blame a repaired dependency when another one fails', () => {
  const { clock, count, recent } = meterWithClock()
  count(4, 'POST /files', 'file-store')
  count(1, 'POST /files')
  clock.nowMs = 20_000
  count(3, 'POST /files', 'hook')
  expect(recent()).toEqual({ hook: 3 })
})

it('counts the requests of the failing operations only', () => {
  const { meter, count } = meterWithClock()
  count(3, 'APPEND', 'hook')
  count(17, 'APPEND')
  count(1, 'EDIT', 'hook')
  count(50, 'SYNC')
  expect(meter.recent().get('hook')).toEqual({ failed: 4, requests: 21 })
})

it.each<[Fault, number]>([
  ['cluster', 15_000],
  ['archive', 60_000]
])('forgets a fault of the %s after %d ms without requests', (fault, afterMs) => {
  const { clock, count, recent } = meterWithClock()
  count(5, 'HISTORY', fault)
  clock.nowMs = afterMs - 1
  expect(recent()).toEqual({ [fault]: 5 })
  clock.nowMs = afterMs
  expect(recent()).toEqual({})
})
