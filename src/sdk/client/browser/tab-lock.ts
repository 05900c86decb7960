/** A lock that one tab of an origin holds. It passes to the next tab when that one is closed. */
export class TabLock {
  readonly #name: string
  readonly #onChange: (held: boolean) => void
  #held = false
  #waiting = new AbortController()
  #release = (): void => {}

  /** @param onChange called when this tab gets or loses the lock. */
  constructor(name: string, onChange: (held: boolean) => void) {
    this.#name = name
    this.#onChange = onChange
  }

  get held(): boolean {
    return this.#held
  }

  /**
   * Resolves when it is known whether this tab holds the lock. Otherwise the tab waits for it.
   * Rejects if the browser refuses locks, as it does while cookies are blocked.
   */
  start(): Promise<void> {
    return new Promise((known, refused) => {
      const request = navigator.locks.request(this.#name, { ifAvailable: true }, lock => {
        if (lock === null) this.#wait()
        const held = lock === null ? undefined : this.#hold()
        known()
        return held
      })
      request.catch(error => {
        this.#requestFailed()
        refused(error)
      })
    })
  }

  /** Takes the lock from a tab that does not respond. */
  steal(): void {
    this.#waiting.abort()
    const request = navigator.locks.request(this.#name, { steal: true }, () => this.#hold())
    request.catch(() => this.#requestFailed())
  }

  release(): void {
    this.#waiting.abort()
    this.#held = false
    this.#release()
  }

  #wait(): void {
    this.#waiting = new AbortController()
    const { signal } = this.#waiting
    const request = navigator.locks.request(this.#name, { signal }, () => this.#hold())
    request.catch(() => {
      if (!signal.aborted) this.#requestFailed()
    })
  }

  /** The browser keeps the lock for this tab until the promise resolves. */
  #hold(): Promise<void> {
    this.#held = true
    this.#onChange(true)
    return new Promise(resolve => {
      this.#release = resolve
    })
  }

  /** A lock that this tab held was stolen. Any other request would fail again. */
  #requestFailed(): void {
    if (!this.#held) return
    this.#held = false
    this.#wait()
    this.#onChange(false)
  }
}
