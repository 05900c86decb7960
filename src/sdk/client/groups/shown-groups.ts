import { groupLimits } from '@ringset/protocol/packets'

/** The groups whose messages a passive device needs. */
export class ShownGroups {
  readonly #onChange: () => void
  /** One entry for each open conversation or thread, newest first. */
  #open: readonly { readonly session: string }[] = []
  readonly #notifying = new Set<string>()

  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  /** The sessions to report. If there are too many, the most recently opened take priority. */
  get sessions(): string[] {
    const all = new Set([...this.#open.map(({ session }) => session), ...this.#notifying])
    return [...all].slice(0, groupLimits.shownGroups)
  }

  /** Marks a session as open, and returns a function that closes it. */
  open(session: string): () => void {
    const entry = { session }
    this.#open = [entry, ...this.#open]
    this.#onChange()
    return () => {
      this.#open = this.#open.filter(other => other !== entry)
      this.#onChange()
    }
  }

  /** @param isNotifying whether each message of the group causes a notification. */
  setNotifying(session: string, isNotifying: boolean): void {
    if (isNotifying === this.#notifying.has(session)) return
    if (isNotifying) this.#notifying.add(session)
    else this.#notifying.delete(session)
    this.#onChange()
  }
}
