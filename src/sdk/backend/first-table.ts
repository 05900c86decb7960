import { RingsetError } from '@ringset/base'
import type { DialFailure } from '@ringset/net'

/** Lets calls wait for the first routing table, and reports why it does not arrive. */
export class FirstTable {
  /** The result of the last dial for each address, or undefined if there is no result yet. */
  readonly #attempts = new Map<string, DialFailure | 'open' | undefined>()
  readonly #waiting = new Set<(error?: RingsetError) => void>()

  constructor(addresses: readonly string[]) {
    for (const address of addresses) this.#attempts.set(address, undefined)
  }

  /** See `PeerNetworkOptions.onDial`. */
  onDial(address: string, failure: DialFailure | undefined): void {
    if (!this.#attempts.has(address)) return
    this.#attempts.set(address, failure ?? 'open')
    const error = this.finalError()
    if (error !== undefined) this.end(error)
  }

  /**
   * Resolves when the table arrives. Rejects immediately when all addresses have failed
   * permanently, otherwise after `deadlineMs` with the reason.
   */
  wait(deadlineMs: number): Promise<void> {
    const known = this.finalError()
    if (known !== undefined) return Promise.reject(known)
    return new Promise((resolve, reject) => {
      const end = (error?: RingsetError): void => {
        clearTimeout(timer)
        this.#waiting.delete(end)
        if (error) reject(error)
        else resolve()
      }
      const timer = setTimeout(() => end(this.#reason()), deadlineMs)
      this.#waiting.add(end)
    })
  }

  /** Settles all waiters: rejects them with `error` if given, and otherwise resolves them. */
  end(error?: RingsetError): void {
    for (const end of this.#waiting) end(error)
  }

  /** Returns an error if every address has permanently refused the client. */
  finalError(): RingsetError | undefined {
    let first: RingsetError | undefined
    for (const attempt of this.#attempts.values()) {
      if (attempt === undefined || attempt === 'open' || !attempt.final) return undefined
      first ??= attempt.error
    }
    return first
  }

  #reason(): RingsetError {
    const attempts = [...this.#attempts.values()]
    if (attempts.includes('open')) return new RingsetError('NO_TABLE')
    const failures = attempts.filter(attempt => typeof attempt === 'object')
    const failure = failures.find(({ final }) => final) ?? failures[0]
    const addresses = [...this.#attempts.keys()].join(', ')
    return failure?.error ?? new RingsetError('UNREACHABLE', `no response from ${addresses}`)
  }
}
