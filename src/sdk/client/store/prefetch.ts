/** How many of the newest conversations a device prefetches messages for. */
export const prefetchedMax = 100
/** The pause between reads, which leaves most of the user's rate limit to the application. */
const pauseMs = 250

interface PrefetchOptions {
  /** Returns the sessions that need a page, most important first. */
  wanted(): readonly string[]
  read(session: string): Promise<unknown>
  nowMs(): number
}

/** Reads one conversation at a time, and each at most once during a connection. */
export class Prefetch {
  readonly #options: PrefetchOptions
  readonly #tried = new Set<string>()
  #dueAtMs = 0
  #mayHaveWork = false

  constructor(options: PrefetchOptions) {
    this.#options = options
  }

  connected(): void {
    this.#tried.clear()
    this.wake()
  }

  /** Signals that the result of `wanted` may have changed. */
  wake(): void {
    this.#mayHaveWork = true
  }

  tick(): void {
    const { wanted, read, nowMs } = this.#options
    if (!this.#mayHaveWork || nowMs() < this.#dueAtMs || this.#tried.size >= prefetchedMax) return
    const session = wanted().find(one => !this.#tried.has(one))
    this.#mayHaveWork = session !== undefined
    if (session === undefined) return
    this.#tried.add(session)
    this.#dueAtMs = Number.POSITIVE_INFINITY
    const pause = (): void => {
      this.#dueAtMs = nowMs() + pauseMs
    }
    read(session).then(pause, pause)
  }
}
