import type { Metrics } from '@ringset/base'

/**
 * A request that is unanswered after this time counts as not served. A failover takes less time.
 */
export const servedWithinMs = 2_000
const periodMs = 5_000
const periodCount = 3

/** Counts how many user requests a gateway has served in the last 10 to 15 s. */
export class ServiceMeter {
  readonly #metrics: Metrics
  /** The counts for each period, newest first. */
  readonly #periods = [{ requests: 0, unserved: 0 }]
  #nextAtMs = 0

  constructor(metrics: Metrics) {
    this.#metrics = metrics
  }

  /** @param isServed false if the request was late, or failed through a fault of the cluster. */
  count(isServed: boolean): void {
    this.#periods[0]!.requests++
    if (!isServed) this.#periods[0]!.unserved++
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#nextAtMs) {
      this.#nextAtMs = nowMs + periodMs
      if (this.#periods.unshift({ requests: 0, unserved: 0 }) > periodCount) this.#periods.pop()
    }
    let requests = 0
    let unserved = 0
    for (const period of this.#periods) {
      requests += period.requests
      unserved += period.unserved
    }
    this.#metrics.gauge('transfer_recent_requests', requests)
    this.#metrics.gauge('transfer_recent_unserved_requests', unserved)
  }
}

/** Elections and detours take less time. */
const stallMinMs = 10_000

/**
 * Notices that no request to another set is served. It measures time, because a gateway may have
 * too few of these requests for a share to mean anything.
 */
export class Stall {
  #firstAtMs = 0
  #lastAtMs = Number.NEGATIVE_INFINITY

  /** Records an attempt that has timed out, or has failed through a fault of the cluster. */
  failed(nowMs: number): void {
    if (!this.#isRecent(nowMs)) this.#firstAtMs = nowMs
    this.#lastAtMs = nowMs
  }

  served(): void {
    this.#lastAtMs = Number.NEGATIVE_INFINITY
  }

  isOn(nowMs: number): boolean {
    return this.#isRecent(nowMs) && this.#lastAtMs - this.#firstAtMs >= stallMinMs
  }

  #isRecent(nowMs: number): boolean {
    return nowMs - this.#lastAtMs <= periodCount * periodMs
  }
}
