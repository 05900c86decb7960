import type { ReplicaId } from '../types.ts'

/**
 * Round trips that an election timeout must cover: two for the election, and a margin so that
 * randomized timeouts differ by more than a message's travel time.
 */
const roundTripsPerTimeout = 4
const factorMax = 8
/**
 * The timeout covers this multiple of a link's queueing delay, because individual messages can wait
 * several times longer than the measured delay.
 */
const queuesPerTimeout = 4
const queueFactorMax = 32
const checkEveryMs = 500

/**
 * Lengthens the timeouts of a replica whose voters are far away, or whose heartbeats wait behind
 * other data on a slow link. Timeouts that suit a local network would depose healthy leaders there.
 */
export class Distance {
  /** Multiplier for the election timeout and the check-quorum interval. */
  factor = 1
  /** The round trip to the farthest voter. */
  roundTripMs = 0
  checkAtMs = 0
  readonly #electionMs: number
  readonly #measure: (id: ReplicaId) => number | undefined
  /** The last round-trip time to each voter, kept while it is down in case of an election. */
  #known = new Map<ReplicaId, number>()

  constructor(electionMs: number, measure: (id: ReplicaId) => number | undefined) {
    this.#electionMs = electionMs
    this.#measure = measure
  }

  /**
   * Recomputes `factor`. The replica calls this once `checkAtMs` is reached.
   * @param queueMs the links' queueing delay: see `ReplicaOptions.queueMs`.
   */
  check(nowMs: number, voters: readonly ReplicaId[], queueMs = 0): void {
    this.checkAtMs = nowMs + checkEveryMs
    this.#known = new Map(voters.map(id => [id, this.#measure(id) ?? this.#known.get(id) ?? 0]))
    this.roundTripMs = Math.max(0, ...this.#known.values())
    const needed = Math.ceil((roundTripsPerTimeout * this.roundTripMs) / this.#electionMs)
    const forQueue = Math.ceil((queuesPerTimeout * queueMs) / this.#electionMs)
    this.factor = Math.max(Math.min(needed, factorMax), Math.min(forQueue, queueFactorMax), 1)
  }
}
