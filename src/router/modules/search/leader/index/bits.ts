/* Bit-level coding for posting lists. Bits fill each byte from its lowest to its highest. */

/** A reader or writer may touch this many bytes after its last bit. */
export const paddingBytes = 4

/** The position of a number's highest bit. */
export const log2 = (value: number): number => 31 - Math.clz32(value)

/** Writes into bytes that are all zero. */
export class BitWriter {
  position: number
  readonly #bytes: Uint8Array

  constructor(bytes: Uint8Array, position: number) {
    this.#bytes = bytes
    this.position = position
  }

  /** Writes the lowest `bits` bits of a value, at most 24. */
  fixed(value: number, bits: number): void {
    let rest = (value & ((1 << bits) - 1)) << (this.position & 7)
    for (let at = this.position >>> 3; rest !== 0; rest >>>= 8) this.#bytes[at++]! |= rest
    this.position += bits
  }

  /** A Rice code: `value >> bits` zeros, a one, and the lowest `bits` bits, at most 23. */
  rice(value: number, bits: number): void {
    this.position += value >>> bits
    this.fixed((value << 1) | 1, bits + 1)
  }

  /** An Elias gamma code, for a value of at least 1. It takes `2 * log2(value) + 1` bits. */
  gamma(value: number): void {
    this.position += log2(value)
    this.fixed((value << 1) | 1, log2(value) + 1)
  }
}

/** Reads what `BitWriter` has written. It trusts the bytes. */
export class BitReader {
  position: number
  readonly #bytes: Uint8Array

  constructor(bytes: Uint8Array, position: number) {
    this.#bytes = bytes
    this.position = position
  }

  fixed(bits: number): number {
    const value = this.#window() & ((1 << bits) - 1)
    this.position += bits
    return value
  }

  rice(bits: number): number {
    return (this.#zeros() << bits) | this.fixed(bits)
  }

  gamma(): number {
    const bits = this.#zeros()
    return (1 << bits) | this.fixed(bits)
  }

  /** Skips to just after the next one. @returns the number of zeros before it. */
  #zeros(): number {
    const start = this.position
    let window = this.#window()
    for (; window === 0; window = this.#window()) this.position += 24
    this.position += log2(window & -window) + 1
    return this.position - start - 1
  }

  /** The next 24 bits. */
  #window(): number {
    const bytes = this.#bytes
    const at = this.position >>> 3
    const word =
      bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
    return (word >>> (this.position & 7)) & 0xffffff
  }
}
