/** The age at which an unauthenticated connection may be evicted to make room for a new one. */
const graceMs = 200

/** Limits a listener's total and unauthenticated connections. */
export class AcceptedConnections<Connection extends { destroy(): unknown }> {
  readonly #limit: number
  readonly #greetingLimit: number
  #count = 0
  /** Unauthenticated connections with their start times, oldest first. */
  readonly #greeting = new Map<Connection, number>()

  constructor(limit: number, greetingLimit: number) {
    this.#limit = limit
    this.#greetingLimit = greetingLimit
  }

  /**
   * Whether another connection may be added. Closes the oldest unauthenticated one if necessary.
   */
  hasRoom(nowMs: number): boolean {
    const [oldest] = this.#greeting
    if (oldest && this.#greeting.size >= this.#greetingLimit && nowMs - oldest[1] >= graceMs) {
      this.#greeting.delete(oldest[0])
      oldest[0].destroy()
    }
    return this.#count < this.#limit && this.#greeting.size < this.#greetingLimit
  }

  add(connection: Connection, nowMs: number): void {
    this.#count++
    this.#greeting.set(connection, nowMs)
  }

  authenticated(connection: Connection): void {
    this.#greeting.delete(connection)
  }

  closeUnauthenticated(): void {
    for (const connection of this.#greeting.keys()) connection.destroy()
  }

  closed(connection: Connection): void {
    this.#greeting.delete(connection)
    this.#count--
  }
}
