type ReadCallback = (confirmed: boolean) => void

/**
 * Linearizable reads in progress. All reads of a flush share one ReadIndex round, and then wait
 * until the read index has been applied.
 */
export class ReadQueue {
  /** Whether any reads are waiting for the next call to `ask`. */
  isDue = false
  #gathered: ReadCallback[] = []
  readonly #asked = new Map<number, ReadCallback[]>()
  #waiting: { index: number; callbacks: ReadCallback[] }[] = []
  #lastToken = 0

  add(done: ReadCallback): void {
    this.#gathered.push(done)
    this.isDue = true
  }

  /**
   * Starts one round for all waiting reads.
   * @param ask requests a ReadIndex from the Raft core, and returns false if it is refused.
   */
  ask(ask: (token: number) => boolean): void {
    if (!this.isDue) return
    this.isDue = false
    const callbacks = this.#gathered
    this.#gathered = []
    this.#lastToken += 1
    if (ask(this.#lastToken)) this.#asked.set(this.#lastToken, callbacks)
    else settle(callbacks, false)
  }

  /** Confirms the round for `token`. Its reads run once all entries up to `index` are applied. */
  confirm(token: number, index: number, applied: number): void {
    const callbacks = this.#asked.get(token)
    if (callbacks === undefined) return
    this.#asked.delete(token)
    if (applied >= index) settle(callbacks, true)
    else this.#waiting.push({ index, callbacks })
  }

  drop(token: number): void {
    const callbacks = this.#asked.get(token)
    this.#asked.delete(token)
    if (callbacks !== undefined) settle(callbacks, false)
  }

  release(applied: number): void {
    if (this.#waiting.length === 0) return
    const still: { index: number; callbacks: ReadCallback[] }[] = []
    for (const waiting of this.#waiting) {
      if (waiting.index > applied) still.push(waiting)
      else settle(waiting.callbacks, true)
    }
    this.#waiting = still
  }

  /**
   * Fails all reads in progress, because a replica that has lost its leadership cannot confirm
   * them.
   */
  dropAll(): void {
    const dropped = [...this.#asked.values(), ...this.#waiting.map(({ callbacks }) => callbacks)]
    this.#asked.clear()
    this.#waiting = []
    for (const callbacks of dropped) settle(callbacks, false)
  }
}

function settle(callbacks: readonly ReadCallback[], confirmed: boolean): void {
  for (const callback of callbacks) callback(confirmed)
}
