/*
 * Backpressure for a logic client. If all requests of a burst started at once, they would share one
 * deadline, and a slow cluster would spend its time on requests that then time out. So each set has
 * a *lane* with an adaptive concurrency limit. Further requests wait in the lane, and cost only
 * memory there.
 *
 * Invariants:
 * - Requests with the same routing keys start in order, even if their slot moves meanwhile.
 * - Different keys take turns, so one busy session does not starve the others.
 * - An unavailable set fills only its own lane.
 */

import { RingsetError } from '@ringset/base'
import { FairQueue, getOrInsert } from '@ringset/base/collections'
import { AdaptiveWindow } from '@ringset/limits'
import type { RouteEnv } from '@ringset/route-client'

/** What a request is routed by: a name, such as a uid, or a slot number. */
export type RoutingKey = string | number

/**
 * Starts a request, which must call `done` once. `isServed` is true if a router sent a final
 * response.
 */
type Start = (done: (isServed: boolean) => void) => void

/** @limit SDK and chat page: LogicClient calls queued for one set → `OVERLOADED` */
const waitingMax = 50_000
const concurrency = { first: 128, min: 16, max: 4_096, increase: 1 / 8, decrease: 1 / 2 }
/**
 * The target latency, as a fraction of the timeout. The concurrency limit grows while latency is
 * below the target, and shrinks when latency exceeds twice the target.
 */
const latencyShare = 1 / 8

/** Queues the requests to one set and limits their concurrency. */
export class Lane {
  /** When the set last served a request. */
  servedAtMs = 0
  readonly #env: RouteEnv
  readonly #targetMs: number
  readonly #waiting = new FairQueue<Start>(1)
  readonly #limit = new AdaptiveWindow(concurrency)
  /** The requests that count towards the limit. */
  readonly #running = new Set<Start>()
  #stallTimer: NodeJS.Timeout | undefined
  #shrunkAtMs = 0
  #isStarting = false

  constructor(env: RouteEnv, timeoutMs: number) {
    this.#env = env
    this.#targetMs = timeoutMs * latencyShare
  }

  /** Whether requests with this key are waiting. */
  has(key: string): boolean {
    return this.#waiting.first(key) !== undefined
  }

  /** Starts a request now or later. Returns a function that withdraws it. Throws OVERLOADED. */
  add(key: string, start: Start): () => void {
    if (this.#waiting.size >= waitingMax) {
      throw new RingsetError(
        'OVERLOADED',
        `${waitingMax} calls are already queued for one set; use appendAll`
      )
    }
    const queued = this.#waiting.add(key, start, 1)
    this.#startWaiting()
    return () => void this.#waiting.remove(queued)
  }

  #startWaiting(): void {
    // Guard against re-entry: requests that fail immediately would recurse through the whole queue.
    if (this.#isStarting) return
    this.#isStarting = true
    while (this.#waiting.size > 0 && this.#running.size < this.#limit.size) {
      const startMs = this.#env.nowMs()
      const start = this.#waiting.take()!
      this.#running.add(start)
      this.#stallTimer?.refresh()
      start(isServed => {
        this.#running.delete(start)
        this.#stallTimer?.refresh()
        if (isServed) this.#onServed(startMs)
        this.#startWaiting()
      })
    }
    this.#isStarting = false
    if (this.#waiting.size > 0) {
      this.#stallTimer ??= setTimeout(() => this.#onStall(), 2 * this.#targetMs).unref()
    }
  }

  /**
   * Handles a stall, so that stuck requests, such as those for a sealed slot, do not block the
   * set's other requests.
   */
  #onStall(): void {
    this.#stallTimer = undefined
    if (this.#waiting.size === 0) return
    this.#running.clear()
    this.#limit.congested()
    this.#startWaiting()
  }

  #onServed(startMs: number): void {
    this.servedAtMs = this.#env.nowMs()
    const latencyMs = this.servedAtMs - startMs
    if (latencyMs < this.#targetMs) this.#limit.succeeded(this.#waiting.size > 0, 1)
    else if (latencyMs > 2 * this.#targetMs && startMs >= this.#shrunkAtMs) {
      this.#shrunkAtMs = this.servedAtMs
      this.#limit.congested()
    }
  }
}

/** Holds a client's request queues, with one lane per set. */
export class Backlog {
  readonly #env: RouteEnv
  readonly #timeoutMs: number
  readonly #lanes = new Map<string, Lane>()

  constructor(env: RouteEnv, timeoutMs: number) {
    this.#env = env
    this.#timeoutMs = timeoutMs
  }

  /**
   * Returns a request's lane and its queue key in that lane. Requires a routing table.
   * @param keys the routing keys. A read that either of two sets can answer has two keys.
   */
  placeOf(keys: readonly RoutingKey[]): { lane: Lane; key: string } {
    const key = keys.join('\n')
    for (const lane of this.#lanes.values()) if (lane.has(key)) return { lane, key }
    const view = this.#env.table()
    const sets = keys.map(
      one => view.owner(typeof one === 'number' ? one : view.slotOf(one))?.setId
    )
    const lane = getOrInsert(this.#lanes, sets.join(), () => new Lane(this.#env, this.#timeoutMs))
    return { lane, key }
  }
}
