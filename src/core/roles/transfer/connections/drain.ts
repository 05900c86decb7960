import type { Connection } from './connection.ts'

const leastWindowMs = 2_000
const perConnectionMs = 2

/**
 * Time in which this number of clients can reconnect without overloading the gateways: 500 per
 * second.
 */
export function reconnectWindowMs(connections: number): number {
  return Math.max(leastWindowMs, connections * perConnectionMs)
}

/**
 * Decides which clients a draining gateway asks to leave, and when: evenly over a window, so that
 * the other gateways are not overloaded.
 */
export class Drain {
  readonly #windowMs: number
  /** Connected clients that were not asked yet, in the order of their turns. */
  readonly #waiting: Set<Connection>
  #asked = 0
  #elapsedMs = 0
  #atMs: number

  /** @param open all connections that are open now; use `add` for later ones. */
  constructor(nowMs: number, windowMs: number, open: readonly Connection[]) {
    this.#atMs = nowMs
    this.#windowMs = windowMs
    this.#waiting = new Set(open)
  }

  add(connection: Connection): void {
    this.#waiting.add(connection)
  }

  /** The connection was closed before its turn. */
  remove(connection: Connection): void {
    this.#waiting.delete(connection)
  }

  /**
   * The connections whose turn has come. @param held no client may leave now: the window is
   * suspended.
   */
  due(nowMs: number, held: boolean): Connection[] {
    if (!held) this.#elapsedMs += nowMs - this.#atMs
    this.#atMs = nowMs
    if (held) return []
    const all = this.#asked + this.#waiting.size
    const over = this.#elapsedMs >= this.#windowMs
    const until = over ? all : Math.ceil((all * this.#elapsedMs) / this.#windowMs)
    const due: Connection[] = []
    for (const connection of this.#waiting) {
      if (this.#asked >= until) break
      this.#asked++
      this.#waiting.delete(connection)
      due.push(connection)
    }
    return due
  }
}
