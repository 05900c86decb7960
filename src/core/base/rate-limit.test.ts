import fc from 'fast-check'
import { expect, it } from 'vitest'
import { networkOf, RateLimit } from './rate-limit.ts'

it('no minute has more than twice the permitted events, and a patient client is never refused', () => {
  const steps = fc.array(fc.nat(30_000), { minLength: 1, maxLength: 200 })
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 50 }), steps, (perMinute, pauses) => {
      let nowMs = 0
      const limit = new RateLimit(perMinute, () => nowMs)
      const taken: number[] = []
      for (const pauseMs of pauses) {
        nowMs += pauseMs
        try {
          limit.take('a')
          taken.push(nowMs)
        } catch (error) {
          const { retryAfterMs } = (error as { facts: { retryAfterMs: number } }).facts
          nowMs += retryAfterMs
          limit.take('a')
          taken.push(nowMs)
        }
      }
      for (const [i, startMs] of taken.entries()) {
        const inMinute = taken.slice(i).filter(atMs => atMs < startMs + 60_000).length
        expect(inMinute).toBeLessThanOrEqual(2 * perMinute)
      }
    })
  )
})

it('an IPv6 network of 64 bits counts as one client', () => {
  expect(networkOf('10.1.2.3')).toBe('10.1.2.3')
  expect(networkOf('::ffff:10.1.2.3')).toBe('10.1.2.3')
  expect(networkOf('::1')).toBe('0:0:0:0::/64')
  expect(networkOf('2001:db8:1:2:3::9')).toBe('2001:db8:1:2::/64')
  expect(networkOf('2001:db8::5')).toBe('2001:db8:0:0::/64')
  expect(networkOf('fe80::')).toBe('fe80:0:0:0::/64')
  expect(networkOf('fe80::1%eth0')).toBe('fe80:0:0:0::/64')
})

it.each(['x'.repeat(16_000), '1:'.repeat(8_000), '1:1:1:1:1:1:1:1:1::1', ''])(
  'a forged address has a short key (%#)',
  address => expect(networkOf(address).length).toBeLessThan(50)
)
