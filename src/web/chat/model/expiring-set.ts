import { signal } from '@preact/signals'

/** A set whose values expire a fixed time after they were last added. */
export class ExpiringSet {
  readonly #values = signal<ReadonlySet<string>>(new Set())
  readonly #timers = new Map<string, ReturnType<typeof setTimeout>>()
  readonly #lifeMs: number

  constructor(lifeMs: number) {
    this.#lifeMs = lifeMs
  }

  has(value: string): boolean {
    return this.#values.value.has(value)
  }

  add(value: string): void {
    clearTimeout(this.#timers.get(value))
    this.#timers.set(
      value,
      setTimeout(() => this.delete(value), this.#lifeMs)
    )
    if (!this.#values.peek().has(value)) {
      this.#values.value = new Set(this.#values.peek()).add(value)
    }
  }

  delete(value: string): void {
    clearTimeout(this.#timers.get(value))
    this.#timers.delete(value)
    if (!this.#values.peek().has(value)) return
    this.#values.value = new Set([...this.#values.peek()].filter(other => other !== value))
  }
}
