import { expect, it } from 'vitest'
import { ConnectionMeter } from './connection-meter.ts'

/** Each step lists the renewal count and connection count of every gateway that has a lease. */
function measured(...steps: Record<string, [renewals: number, connections: number]>[]) {
  const meter = new ConnectionMeter()
  for (const [second, step] of steps.entries()) {
    const reports = Object.entries(step).map(([id, [renewals, connections]]) => {
      return [id, { renewals, partitions: [{ partition: '', connections }] }] as const
    })
    meter.measure(new Map(reports), 1_000 * second)
  }
  return meter.of(0, undefined)
}

it('adds the connections of the gateways', () => {
  const { peak, intervals } = measured(
    { a: [1, 50], b: [1, 30] },
    { a: [2, 50], b: [2, 30] },
    { a: [3, 10], b: [3, 30] }
  )!
  expect([peak, [...intervals]]).toEqual([80, [[0, 40]]])
})

it('counts the clients of a failed gateway once, although its lease is still valid', () => {
  const { peak } = measured(
    { a: [1, 50], b: [1, 50] },
    { a: [2, 50], b: [2, 100] },
    { a: [2, 50], b: [3, 100] },
    { a: [2, 50], b: [4, 100] },
    { b: [5, 100] },
    { b: [6, 100] }
  )!
  expect(peak).toBe(100)
})

it('has no measurement before a gateway has reported twice', () => {
  expect(measured({}, { a: [1, 50] }, { a: [1, 50] })).toBeUndefined()
})
