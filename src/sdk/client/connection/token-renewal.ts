import { RingsetError } from '@ringset/base'
import { type Packet, packet } from '@ringset/protocol/packets'
import type { CoreEnv } from '../core-env.ts'

/** Delay after a failed fetch or a rejected token. */
const retryMs = 5_000

/**
 * Replaces the token of an open connection before it expires, so that the connection survives. If
 * that keeps failing until the expiry, the gateway closes the connection, and the next one uses a
 * new token.
 */
export class TokenRenewal {
  readonly #env: CoreEnv
  readonly #post: (request: Packet<'TOKEN'>) => number
  /** Incremented on each fetch and each connection, to detect outdated tokens. */
  #fetchNumber = 0
  #dueAtMs = Number.POSITIVE_INFINITY
  #sequence = 0

  /** @param post sends a request and returns its sequence number, or 0 if it was dropped. */
  constructor(env: CoreEnv, post: (request: Packet<'TOKEN'>) => number) {
    this.#env = env
    this.#post = post
  }

  /** Handles the gateway's request for a new token. */
  fetchToken(): void {
    const fetch = ++this.#fetchNumber
    this.#scheduleRetry(Number.POSITIVE_INFINITY)
    this.#env.token(token => {
      if (fetch !== this.#fetchNumber) return
      this.#sequence = token instanceof RingsetError ? 0 : this.#post(packet('TOKEN', { token }))
      if (this.#sequence === 0) this.#scheduleRetry(retryMs)
    }, true)
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#dueAtMs) this.fetchToken()
  }

  /** Handles an ERROR on this connection. Returns false if it is not about the token request. */
  refused(sequence: number, retryAfterMs: number): boolean {
    if (sequence !== this.#sequence) return false
    this.#scheduleRetry(Math.max(retryMs, retryAfterMs))
    return true
  }

  disconnected(): void {
    this.#fetchNumber++
    this.#sequence = 0
    this.#scheduleRetry(Number.POSITIVE_INFINITY)
  }

  #scheduleRetry(ms: number): void {
    this.#dueAtMs = this.#env.nowMs() + ms
  }
}
