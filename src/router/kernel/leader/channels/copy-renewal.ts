import type { GapPuller, RenewalCaller } from './gap-puller.ts'

/** The renewals in flight. `GapPuller` takes no more at once. */
const openMax = 32

/** Compares some copies with their homes, a few at a time. */
export class CopyRenewal implements RenewalCaller {
  /** The number of copies that are up to date. */
  done = 0
  readonly #puller: GapPuller
  readonly #sessions: readonly string[]
  #begun = 0

  constructor(puller: GapPuller, sessions: readonly string[]) {
    this.#puller = puller
    this.#sessions = sessions
  }

  /** Begins further renewals. @returns whether all are done. */
  advance(): boolean {
    const end = Math.min(this.done + openMax, this.#sessions.length)
    while (this.#begun < end) this.#puller.renew(this.#sessions[this.#begun++]!, this)
    return this.done === this.#sessions.length
  }

  renewed(): void {
    this.done++
  }
}
