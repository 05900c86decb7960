import { getOrInsert } from '#base/collections/lookup.ts'
import type { EndpointId } from '#protocol/endpoint.ts'

/**
 * Other nodes are asked after this part of `downAfterMs`, so that they have answered when it is
 * over.
 */
const suspectShare = 2 / 3
/**
 * Number of changes of one process that may follow each other immediately before they are delayed.
 */
const changeBurst = 4

interface Heard {
  lastMs: number
  /** The process's node has refused a connection since: it has certainly stopped. */
  gone: boolean
  /**
   * A leaky bucket that damps a flapping process. Each table change for the process moves this time
   * `downAfterMs` ahead, and changes must wait while it is too far in the future.
   */
  changesPaidMs: number
}

/**
 * The failure detector of the arbiters' leader. Processes announce themselves regularly. One is
 * overdue after `downAfterMs` of silence, or at once if its node refuses a connection. The leader
 * then consults `IndirectProbes` before it marks the process down. This state is not replicated, so
 * a new leader gives every process the full timeout.
 */
export class Liveness {
  /** The silence after which a process is overdue, and the spacing of a flapping one's changes. */
  readonly #downAfterMs: number
  readonly #heard = new Map<EndpointId, Heard>()
  #graceFromMs = 0

  constructor(downAfterMs: number) {
    this.#downAfterMs = downAfterMs
  }

  /** Leadership begins: each process gets a full `downAfterMs`. */
  begin(nowMs: number): void {
    this.#heard.clear()
    this.grace(nowMs)
  }

  /**
   * Each process gets a full `downAfterMs` from now on: this process was stalled and may not have
   * read received packets.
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

  /** Whether this arbiter alone would mark the process down. */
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

  /** The table changed because of this process. */
  changed(endpoint: EndpointId, nowMs: number): void {
    const entry = this.#entry(endpoint)
    entry.changesPaidMs = Math.max(entry.changesPaidMs, nowMs) + this.#downAfterMs
  }

  /**
   * 0 when a change of this process may be proposed now, otherwise the delay for an unstable
   * process.
   */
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
