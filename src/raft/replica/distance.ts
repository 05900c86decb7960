import type { ReplicaId } from '../types.ts'

/** An election needs two round trips, and its random part must exceed the time of a message. */
const roundTripsPerTimeout = 4
const factorMax = 8
const checkEveryMs = 500

/** Lengthens the timeouts of a replica whose voters are far away (ADR 243). */
export class Distance {
  /** For the election timeout and the check of the quorum. */
  factor = 1
  /** To the farthest voter. */
  roundTripMs = 0
  checkAtMs = 0
  readonly #electionMs: number
  readonly #measure: (id: ReplicaId) => number | undefined
  /** The last value stays while a voter is down, because an election may follow. */
  #known = new Map<ReplicaId, number>()

  constructor(electionMs: number, measure: (id: ReplicaId) => number | undefined) {
    this.#electionMs = electionMs
    this.#measure = measure
  }

  /** Call it from `checkAtMs` on. */
  check(nowMs: number, voters: readonly ReplicaId[]): void {
    this.checkAtMs = nowMs + checkEveryMs
    this.#known = new Map(voters.map(id => [id, this.#measure(id) ?? this.#known.get(id) ?? 0]))
    this.roundTripMs = Math.max(0, ...this.#known.values())
    const needed = Math.ceil((roundTripsPerTimeout * this.roundTripMs) / this.#electionMs)
    this.factor = Math.min(Math.max(needed, 1), factorMax)
  }
}
