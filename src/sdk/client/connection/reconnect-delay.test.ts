import { type ErrorCode, Prng, RingsetError } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { ReconnectDelay } from './reconnect-delay.ts'

/** The longest of many delays, when each attempt fails with this error. */
function longestMs(code: ErrorCode, limitMs?: number): number {
  const delay = new ReconnectDelay(new Prng(1, 'delays'))
  if (limitMs !== undefined) delay.connected(0, limitMs)
  const delays = Array.from({ length: 50 }, () => {
    delay.started()
    return delay.nextMs(new RingsetError(code)).idle
  })
  return Math.max(...delays)
}

describe('the delay between connection attempts', () => {
  it.each([
    ['2 s when no gateway responds', 2_000, 'UNREACHABLE', undefined],
    ['the limit that a gateway has named', 5_000, 'UNREACHABLE', 5_000],
    ['a minute when the gateways are overloaded', 60_000, 'OVERLOADED', undefined]
  ] as const)('grows to %s', (_, mostMs, code, limitMs) => {
    const ms = longestMs(code, limitMs)
    expect(ms).toBeLessThanOrEqual(mostMs)
    expect(ms).toBeGreaterThan(mostMs / 2)
  })
})

it.each([
  [2_000, 0, 'idle', 200],
  [34_000, 0, 'idle', 8_200],
  [34_000, 50_000, 'idle', 50_200],
  [34_000, 50_000, 'visible', 8_200],
  [34_000, 50_000, 'sending', 200]
] as const)(
  'after a gateway has named %i and %i ms, %s clients return within %i ms',
  (limitMs, idleMs, need, spreadMs) => {
    const delay = new ReconnectDelay(new Prng(1, 'delays'))
    delay.connected(0, 2_000)
    delay.setWindow(limitMs, idleMs)
    const delays = Array.from(
      { length: 100 },
      () => delay.nextMs(new RingsetError('UNREACHABLE'))[need]
    )
    expect(Math.max(...delays)).toBeLessThanOrEqual(spreadMs)
    expect(Math.max(...delays)).toBeGreaterThan(0.9 * spreadMs)
  }
)

it('one refusal cannot keep a client offline for more than two minutes', () => {
  const refusal = new RingsetError('RATE_LIMITED', '', { retryAfterMs: 2 ** 40 })
  expect(new ReconnectDelay(new Prng(1)).nextMs(refusal).idle).toBeLessThanOrEqual(120_000)
})

it('one refusal after a long outage only doubles the delay', () => {
  const delay = new ReconnectDelay(new Prng(1))
  for (let i = 0; i < 50; i++) {
    delay.started()
    delay.nextMs(new RingsetError('UNREACHABLE'))
  }
  delay.started()
  expect(delay.nextMs(new RingsetError('OVERLOADED')).sending).toBeLessThanOrEqual(4_000)
})
