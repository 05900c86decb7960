const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/**
 * npm forwards signals that the terminal has already sent to both processes. Signals within this
 * time count as one.
 */
const onceMs = 500

/**
 * The first Ctrl-C requests a stop, the second one an immediate exit. A closed terminal or output
 * pipe requests a stop, even if it is detected several times.
 */
export class StopSignals {
  readonly #stop = new AbortController()
  readonly #hurry = new AbortController()
  /** Time of the first request; infinite: none. */
  #askedMs = Number.POSITIVE_INFINITY
  readonly #listener = (signal: NodeJS.Signals) => {
    this.#stop.abort()
    if (signal === 'SIGHUP') return
    const nowMs = performance.now()
    if (nowMs - this.#askedMs > onceMs) this.#hurry.abort()
    this.#askedMs = Math.min(this.#askedMs, nowMs)
  }

  constructor() {
    for (const signal of signals) process.on(signal, this.#listener)
  }

  get stop(): AbortSignal {
    return this.#stop.signal
  }

  get hurry(): AbortSignal {
    return this.#hurry.signal
  }

  /** Restores the default effect of the signals. */
  release(): void {
    for (const signal of signals) process.off(signal, this.#listener)
  }
}
