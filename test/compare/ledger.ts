export const messageBytes = 100

const textOf = (id: number): string => `${id} `.padEnd(messageBytes, 'x')

/** Checks that each message reaches its addressee unchanged, and nobody else. */
export class Ledger {
  /** The addressee of each message, by its id. */
  readonly #addressees: number[] = []
  readonly #awaited = new Map<number, () => void>()
  readonly #onError: (error: Error) => void
  /** Duplicate deliveries. */
  duplicates = 0

  constructor(onError: (error: Error) => void) {
    this.#onError = onError
  }

  get sent(): number {
    return this.#addressees.length
  }

  get missing(): number {
    return this.#awaited.size
  }

  /** Creates a message with a unique text. */
  add(to: number): { id: number; text: string; arrival: Promise<void> } {
    const id = this.#addressees.push(to) - 1
    const arrival = new Promise<void>(resolve => this.#awaited.set(id, resolve))
    return { id, text: textOf(id), arrival }
  }

  received(user: number, text: string): void {
    const id = Number.parseInt(text, 10)
    if (this.#addressees[id] !== user || text !== textOf(id)) {
      this.#onError(
        new Error(`User ${user} has received a message that was not sent to it: ${text}`)
      )
      return
    }
    this.#awaited.get(id)?.()
    if (!this.#awaited.delete(id)) this.duplicates++
  }
}
