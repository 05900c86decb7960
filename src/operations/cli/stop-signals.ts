import { isIgnored, stopSignalNames } from '#launch/at-exit.ts'

/**
 * Signals received within this time count as one, because npm forwards signals that the terminal
 * has already sent to both processes.
 */
const onceMs = 500

const activeStops = new Set<AbortController>()

/** Asks the running command to shut down gracefully. Returns false if it does not support that. */
export function requestStop(): boolean {
  const stops = [...activeStops]
  for (const stop of stops) stop.abort()
  return stops.length > 0
}

/**
 * Handles stop signals. The first Ctrl-C requests a stop, the second one an immediate exit. A
 * closed terminal or output pipe requests a stop, even if it is detected several times.
 */
export class StopSignals {
  readonly #stop = new AbortController()
  readonly #hurry = new AbortController()
  /** The time of the first stop request, or infinity if there has been none. */
  #askedMs = Number.POSITIVE_INFINITY
  readonly #listener = (signal: NodeJS.Signals) => {
    if (isIgnored(signal)) return
    this.#stop.abort()
    if (signal === 'SIGHUP') return
    const nowMs = performance.now()
    if (nowMs - this.#askedMs > onceMs) this.#hurry.abort()
    this.#askedMs = Math.min(this.#askedMs, nowMs)
  }

  /** @param exitsOnHurry false if the command handles the second Ctrl-C itself, through `hurry`. */
  constructor({ exitsOnHurry = true } = {}) {
    if (exitsOnHurry) this.hurry.addEventListener('abort', () => process.exit(1))
    activeStops.add(this.#stop)
    for (const signal of stopSignalNames) process.on(signal, this.#listener)
  }

  get stop(): AbortSignal {
    return this.#stop.signal
  }

  get hurry(): AbortSignal {
    return this.#hurry.signal
  }

  /** Restores the default effect of the signals. */
  release(): void {
    activeStops.delete(this.#stop)
    for (const signal of stopSignalNames) process.off(signal, this.#listener)
  }

  [Symbol.dispose](): void {
    this.release()
  }
}
