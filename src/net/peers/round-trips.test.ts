import { expect, it } from 'vitest'
import { RoundTrips } from './round-trips.ts'

/** Simulates one round trip per second, and returns the estimate after each. */
function estimates(roundTripsMs: readonly (number | undefined)[]) {
  const trips = new RoundTrips()
  let probes = 0
  const seen = roundTripsMs.map((ms, second) => {
    const probe = trips.nextProbe(second * 1_000)
    if (probe !== undefined) probes++
    if (probe !== undefined && ms !== undefined) trips.answered(probe, second * 1_000 + ms)
    trips.answered(0, second * 1_000 + 1)
    return trips.estimateMs
  })
  return { seen, probes }
}
const times = <T>(count: number, value: T): T[] => Array(count).fill(value)

it('a far process is known after five seconds, and a nearer path at once', () => {
  expect(estimates([...times(6, 150), 30]).seen).toEqual([0, 0, 0, 0, 150, 150, 30])
})

it('a few slow answers change nothing, but lasting ones do', () => {
  const { seen } = estimates([...times(5, 1), ...times(30, 200)])
  expect([seen[25], seen.at(-1)]).toEqual([1, 200])
})

it('a near process, and one that does not answer, get few probes', () => {
  expect(estimates(times(65, 1)).probes).toBe(9)
  expect(estimates(times(65, undefined))).toMatchObject({ probes: 5, seen: times(65, 0) })
})
