import { Prng } from '@ringset/base'
import { Mutator } from '../mutator.ts'
import { Timeline } from './timeline.ts'

/**
 * How the server misbehaves.
 * - `outage`: it refuses with temporary errors, closes, resets and stalls.
 * - `limit`: it refuses everything for a while, as for an address that is over its rate limit.
 * - `garbage`: as `outage`, but it also sends any error, wrong values and invalid bytes.
 */
export type Mode = 'outage' | 'limit' | 'garbage'

const endings = ['close', 'reset', 'stall'] as const

/** The sending side of one protocol layer of a connection. */
export interface Wire {
  write(bytes: Buffer): void
  /** Closes the connection. Later writes are dropped. */
  end(ending: (typeof endings)[number]): void
}

/** Encodes what a server sends in one step. Without a fault, the mutator changes nothing. */
export type Encode = (mutator: Mutator) => Buffer

/** Decides which steps of a server fail, and how. After the last fault, the server works. */
export class Faults {
  readonly mode: Mode
  /** Randomness for choices other than faults. */
  readonly random: Mutator
  /** The faults so far, for the report of a failure. */
  readonly trace: string[] = []
  /** The latest steps, with or without a fault. */
  readonly steps = new Timeline()
  readonly #mutator: Mutator
  readonly #probability: number
  readonly #limitMs: number
  #limitEndMs = 0
  #left: number

  /** @param limitMs how long the server refuses in the mode `limit`. */
  constructor(seed: number, mode: Mode, limitMs: number) {
    const prng = new Prng(seed, 'faults')
    this.mode = mode
    this.random = new Mutator(prng, 0)
    this.#mutator = new Mutator(prng, mode === 'garbage' ? this.random.pick([0.1, 0.3]) : 0)
    // A high probability makes faults hit the handshakes, and a low one lets them reach later
    // steps.
    this.#probability = this.random.pick([0.5, 0.25, 0.1])
    this.#limitMs = limitMs
    this.#left = { outage: 3, limit: 1, garbage: 12 }[mode]
  }

  /**
   * Sends the bytes of one step, or a fault instead.
   * @param refusal how the protocol refuses at this step; undefined if the step only carries the
   * bytes of another layer.
   */
  send(step: string, wire: Wire, encode: Encode, refusal?: Encode): void {
    const { random } = this
    const fault = this.#next(refusal !== undefined)
    this.steps.add(step)
    if (fault !== undefined) this.trace.push(`${step}: ${fault}`)
    if (fault === undefined) wire.write(encode(random))
    else if (fault === 'values') wire.write(encode(this.#mutator))
    else if (fault === 'bytes') wire.write(this.#mutator.bytes(encode(random), 10))
    else if (fault === 'refusal') {
      wire.write(refusal!(this.#mutator))
      if (random.chance(0.5)) wire.end('close')
    } else {
      const bytes = encode(random)
      wire.write(bytes.subarray(0, random.pick([0, random.below(bytes.length + 1), bytes.length])))
      wire.end(fault)
    }
  }

  #next(canRefuse: boolean) {
    const { random, mode } = this
    if (mode === 'limit' && !canRefuse) return undefined
    if (performance.now() < this.#limitEndMs) return 'refusal'
    if (this.#left === 0 || !random.chance(this.#probability / (canRefuse ? 1 : 4)))
      return undefined
    this.#left--
    if (mode === 'limit') this.#limitEndMs = performance.now() + this.#limitMs
    if (mode === 'garbage' && random.chance(0.8)) return random.chance(0.85) ? 'values' : 'bytes'
    return mode === 'limit' || (canRefuse && random.chance(0.5)) ? 'refusal' : random.pick(endings)
  }
}
