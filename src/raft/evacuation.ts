import { backoffMs } from '@ringset/base'
import { canTakeOver, fittest } from './operator-rules.ts'
import type { RaftCore, RaftStatus } from './raft-api.ts'
import type { RaftMessage, ReplicaId } from './types.ts'

type IsAvoided = (id: ReplicaId) => boolean

export interface EvacuationPorts {
  readonly id: ReplicaId
  readonly isDrained: IsAvoided
  raft(): RaftCore
  onReplacing(leader: ReplicaId): void
}

/** How long a drained leader has to hand over before a follower forces an election. */
const handOverWithinMs = 3_000
/** Delay between followers' attempts to depose a drained leader, which avoids split votes. */
const staggerMs = 1_000
/** The pause after a failed hand-over, since the leader refuses proposals during each attempt. */
const handOverPauseMs = 2_000
/** The maximum backoff factor. The delay doubles with each attempt. */
const backoffMax = 32
/** Earlier attempts are forgotten after this time without a drained leader. */
const forgetAfterMs = 10_000
/** The election timeout multiplier for a drained replica, so that others campaign first. */
const drainedTimeoutFactor = 3

/**
 * Moves leadership out of the zones that an operator has drained. A drained leader transfers
 * leadership. If it is too slow even for that, a follower outside the zone forces an election.
 * Drained replicas still vote, and lead if no other replica can. Safety does not depend on any of
 * this.
 */
export class Evacuation {
  readonly #ports: EvacuationPorts
  readonly #unreachable = new Set<ReplicaId>()
  /** When a drained replica started leading, or when the last attempt was made. */
  #sinceMs: number | undefined
  #drainedLedAtMs = 0
  #attempts = 0

  constructor(ports: EvacuationPorts) {
    this.#ports = ports
  }

  /** The multiplier for this replica's election timeout while it is not the leader. */
  get timeoutFactor(): number {
    return this.#ports.isDrained(this.#ports.id) ? drainedTimeoutFactor : 1
  }

  peer(id: ReplicaId, isUp: boolean): void {
    if (isUp) this.#unreachable.delete(id)
    else this.#unreachable.add(id)
  }

  /** This replica's position in the order in which `voters` campaign. Drained voters go last. */
  rankAmong(voters: readonly ReplicaId[]): number {
    const { id, isDrained } = this.#ports
    return voters.toSorted((a, b) => Number(isDrained(a)) - Number(isDrained(b))).indexOf(id)
  }

  /**
   * Returns a `status` in which no drained replica accepts leadership, whatever it has reported.
   */
  corrected(status: RaftStatus): RaftStatus {
    const { isDrained } = this.#ports
    if (!status.progress.some(({ id }) => isDrained(id))) return status
    const progress = status.progress.map(peer => {
      return { ...peer, willing: peer.willing && !isDrained(peer.id) }
    })
    return { ...status, progress }
  }

  /**
   * Moves the leadership away from a drained leader when that is due.
   * @param isReluctant true if this replica should avoid leadership, for any reason.
   */
  tick(nowMs: number, leader: ReplicaId, isReluctant: boolean): void {
    const { id, isDrained, raft } = this.#ports
    if (leader === 0 || !isDrained(leader)) {
      this.#sinceMs = undefined
      if (nowMs > this.#drainedLedAtMs + forgetAfterMs) this.#attempts = 0
      return
    }
    this.#drainedLedAtMs = nowMs
    this.#sinceMs ??= nowMs
    const status = this.corrected(raft().status())
    const backoff = backoffMs(this.#attempts, 1, backoffMax)
    const waitMs =
      leader === id
        ? (backoff - 1) * handOverPauseMs
        : backoff * handOverWithinMs + this.rankAmong(status.membership.voters) * staggerMs
    if (nowMs < this.#sinceMs + waitMs) return
    const hasTried =
      leader === id ? this.#handOver(status) : !isReluctant && this.replaceLeader(isDrained)
    if (!hasTried) return
    this.#sinceMs = nowMs
    this.#attempts++
  }

  #handOver(status: RaftStatus): boolean {
    const to = fittest(status)?.id
    if (to === undefined || !canTakeOver(status, to)) return false
    return this.#ports.raft().handOverLeadership(to) === undefined
  }

  /** See `ReplicaApi.replaceLeader`. @returns whether this replica has campaigned. */
  replaceLeader(isAvoided: IsAvoided): boolean {
    const raft = this.#ports.raft()
    const { id, leader, term, membership } = raft.status()
    if (leader === 0 || !isAvoided(leader) || isAvoided(id)) return false
    const { voters } = membership
    const others = voters.filter(voter => !isAvoided(voter) && !this.#unreachable.has(voter))
    if (2 * others.length <= voters.length) return false
    raft.replaceLeader()
    if (raft.status().term === term) return false
    this.#ports.onReplacing(leader)
    return true
  }

  /**
   * Call this after the core has processed a message. A candidate that has deposed the leader may
   * lack entries. A follower that refused its vote for that reason campaigns at once, so that the
   * group does not wait for an election timeout.
   *
   * @param ledBefore whether this replica was the leader before the message.
   */
  stepped(message: RaftMessage, ledBefore: boolean): void {
    if (message.type !== 'vote' || !message.force || ledBefore) return
    const { id, isDrained, raft } = this.#ports
    const { term, vote, leader } = raft().status()
    if (term === message.term && vote === 0 && leader === 0 && !isDrained(id)) raft().campaign()
  }
}
