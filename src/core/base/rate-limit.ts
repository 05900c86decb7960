import { RingsetError } from './errors.ts'
import { type Live, present } from './live-options.ts'
import { TokenBucket, TokenBuckets } from './token-bucket.ts'

/** Limit of the keys with a bucket; the one that was used longest ago is forgotten. */
const keysMax = 100_000

/** Limits events per key and minute. Keys are kept in memory, so their length must be bounded. */
export class RateLimit {
  readonly #nowMs: () => number
  readonly #buckets: TokenBuckets<TokenBucket>

  /** @param burst events that may follow a pause at once. */
  constructor(perMinute: Live<number>, nowMs: () => number, burst = perMinute) {
    this.#nowMs = nowMs
    const rate = {
      get perSecond() {
        return present(perMinute) / 60
      },
      get capacity() {
        return present(burst)
      }
    }
    this.#buckets = new TokenBuckets(rate, TokenBucket, keysMax)
  }

  /** Counts one event. Throws RATE_LIMITED with `retryAfterMs` if there were too many. */
  take(key: string): void {
    const retryAfterMs = this.tryTake(key)
    if (retryAfterMs > 0)
      throw new RingsetError('RATE_LIMITED', 'too many requests', { retryAfterMs })
  }

  /** Counts one event and returns 0, or returns the milliseconds until the next one may happen. */
  tryTake(key: string): number {
    const nowMs = this.#nowMs()
    const bucket = this.#buckets.of(key, nowMs)
    return bucket.take(nowMs) > 0 ? 0 : bucket.waitMs
  }

  /** Counts events that have happened. Later ones wait until the excess has passed. */
  charge(key: string, count: number): void {
    this.#buckets.of(key, this.#nowMs()).tokens -= count
  }

  /** The last event of this key does not count. */
  giveBack(key: string): void {
    this.#buckets.find(key)?.add(1)
  }
}

/**
 * The part of a client address that counts for limits: an IPv6 client has a network of 64 bits, and
 * can use any address in it. The result is short for any text: a proxy may forward what a client
 * claims.
 */
export function networkOf(address: string): string {
  const plain = address.replace(/^::ffff:(?=\d+\.)/i, '').replace(/%.*$/, '')
  // A copy: a part of a string keeps the whole string, such as a large header, in memory.
  if (/^[\d.]{7,15}$/.test(plain)) return plain.split('.').map(Number).join('.')
  if (!/^[\da-f:.]{2,45}$/i.test(plain)) return 'unknown'
  const [head = '', tail] = plain.split('::')
  const groups = head === '' ? [] : head.split(':')
  const last = tail ? tail.split(':') : []
  const missing = tail === undefined ? 0 : Math.max(0, 8 - groups.length - last.length)
  const all = [...groups, ...Array(missing).fill('0'), ...last]
  return `${all.slice(0, 4).join(':')}::/64`
}
