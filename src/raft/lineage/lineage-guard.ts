/*
 * Keeps the messages of other histories away from the Raft core.
 *
 * After a majority of disks has been rolled back, two logs can have different entries with the same
 * index and term, and Raft would silently mix them. To tell them apart, each leader starts a
 * *branch* with a random id. A log's list of branches is its *lineage* (lineage.ts).
 *
 * replica.ts passes every message through `send` or `admits`. Each message names the last branch of
 * its sender. If the receiver's log ends in the same branch, one log is a prefix of the other, so
 * the usual cost is one comparison. Otherwise the message must carry the sender's lineage; if it
 * does not, it is dropped and the two exchange lineages.
 *
 * Invariants:
 * - A peer whose log has diverged is a *rival*. A replica with a rival *halts*: it keeps its log
 *   and processes no Raft message, even after a restart.
 * - A halted replica resumes only when each rival has shown a compatible log, or when an operator
 *   has *refounded* the group, that is, chosen one history (refounding.ts).
 * - An *idle* log has only elections and housekeeping since the fork. Peers with such logs are
 *   ignored instead, as long as the other voters form a quorum. A halted replica with an idle log
 *   *yields*: it discards that log when a leader of the other history contacts it.
 * - A log from before a refounding never halts a replica that knows of the refounding.
 */

import type { Log } from '@ringset/base'
import { jointVote } from '../quorum.ts'
import { isFromLeader, type Membership, type RaftMessage, type ReplicaId } from '../types.ts'
import { commonIndex, isIdle, type LogLineage, relationOf } from './lineage.ts'
import type { LocalLineage } from './local-lineage.ts'

export interface GuardPorts {
  readonly id: ReplicaId
  readonly own: LocalLineage
  readonly log: Log
  /** The peers with diverged logs (rivals) that were known when the replica last stopped. */
  readonly rivals: readonly ReplicaId[]
  /** The other members of the group. */
  peers(): readonly ReplicaId[]
  membership(): Membership
  term(): number
  send(message: RaftMessage): void
  /** Called when the rivals change. The replica must persist them and halt while any exist. */
  onRivals(rivals: readonly ReplicaId[]): void
  /**
   * Called if the log belongs to an abandoned history. The replica must wait for a leader to
   * replace it.
   */
  onSuperseded(): void
  /** The replica must discard its log and rows, call `reset`, and wait for a leader to heal it. */
  onYield(leader: ReplicaId): void
}

/** How often a replica that knows of a fork asks its peers for their lineages. */
const askEveryMs = 500

/** Filters the messages of one replica by comparing its lineage with that of each peer. */
export class LineageGuard {
  rivals: readonly ReplicaId[]
  readonly #ports: GuardPorts
  /** The last branch of each peer, by replica id. */
  readonly #peerBranches: (number | undefined)[] = []
  /** The lineages of the peers whose logs ended in a different branch, as of their last message. */
  readonly #differing = new Map<ReplicaId, LogLineage>()
  /** The peers whose logs have diverged from this one, and whether each of those logs is idle. */
  readonly #diverged: Map<ReplicaId, boolean>
  #askAtMs = 0
  #violationTerm = -1

  constructor(ports: GuardPorts) {
    this.#ports = ports
    this.rivals = ports.rivals
    this.#diverged = new Map(ports.rivals.map(id => [id, false]))
    if (this.rivals.length > 0) ports.log.error('replica_halted', { rivals: this.rivals.join(' ') })
  }

  /** Sends a message with as much of the lineage as its receiver needs. */
  readonly send = (message: RaftMessage): void => {
    const { own, send } = this.#ports
    const peerBranch = this.#peerBranches[message.to]
    if (own.branch !== 0) message.branch = own.branch
    // Always attach the lineage to a vote request. Followers rarely hear from each other, so
    // `peerBranch` may be stale, and a dropped request would delay the election.
    const isUnsure = message.type === 'preVote' || message.type === 'vote'
    if (peerBranch !== own.branch || isUnsure || message.type === 'lineage') {
      message.lineage = own.copy()
    }
    send(message)
  }

  /** Compares the sender's log with this one. @returns whether Raft may process the message. */
  admits(message: RaftMessage): boolean {
    const { own } = this.#ports
    const { from, branch = 0 } = message
    this.#peerBranches[from] = branch
    if (own.damage !== undefined) return this.#admitsUncompared(message)
    const isRoutine = this.rivals.length === 0 && this.#differing.size === 0
    if (isRoutine && branch === own.branch && message.type !== 'lineage') return true
    const other = branch === own.branch ? own : message.lineage
    if (other === undefined) {
      this.#sendLineage(from, true)
      return false
    }
    this.#updateRivals(from, other)
    if (message.type === 'lineage') {
      if (message.wantsAnswer) this.#sendLineage(from, false)
      return false
    }
    if (this.#yieldsTo(message, other)) {
      this.#ports.onYield(from)
      return false
    }
    const isSafe =
      this.rivals.length === 0 && !this.#diverged.has(from) && this.#isSafe(message, other)
    if (!isSafe) this.#sendLineage(from, false)
    return isSafe
  }

