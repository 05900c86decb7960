import type { Prng } from '@ringset/base'

const oddNumbers = [
  ...[0, 1, -1, 0.5, 127, 128, 255, 256, 65_535, 65_536],
  ...[2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 48 - 1, 2 ** 53 - 1, 1e308]
]
const oddTexts = [
  ...['', ' ', '\0', '\r\n', '\ud800', '😀', '\u202e', '%', '%00', '%ff', '..', '../..', '/', '*'],
  ...['__proto__', 'constructor', 'toString', '-1', '1e999', 'null', '#', '+', '"', '\\', '[', ':'],
  ...['p2p/', 'group/', 'room/lobby', 'group/team', 'bob', 'http://[', 'https://a.invalid/'],
  ...[65, 300, 5_000].map(length => 'x'.repeat(length))
]
const oddBytes = [0, 1, 0x0a, 0x0d, 0x20, 0x25, 0x7f, 0x80, 0xc1, 0xfe, 0xff]

/**
 * The random choices of one exchange. An exchange passes each of its layers through `value`, `text`
 * or `bytes` before it frames that layer, so that a mutation also reaches the inner parsers.
 */
export class Mutator {
  readonly #random: Prng
  readonly #rate: number

  /** @param rate probability of each mutation; with 0, the exchange is valid. */
  constructor(random: Prng, rate: number) {
    this.#random = random
    this.#rate = rate
  }

  below(bound: number): number {
    return this.#random.below(bound)
  }

  chance(probability: number): boolean {
    return this.#random.float() < probability
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!
  }

  /** From 1 to `most` results. */
  some<T>(most: number, make: (index: number) => T): T[] {
    return Array.from({ length: 1 + this.below(most) }, (_, index) => make(index))
  }

  /** Whether to deviate at this place. @param weight multiplies the rate. */
  mutates(weight = 1): boolean {
    return this.chance(this.#rate * weight)
  }

  /** `usual`, or sometimes one of `others`. */
  or<T>(usual: T, others: readonly T[]): T {
    return this.mutates() ? this.pick(others) : usual
  }

  text(text: string): string {
    if (!this.mutates()) return text
    const at = this.below(text.length + 1)
    const odd = this.pick(oddTexts)
    return this.chance(0.5) ? odd : text.slice(0, at) + odd + text.slice(at + this.below(3))
  }

  /**
   * A copy with mutated leaf values. @param isTyped keeps the types, for an encoder that needs
   * them.
   */
  value<T>(value: T, isTyped: boolean): T {
    if (!isTyped && this.mutates(0.3)) {
      const nested = JSON.parse(`${'['.repeat(200)}${']'.repeat(200)}`)
      return this.pick([null, undefined, true, 7, 'text', [], {}, [value], nested])
    }
    if (typeof value === 'string') return this.text(value) as T
    if (typeof value === 'number') return this.or<number>(value, oddNumbers) as T
    if (typeof value === 'boolean') return this.or<boolean>(value, [!value]) as T
    if (value instanceof Uint8Array) return this.bytes(Buffer.from(value)) as T
    if (Array.isArray(value)) {
      const items = Array(this.or(1, [0, 2, 101])).fill(value.map(it => this.value(it, isTyped)))
      return items.flat() as T
    }
    if (typeof value !== 'object' || value === null) return value
    const fields = Object.entries(value).map(([name, field]) => [name, this.value(field, isTyped)])
    if (!isTyped && this.mutates(0.5)) fields.push([this.pick(oddTexts), this.pick(oddTexts)])
    return Object.fromEntries(fields)
  }

  /** The encoding of a mutated value, or of the original if the encoder refuses the mutation. */
  encoded<T>(value: T, encode: (value: T) => Buffer): Buffer {
    const mutated = this.value(value, true)
    try {
      return encode(mutated)
    } catch {
      return encode(value)
    }
  }

  bytes(given: Buffer | string, weight = 1): Buffer {
    let bytes: Buffer = Buffer.from(given)
    if (!this.mutates(weight)) return bytes
    do bytes = this.#change(bytes)
    while (this.chance(0.4))
    return bytes
  }

  noise(sizeBytes: number): Buffer {
    return Buffer.from(Array.from({ length: sizeBytes }, () => this.below(256)))
  }

  #change(bytes: Buffer): Buffer {
    // Most formats begin with their lengths and types.
    const at = this.below(this.chance(0.3) ? Math.min(bytes.length, 12) : bytes.length)
    const part = bytes.subarray(at, at + 1 + this.below(16))
    const replace = (count: number, others: Uint8Array) =>
      Buffer.concat([bytes.subarray(0, at), others, bytes.subarray(at + count)])
    return this.pick([
      () => replace(1, Buffer.from([(bytes[at] ?? 0) ^ (1 << this.below(8))])),
      () => replace(1, Buffer.from([this.pick(oddBytes)])),
      () => replace(4, Buffer.alloc(4, this.pick(oddBytes))),
      () => replace(part.length, this.noise(part.length)),
      () => replace(part.length, Buffer.alloc(0)),
      () => replace(0, Buffer.concat(Array(this.pick([1, 3, 2_000])).fill(part))),
      () => replace(0, Buffer.from(this.pick(oddTexts))),
      () => bytes.subarray(0, at)
    ])()
  }
}
