import type { Log, LogFacts } from '@ringset/base'

/** Interval between log lines about failed handshakes. At the limit: failures are counted. */
const intervalMs = 60_000

interface Held {
  count: number
  facts: LogFacts
}

/**
 * Rate-limits the warnings that unauthenticated processes can cause. The first warning is written
 * immediately. Warnings in the following minute are counted and written as one line with the newest
 * facts.
 */
export class FailureLog {
  readonly #log: Log
  readonly #event: string
  readonly #level: 'warn' | 'error'
  readonly #held = new Map<string, Held>()

  constructor(log: Log, event: string, level: 'warn' | 'error' = 'warn') {
    this.#level = level
    this.#log = log
    this.#event = event
  }

  /** @param source the rate-limiting key. The caller must keep the number of sources bounded. */
  warn(source: string, facts: LogFacts): void {
    const held = this.#held.get(source)
    if (held === undefined) {
      this.#write(source, { count: 1, facts })
    } else {
      held.count++
      held.facts = facts
    }
  }

  #write(source: string, { count, facts }: Held): void {
    this.#log[this.#level](this.#event, { ...facts, count })
    const held = { count: 0, facts }
    this.#held.set(source, held)
    setTimeout(() => {
      this.#held.delete(source)
      if (held.count > 0) this.#write(source, held)
    }, intervalMs).unref()
  }
}
