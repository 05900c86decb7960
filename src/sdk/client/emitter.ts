import { isThenable } from './promises.ts'

/** Called with the event and the exception or rejection of its listener. */
type OnFailure = (event: string, error: unknown) => void

/** Calls the listeners of events. Their failures never reach the code that emits the event. */
export class Emitter<Events extends object> {
  readonly #listeners = new Map<keyof Events, Set<{ call(value: never): unknown }>>()
  readonly #onFailure: OnFailure

  constructor(onFailure: OnFailure) {
    this.#onFailure = onFailure
  }

  /** Returns a function that removes the listener. */
  on<E extends keyof Events>(event: E, listener: (value: Events[E]) => unknown): () => void {
    const listeners = this.#listeners.get(event) ?? new Set()
    this.#listeners.set(event, listeners)
    // Wrap the listener, because the same function may be registered more than once.
    const entry = { call: listener }
    listeners.add(entry)
    return () => listeners.delete(entry)
  }

  /** Whether the event has a listener. */
  hasListener(event: keyof Events): boolean {
    return (this.#listeners.get(event)?.size ?? 0) > 0
  }

  emit<E extends keyof Events & string>(event: E, value: Events[E]): void {
    for (const { call } of this.#listeners.get(event) ?? []) this.emitTo(call, event, value)
  }

  /** Emits an event to one listener. */
  emitTo<E extends keyof Events & string>(
    listener: (value: never) => unknown,
    event: E,
    value: Events[E]
  ): void {
    try {
      const result = listener(value as never)
      if (isThenable(result)) Promise.resolve(result).catch(error => this.#onFailure(event, error))
    } catch (error) {
      this.#onFailure(event, error)
    }
  }
}
