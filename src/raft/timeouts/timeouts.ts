import type { Raft } from '../raft.ts'
import type { ReplicaOptions } from '../replica/replica-api.ts'
import type { ReplicaId } from '../types.ts'
import { DiskDelay } from './disk-delay.ts'
import { Distance } from './distance.ts'
import { Starvation } from './starvation.ts'

/**
 * On a machine with more work than cores, the leader's stalls come first and are longer than this
 * replica's. So waiting for a CPU lengthens the timeouts before `Starvation` has seen a stall.
 */
function contentionFactor(cpuWait: number): number {
  if (cpuWait < 0.25) return 1
  if (cpuWait < 0.35) return 2
  return cpuWait < 0.5 ? 4 : 8
}

/** Lengthens a replica's timeouts for a slow CPU, network or disk. */
export class Timeouts {
  readonly starvation: Starvation
  readonly distance: Distance
  readonly diskDelay: DiskDelay
  readonly #options: ReplicaOptions

  constructor(options: ReplicaOptions, nowMs: number) {
    const { config, tickMs } = options
    const electionMs = config.electionTicks * tickMs
    this.#options = options
    this.distance = new Distance(electionMs, id => options.roundTripMs?.(id))
    this.diskDelay = new DiskDelay(electionMs)
    this.starvation = new Starvation(nowMs, (electionMs + config.heartbeatTicks * tickMs) / 2)
  }

  /**
   * Updates the core's timeout factor.
   * @param ofZone the factor for a replica in a drained zone.
   */
  tick(nowMs: number, raft: Raft, isLeader: boolean, ofZone: number): void {
    this.starvation.tick(nowMs)
    if (nowMs >= this.distance.checkAtMs) this.#checkDistance(nowMs, raft)
    const contention = contentionFactor(this.#options.cpuWait?.() ?? 0)
    const factor = Math.max(this.starvation.factor, this.distance.factor, contention)
    // A slow disk or a drained zone does not lengthen a leader's timeouts: the leader must notice
    // quickly that it should transfer leadership.
    raft.timeoutFactor = isLeader ? factor : ofZone * Math.max(factor, this.diskDelay.factor)
  }

  /**
   * Only the queueing delays to the leader and to the fastest majority count, so that one congested
   * link does not delay a failover among the others.
   */
  #checkDistance(nowMs: number, raft: Raft): void {
    const { membership, leader } = raft.status()
    const { voters } = membership
    const queueOf = (id: ReplicaId): number => this.#options.queueMs?.(id) ?? 0
    const ofMajority = voters.map(queueOf).sort((a, b) => a - b)[voters.length >> 1] ?? 0
    this.distance.check(nowMs, voters, Math.max(ofMajority, queueOf(leader)))
  }
}
