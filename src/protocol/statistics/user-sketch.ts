import { emptyHash, extendHash, hashValue } from '@ringset/base/encoding'

/**
 * The number of registers is part of the stored format. With one character for each register, a
 * sketch fits in a record.
 */
const registerCount = 3_600
/** The maximum register value. The text form uses one letter for each nonzero value. */
const rankMax = 26
const beforeLetters = 'A'.charCodeAt(0) - 1
/** Makes the rank of a uid independent of its register. */
const rankSalt = 0x9e3779b9

/** The relative standard error of `UserSketch.estimate`. It is lower for a few thousand users. */
export const sketchError = 1.04 / Math.sqrt(registerCount)

/**
 * Estimates the number of distinct users without storing their uids, using HyperLogLog (Flajolet,
 * Fusy, Gandouet and Meunier 2007). Adding a user again, or merging a sketch again, has no effect.
 */
export class UserSketch {
  readonly #registers = new Uint8Array(registerCount)

  /** The inverse of `toText`. Ignores characters that are not part of the format. */
  static fromText(text: string): UserSketch {
    const sketch = new UserSketch()
    let at = 0
    let zeros = 0
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      if (code >= 0x30 && code <= 0x39) zeros = 10 * zeros + code - 0x30
      else if (code > beforeLetters && code <= beforeLetters + rankMax) {
        at += zeros
        zeros = 0
        sketch.#registers[at++] = code - beforeLetters
      }
    }
    return sketch
  }

  /** Returns whether the sketch has changed. */
  add(uid: string): boolean {
    const state = extendHash(emptyHash, uid)
    const at = hashValue(state) % registerCount
    const rank = Math.min(Math.clz32(hashValue(state ^ rankSalt)) + 1, rankMax)
    if (rank <= this.#registers[at]!) return false
    this.#registers[at] = rank
    return true
  }

  /** Merges another sketch into this sketch, and returns `this`. */
  merge(other: UserSketch): this {
    const [own, others] = [this.#registers, other.#registers]
    for (let i = 0; i < registerCount; i++) if (others[i]! > own[i]!) own[i] = others[i]!
    return this
  }

  /**
   * Estimates the number of users with the improved estimator of Ertl 2017 ("New cardinality
   * estimation algorithms for HyperLogLog sketches"). Its correction for full registers is omitted,
   * because it matters only above a billion users.
   */
  estimate(): number {
    const counts = new Uint32Array(rankMax + 1)
    for (const rank of this.#registers) counts[rank]!++
    if (counts[0] === registerCount) return 0
    let sum = registerCount * sigma(counts[0]! / registerCount)
    for (let rank = 1; rank <= rankMax; rank++) sum += counts[rank]! / 2 ** rank
    return Math.round(registerCount ** 2 / (2 * Math.LN2 * sum))
  }

  /** Encodes each nonzero register as a letter, preceded by the count of empty ones before it. */
  toText(): string {
    let text = ''
    let zeros = 0
    for (const rank of this.#registers) {
      if (rank > 0) text += `${zeros || ''}${String.fromCharCode(beforeLetters + rank)}`
      zeros = rank > 0 ? 0 : zeros + 1
    }
    return text
  }
}

/**
 * The series x + Σ x^(2^k) · 2^(k−1), for k from 1.
 * @param share the value of x, in [0, 1).
 */
function sigma(share: number): number {
  let sum = share
  for (let power = share ** 2, weight = 1; power > 0; power **= 2, weight *= 2) {
    sum += power * weight
  }
  return sum
}
