import { expect, it } from 'vitest'
import { RoundTrip } from './round-trip.ts'

it('the timeout follows the round trip and its deviation, within its limits', () => {
  const roundTrip = new RoundTrip()
  const timeoutMs = (): number => roundTrip.timeoutMs(300, 3_000)
  expect(timeoutMs()).toBe(300)
  roundTrip.sample(200)
  expect(timeoutMs()).toBe(200 + 4 * 100)
  roundTrip.sample(1_000)
  expect(timeoutMs()).toBe(300 + 4 * 275)
  for (let i = 0; i < 200; i++) roundTrip.sample(400)
  expect(timeoutMs()).toBeCloseTo(800)
  roundTrip.sample(60_000)
  expect(timeoutMs()).toBe(3_000)
})
