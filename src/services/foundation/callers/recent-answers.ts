import { LRUCache } from 'lru-cache'
import { uncharged } from '../budgets/call-work.ts'

/**
 * How long a cached response stays fresh. A ban takes effect within a second.
 * @limit Sign-in and profiles: time for which a token may still be accepted after a ban or sign-out
 * (ms) → the entry point rechecks with the user's set
 */
const freshMs = 800
/** The maximum age of a stale response that is served while requests fail. */
const staleMs = 3_600_000
/** The cache capacity; the least recently requested entry is evicted. */
const answersMax = 20_000

interface RecentAnswer<T> {
  readonly answer: Promise<T>
  /** When the entry becomes stale. Infinite while the request is in progress. */
  freshUntilMs: number
  last: { readonly value: T; readonly atMs: number } | undefined
}

/** A short-lived cache of router responses. Concurrent readers of a key share one request. */
export class RecentAnswers<T> {
  readonly #nowMs: () => number
  readonly #entries = new LRUCache<string, RecentAnswer<T>>({ max: answersMax })

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /**
   * Returns a cached or new response. If `request` fails and nothing is cached, rejects with its
   * error.
   */
  get(key: string, request: () => Promise<T>): Promise<T> {
    const known = this.#entries.get(key)
    if (known !== undefined && this.#nowMs() < known.freshUntilMs) return known.answer
    const answer = uncharged(request).then(
      value => {
        entry.last = { value, atMs: this.#nowMs() }
        entry.freshUntilMs = this.#nowMs() + freshMs
        return value
      },
      error => {
        const { last } = entry
        const isUsable = last !== undefined && this.#nowMs() - last.atMs < staleMs
        entry.freshUntilMs = isUsable ? this.#nowMs() + freshMs : Number.NEGATIVE_INFINITY
        if (isUsable) return last.value
        throw error
      }
    )
    const entry: RecentAnswer<T> = {
      answer,
      freshUntilMs: Number.POSITIVE_INFINITY,
      last: known?.last
    }
    this.#entries.set(key, entry)
    return answer
  }

  /** Invalidates an entry. */
  delete(key: string): void {
    this.#entries.delete(key)
  }
}
