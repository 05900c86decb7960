import { getOrInsert } from '@ringset/base/collections'
import type { EndpointId } from '@ringset/protocol'

/** Indirect probes start after this fraction of `downAfterMs`, so they finish before it expires. */
const suspectShare = 2 / 3
/** Number of back-to-back table changes allowed for one process before it is throttled. */
const changeBurst = 4

interface Heard {
  lastMs: number
  /** Whether the process is known to be down because its node has since refused a connection. */
  gone: boolean
  /**
   * A leaky bucket that damps a flapping process. Each table change for the process moves this time
   * `downAfterMs` ahead, and changes must wait while it is too far in the future.
   */
  changesPaidMs: number
}

/**
 * The failure detector of the arbiters' leader. Processes announce themselves regularly. A process
 * is overdue after `downAfterMs` of silence, or at once if its node refuses a connection. The
 * leader then consults `IndirectProbes` before it marks the process down. This state is not
 * replicated, so a new leader gives every process the full timeout.
 */
export class Liveness {
  /** The failure timeout, and the interval between table changes for a flapping process. */
  readonly #downAfterMs: number
  readonly #heard = new Map<EndpointId, Heard>()
  #graceFromMs = 0

  constructor(downAfterMs: number) {
    this.#downAfterMs = downAfterMs
  }

  /** Called on becoming leader. Gives each process a full `downAfterMs`. */
  begin(nowMs: number): void {
    this.#heard.clear()
    this.grace(nowMs)
  }

  /**
   * Restarts every process's failure timeout. Called after the local process has stalled, because
   * received packets may still be unread, and after its machine was isolated.
   */
  grace(nowMs: number): void {
    this.#graceFromMs = nowMs
  }

  heard(endpoint: EndpointId, nowMs: number): void {
    const entry = this.#entry(endpoint)
    entry.lastMs = nowMs
    entry.gone = false
  }

  gone(endpoint: EndpointId): void {
    this.#entry(endpoint).gone = true
  }

  /** Whether the process's node has refused a connection since the process was last heard. */
  isGone(endpoint: EndpointId): boolean {
    return this.#heard.get(endpoint)?.gone === true
  }

  /** Whether the process has timed out, judging only by this arbiter's own observations. */
  overdue(endpoint: EndpointId, nowMs: number): boolean {
    return this.#silentFor(endpoint, this.#downAfterMs, nowMs)
  }

  /** Whether the process is overdue, or soon will be. */
  suspect(endpoint: EndpointId, nowMs: number): boolean {
    return this.#silentFor(endpoint, this.#downAfterMs * suspectShare, nowMs)
  }

  #silentFor(endpoint: EndpointId, leastMs: number, nowMs: number): boolean {
    const entry = this.#heard.get(endpoint)
    const lastMs = Math.max(entry?.lastMs ?? this.#graceFromMs, this.#graceFromMs)
    return entry?.gone === true || nowMs - lastMs >= leastMs
  }

  /** Records a table change caused by this process. */
  changed(endpoint: EndpointId, nowMs: number): void {
    const entry = this.#entry(endpoint)
    entry.changesPaidMs = Math.max(entry.changesPaidMs, nowMs) + this.#downAfterMs
  }

  /** Returns how long to delay a change because the process is flapping, or 0 for no delay. */
  changeWaitMs(endpoint: EndpointId, nowMs: number): number {
    const entry = this.#heard.get(endpoint)
    if (entry === undefined) return 0
    return Math.max(0, entry.changesPaidMs - (changeBurst - 1) * this.#downAfterMs - nowMs)
  }

  #entry(endpoint: EndpointId): Heard {
    return getOrInsert(this.#heard, endpoint, () => ({
      lastMs: this.#graceFromMs,
      gone: false,
      changesPaidMs: Number.NEGATIVE_INFINITY
    }))
  }
}
