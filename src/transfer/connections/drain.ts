import type { Connection } from './connection.ts'

const leastWindowMs = 2_000
/** Default drain duration per connection. At the limit: the drain takes longer. */
const perConnectionMs = 2

/**
 * Returns how long this many clients need to reconnect without overloading the gateways, at 500
 * clients per second.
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
  /** The clients that have not been asked to leave yet, in the order in which they will be. */
  readonly #waiting: Set<Connection>
  #asked = 0
  #elapsedMs = 0
  #atMs: number

  /** @param open the currently open connections. Use `add` for connections that open later. */
  constructor(nowMs: number, windowMs: number, open: readonly Connection[]) {
    this.#atMs = nowMs
    this.#windowMs = windowMs
    this.#waiting = new Set(open)
  }

  add(connection: Connection): void {
    this.#waiting.add(connection)
  }

  /** Removes a connection that closed before it was asked to leave. */
  remove(connection: Connection): void {
    this.#waiting.delete(connection)
  }

  /**
   * Returns the connections that should be asked to leave now.
   * @param held if true, the drain window is paused and no connections are returned.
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
