/* A proxy or a node may refuse any HTTP request with 429 or 503, including a WebSocket upgrade. */

import { backoffMs, RingsetError, withJitter } from '@ringset/base'
import { retryAfterMsOf } from '@ringset/net/portable'

const retriesMax = 4
const firstDelayMs = 250
const lastDelayMs = 2_000

/**
 * Returns the delay before a refused request is retried. Undefined after the last retry, and if the
 * server asks for a long wait: the caller then reports the refusal.
 * @param retries the number of retries so far.
 */
export function busyDelayMs(retries: number, retryAfterMs: number): number | undefined {
  if (retries >= retriesMax || retryAfterMs > lastDelayMs) return undefined
  const ownMs = withJitter(backoffMs(retries, firstDelayMs, lastDelayMs), Math.random())
  return Math.max(retryAfterMs, 0) + ownMs
}

/**
 * The error for a response that does not open a connection. Only 429 makes the client back off for
 * a long time, because load balancers also respond with 503 while a gateway restarts.
 */
export function refusedDial(address: string, status: number, retryAfter?: string): RingsetError {
  const text = `cannot connect to ${address}: unexpected response with status ${status}`
  const facts = { address, retryAfterMs: retryAfterMsOf(retryAfter) }
  return new RingsetError(status === 429 ? 'RATE_LIMITED' : 'UNREACHABLE', text, facts)
}
