import {
  backoffMs,
  type ErrorCode,
  type Random,
  type RingsetError,
  withJitter
} from '@ringset/base'

const spreadMs = 200
const firstMs = 100
/** The default maximum delay, used until a gateway specifies its own. */
const usualMaxMs = 2_000
/** The maximum delay while the servers are responding but overloaded. */
const overloadedMaxMs = 60_000
/** The fraction of a busy gateway's delay limit over which its clients spread their attempts. */
const crowdShare = 0.25
const idleSpreadMaxMs = 300_000
const maxLeaveMs = 60_000
/**
 * A connection that closes sooner than this counts as a failed attempt: a packet may have caused
 * the close.
 */
const stableMs = 1_000

const overloadCodes: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'OVERLOADED',
  'RATE_LIMITED',
  'TOO_MANY_CONNECTIONS'
])

/**
 * How urgently a device needs its connection, from the smallest class to the largest. In a mass
 * reconnect, each class spreads its attempts over a longer time than the one before it.
 */
export type Need = 'sending' | 'visible' | 'idle'

/**
 * Delays between connection attempts. They grow exponentially until a connection is stable, up to a
 * limit that the gateway derives from its number of clients.
 */
export class ReconnectDelay {
  readonly #random: Random
  /** Attempts since the last stable connection. */
  #attempts = 0
  /** How many of those attempts a server rejected for lack of capacity. */
  #refusals = 0
  /** Time from which the current connection counts as stable. */
  #stableAtMs = 0
  /** Defined after the gateway has asked the client to leave. */
  #leftAfterMs: number | undefined
  #maxMs = usualMaxMs
  #idleSpreadMs = 0

  constructor(random: Random) {
    this.#random = random
  }

  /** Records the start of an attempt. */
  started(): void {
    this.#attempts++
  }

  /** @param maxMs the upper bound for future delays. */
  connected(nowMs: number, maxMs: number): void {
    this.setWindow(maxMs)
    this.#stableAtMs = nowMs + stableMs
    this.#leftAfterMs = undefined
  }

  /** Applies new limits from the gateway, if any: see GATEWAYS. */
  setWindow(maxMs = this.#maxMs, idleSpreadMs = this.#idleSpreadMs): void {
    this.#idleSpreadMs = Math.min(idleSpreadMs, idleSpreadMaxMs)
    this.#maxMs = Math.min(Math.max(maxMs, firstMs), overloadedMaxMs)
  }

  /** Must be called only while connected. */
  tick(nowMs: number): void {
    if (nowMs >= this.#stableAtMs) this.#attempts = this.#refusals = 0
  }

  /** Handles a gateway's request to disconnect within `withinMs`. Returns the chosen delay. */
  leave(withinMs: number): number {
    const delayMs = Math.min(withinMs, maxLeaveMs) * this.#random.float()
    this.#leftAfterMs = Math.max(delayMs, 1)
    return delayMs
  }

  /**
   * Returns the delay before the next attempt, for each `Need`.
   * @param error the reason the previous attempt failed.
   */
  nextMs({ code, facts }: RingsetError): Record<Need, number> {
    // Only refusals raise the limit: the attempts during an outage say nothing about the load.
    const doublings = overloadCodes.has(code) ? ++this.#refusals : 0
    const maxMs = backoffMs(doublings, this.#maxMs, overloadedMaxMs)
    const leastMs = Math.min(Number(facts.retryAfterMs ?? 0), overloadedMaxMs)
    const jitter = this.#random.float()
    const delayMs = (crowdMs: number): number => {
      // After a stable connection the first delay is short but random: many clients reconnect at
      // once.
      if (this.#attempts === 0) return leastMs + (this.#leftAfterMs ?? spreadMs + crowdMs) * jitter
      const ownMs = Math.max(backoffMs(this.#attempts - 1, firstMs, maxMs), crowdMs)
      return Math.max(withJitter(ownMs, jitter), leastMs * (1 + jitter))
    }
    const crowdMs = crowdShare * Math.max(this.#maxMs - usualMaxMs, 0)
    return {
      sending: delayMs(0),
      visible: delayMs(crowdMs),
      idle: delayMs(Math.max(crowdMs, this.#idleSpreadMs))
    }
  }
}
