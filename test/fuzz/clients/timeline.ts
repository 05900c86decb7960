const eventsMax = 12

/** The latest events on one side of a case, with their times, for the report of a hang. */
export class Timeline {
  readonly #startMs = performance.now()
  readonly #events: string[] = []

  add(event: string): void {
    const seconds = ((performance.now() - this.#startMs) / 1_000).toFixed(1)
    if (this.#events.push(`${seconds} s ${event}`) > eventsMax) this.#events.shift()
  }

  toString(): string {
    return this.#events.join('; ') || 'nothing'
  }
}