  /**
   * A replica whose lineage is unreadable cannot compare logs. It applies nothing and waits to be
   * rebuilt (../damage/damage.ts), so it takes part without halting the others.
   */
  #admitsUncompared(message: RaftMessage): boolean {
    const { own } = this.#ports
    own.refoundedAt = Math.max(own.refoundedAt, message.lineage?.refoundedAt ?? 0)
    if (message.type === 'lineage' && message.wantsAnswer) this.#sendLineage(message.from, false)
    return message.type !== 'lineage' && this.rivals.length === 0
  }

  /**
   * Compares the known lineages again, because a branch was committed here. This halts a leader
   * that was elected without a known peer's entries, before it serves any request.
   */
  review(): void {
    for (const [peer, lineage] of [...this.#differing]) this.#updateRivals(peer, lineage)
  }

  /** Logs that Raft has rejected an admitted message. Peers retry, so it logs once per term. */
  reportViolation(peer: ReplicaId, rule: string): void {
    const term = this.#ports.term()
    if (term === this.#violationTerm) return
    this.#violationTerm = term
    this.#ports.log.error('raft_rule_violated', { peer, rule, term })
  }

  /** Forgets all peers, because this replica has refounded the group or discarded its log. */
  reset(): void {
    this.rivals = []
    this.#differing.clear()
    this.#diverged.clear()
  }

  /** Exchanges lineages while a fork is known, because no other message may cross it. */
  tick(nowMs: number): void {
    if (this.#diverged.size === 0 || nowMs < this.#askAtMs) return
    this.#askAtMs = nowMs + askEveryMs
    for (const peer of new Set([...this.rivals, ...this.#ports.peers()]))
      this.#sendLineage(peer, true)
  }

  #updateRivals(peer: ReplicaId, other: LogLineage): void {
    const { own, log } = this.#ports
    const wasSuperseded = this.#newestRefounding() > own.refoundedAt
    if (other === own) this.#differing.delete(peer)
    else this.#differing.set(peer, other)
    if (this.#newestRefounding() > own.refoundedAt) {
      if (wasSuperseded) return
      if (own.lastIndex > 0) log.warn('history_abandoned', { peer, lastIndex: own.lastIndex })
      this.rivals = []
      this.#diverged.clear()
      this.#ports.onSuperseded()
      return
    }
    const wasDiverged = this.#diverged.delete(peer)
    const isDiverged = other !== own && relationOf(own, other) === 'diverged'
    if (isDiverged) this.#diverged.set(peer, isIdle(other, own))
    const facts = { peer, commit: own.commit, peerCommit: other.commit }
    if (wasDiverged && !isDiverged) log.info('histories_agree', facts)
    const rivals = this.#mustHalt() ? [...this.#diverged.keys()].sort((a, b) => a - b) : []
    if (isDiverged && !wasDiverged && rivals.length === 0) log.warn('idle_history_ignored', facts)
    if (rivals.join() === this.rivals.join()) return
    if (rivals.length > this.rivals.length) {
      log.error('histories_diverged', { ...facts, common: commonIndex(own, other) })
    }
    this.rivals = rivals
    this.#ports.onRivals(rivals)
  }

  #mustHalt(): boolean {
    if (this.#diverged.size === 0) return false
    if ([...this.#diverged.values()].includes(false)) return true
    const { voters, outgoing } = this.#ports.membership()
    const votes = new Map([...this.#diverged.keys()].map(id => [id, false]))
    return jointVote(voters, outgoing, votes) === 'lost'
  }

  /**
   * Whether the sender is the leader of another history that has committed all of this log's
   * changes.
   */
  #yieldsTo(message: RaftMessage, other: LogLineage): boolean {
    const { own } = this.#ports
    if (!isFromLeader(message) || !this.rivals.includes(message.from)) return false
    return isIdle(own, other) && other.commit > commonIndex(own, other)
  }

  /** Whether it is safe to process a message from a peer that is not a rival. */
  #isSafe(message: RaftMessage, other: LogLineage): boolean {
    const { own, term } = this.#ports
    if (other.refoundedAt < this.#newestRefounding()) return isRequestForHealing(message)
    if (other === own || other.refoundedAt > own.refoundedAt) return true
    if (!isFromLeader(message) || message.term < term()) return true
    // Do not follow a leader whose entries conflict with ones that are committed here. It is not a
    // rival yet, but becomes one as soon as it commits them.
    return Math.min(own.commit, other.lastIndex) <= commonIndex(own, other)
  }

  #newestRefounding(): number {
    let newest = this.#ports.own.refoundedAt
    for (const { refoundedAt } of this.#differing.values()) newest = Math.max(newest, refoundedAt)
    return newest
  }

  #sendLineage(to: ReplicaId, wantsAnswer: boolean): void {
    const { id: from, term } = this.#ports
    this.send({ type: 'lineage', from, to, term: term(), wantsAnswer })
  }
}

/** Whether a message serves only to let the leader replace the sender's log. */
function isRequestForHealing(message: RaftMessage): boolean {
  if (message.type === 'appendAnswer') return message.quarantined && message.rejected
  if (message.type === 'heartbeatAnswer') return message.quarantined
  return message.type === 'snapshotAnswer' || message.type === 'readIndex'
}
