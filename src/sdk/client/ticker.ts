/** An object that needs periodic ticks. */
export interface Ticking {
  /** @param nowMs `performance.now()` at the start of the round. */
  tick(nowMs: number): void
}

/**
 * One shared timer for all clients of a process: thousands of clients must not need thousands of
 * timers. Runs only while it has members.
 */
class Ticker {
  readonly #everyMs: number
  readonly #members = new Set<Ticking>()
  #timer: ReturnType<typeof setInterval> | undefined

  constructor(everyMs: number) {
    this.#everyMs = everyMs
  }

  add(member: Ticking): void {
    this.#members.add(member)
    this.#timer ??= setInterval(() => {
      const nowMs = performance.now()
      for (const member of this.#members) member.tick(nowMs)
    }, this.#everyMs)
  }

  remove(member: Ticking): void {
    this.#members.delete(member)
    if (this.#members.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }
}

/** Drives the heartbeats, acknowledgements, retries and reconnects of all messenger clients. */
export const clientTicker = new Ticker(100)
/** Drives the deadlines and retries of all `LogicClient` instances. */
export const routeTicker = new Ticker(10)
