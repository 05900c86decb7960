/** A lock held by one tab per origin. When that tab closes, the next tab acquires it. */
export class TabLock {
  readonly #name: string
  readonly #onChange: (held: boolean) => void
  #isHeld = false
  #waitController = new AbortController()
  #release = (): void => {}

  /** @param onChange called when this tab gets or loses the lock. */
  constructor(name: string, onChange: (held: boolean) => void) {
    this.#name = name
    this.#onChange = onChange
  }

  get held(): boolean {
    return this.#isHeld
  }

  /**
   * Resolves when it is known whether this tab holds the lock. If it does not, it queues for the
   * lock. Rejects if the browser refuses locks, as it does while cookies are blocked.
   */
  start(): Promise<void> {
    return new Promise((known, refused) => {
      const request = navigator.locks.request(this.#name, { ifAvailable: true }, lock => {
        if (lock === null) this.#waitForLock()
        const held = lock === null ? undefined : this.#holdLock()
        known()
        return held
      })
      request.catch(error => {
        this.#onRequestFailure()
        refused(error)
      })
    })
  }

  /** Takes the lock from an unresponsive tab. */
  steal(): void {
    this.#waitController.abort()
    const request = navigator.locks.request(this.#name, { steal: true }, () => this.#holdLock())
    request.catch(() => this.#onRequestFailure())
  }

  release(): void {
    this.#waitController.abort()
    this.#isHeld = false
    this.#release()
  }

  #waitForLock(): void {
    this.#waitController = new AbortController()
    const { signal } = this.#waitController
    const request = navigator.locks.request(this.#name, { signal }, () => this.#holdLock())
    request.catch(() => {
      if (!signal.aborted) this.#onRequestFailure()
    })
  }

  /** The browser keeps the lock for this tab until the promise resolves. */
  #holdLock(): Promise<void> {
    this.#isHeld = true
    this.#onChange(true)
    return new Promise(resolve => {
      this.#release = resolve
    })
  }

  /** Requeues only if the lock was stolen from this tab. Any other request would fail again. */
  #onRequestFailure(): void {
    if (!this.#isHeld) return
    this.#isHeld = false
    this.#waitForLock()
    this.#onChange(false)
  }
}
