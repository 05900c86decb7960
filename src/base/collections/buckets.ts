export interface Distribution {
  readonly count: number
  readonly mean: number
  /** The median, estimated from power-of-two buckets, so it may be up to twice too high. */
  readonly p50: number
  readonly p99: number
  readonly max: number
}

const lowestPower = -7
/**
 * The bucket bounds, 2^-7 to 2^24. They cover fractions of a millisecond to hours, and single items
 * to millions.
 */
const bounds: readonly number[] = Array.from({ length: 32 }, (_, i) => 2 ** (i + lowestPower))

/**
 * A histogram with power-of-two bucket bounds. The last bucket is unbounded, and negative values go
 * into the first.
 */
export class Buckets {
  readonly #counts = new Float64Array(bounds.length + 1)
  #count = 0
  #sum = 0
  #max = 0

  observe(value: number): void {
    this.#counts[bucketOf(value)]! += 1
    this.#count += 1
    this.#sum += value
    if (value > this.#max) this.#max = value
  }

  /** The number of values in each bucket, for `add`. */
  counts(): number[] {
    return [...this.#counts]
  }

  /** Merges another histogram's `counts`. Each value is treated as its bucket's upper bound. */
  add(counts: readonly number[]): void {
    for (const [i, count] of counts.slice(0, this.#counts.length).entries()) {
      if (count === 0) continue
      const bound = bounds[i] ?? bounds.at(-1)!
      this.#counts[i]! += count
      this.#count += count
      this.#sum += count * bound
      this.#max = Math.max(this.#max, bound)
    }
  }

  get count(): number {
    return this.#count
  }

  get sum(): number {
    return this.#sum
  }

  /** For each bound, the number of values that do not exceed it. */
  cumulative(): { bound: number; count: number }[] {
    let count = 0
    return bounds.map((bound, i) => {
      count += this.#counts[i]!
      return { bound, count }
    })
  }

  summary(): Distribution {
    const count = this.#count
    if (count === 0) return { count: 0, mean: 0, p50: 0, p99: 0, max: 0 }
    const mean = this.#sum / count
    return { count, mean, p50: this.#quantile(0.5), p99: this.#quantile(0.99), max: this.#max }
  }

  #quantile(share: number): number {
    let left = share * this.#count
    for (let i = 0; i < bounds.length; i++) {
      left -= this.#counts[i]!
      if (left <= 0) return Math.min(bounds[i]!, this.#max)
    }
    return this.#max
  }
}

function bucketOf(value: number): number {
  if (!(value > bounds[0]!)) return 0
  return Math.min(bounds.length, Math.ceil(Math.log2(value)) - lowestPower)
}
