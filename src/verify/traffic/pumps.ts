import { setMaxListeners } from 'node:events'

const pumpMs = 5

/** Starts operations at fixed rates, however long they take (open loop). */
export class Pumps {
  /** Multiplies all rates from now on. */
  factor = 1
  readonly #underWay = new Set<Promise<void>>()
  readonly #stop = new AbortController()
  readonly signal: AbortSignal = this.#stop.signal

  constructor() {
    // Each rate and each waiting operation adds a listener.
    setMaxListeners(0, this.signal)
  }

  /** Calls `start` at this rate, with the time when each call was due. */
  add(perSecond: number, start: (dueMs: number) => Promise<void>): void {
    if (perSecond === 0) return
    let dueMs = performance.now()
    const turn = (): void => {
      if (this.signal.aborted) return
      for (; dueMs <= performance.now(); dueMs += 1_000 / (perSecond * this.factor)) {
        const operation = start(dueMs)
        this.#underWay.add(operation)
        void operation.finally(() => this.#underWay.delete(operation))
      }
      timer = setTimeout(turn, Math.max(pumpMs, dueMs - performance.now()))
    }
    let timer: NodeJS.Timeout | undefined
    this.signal.addEventListener('abort', () => clearTimeout(timer))
    turn()
  }

  /** Starts no new operations, and waits for those in progress. */
  async end(): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.#underWay)
  }
}
