import { describe, expect, it } from 'vitest'
import type { ErrorCode } from '../../../base/error-codes/error-codes.ts'
import { RingsetError } from '../../../base/errors.ts'
import { Prng } from '../../../base/prng.ts'
import { ReconnectDelay } from './reconnect-delay.ts'

/** The longest of many delays, when each attempt fails with this error. */
function longestMs(code: ErrorCode, limitMs?: number): number {
  const delay = new ReconnectDelay(new Prng(1, 'delays'))
  if (limitMs !== undefined) delay.connected(0, limitMs)
  const delays = Array.from({ length: 50 }, () => {
    delay.started()
    return delay.nextMs(new RingsetError(code))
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
  [2_000, 200],
  [34_000, 8_200]
])('after a gateway has named %i ms, its clients return within %i ms', (limitMs, spreadMs) => {
  const delay = new ReconnectDelay(new Prng(1, 'delays'))
  delay.connected(0, 2_000)
  delay.setWindow(limitMs)
  const delays = Array.from({ length: 100 }, () => delay.nextMs(new RingsetError('UNREACHABLE')))
  expect(Math.max(...delays)).toBeLessThanOrEqual(spreadMs)
  expect(Math.max(...delays)).toBeGreaterThan(0.9 * spreadMs)
})
