import { type ErrorCode, RingsetError } from '@ringset/base'
import type { MemberChange, Members, ResponseOf } from '@ringset/control/interface'
import {
  type MembershipTarget,
  type RaftStatus,
  type Refusal,
  type ReplicaApi,
  type ReplicaId,
  successorOf,
  withLearner,
  without,
  withVoter
} from '@ringset/raft'
import { comparisonStatus } from './node-report.ts'

/** The result of a leadership transfer. */
export type HandOver = ResponseOf<'transferLeadership'>

export interface OperatorPorts {
  nowMs(): number
  /** Waits briefly, so that the replica can make progress. */
  pause(): Promise<void>
  /** Called when the replica has something to flush. */
  wake(): void
}

const handOverMs = 3_000
const changeMs = 5_000

const targets: Record<
  MemberChange,
  (status: RaftStatus, id: ReplicaId) => MembershipTarget | undefined
> = { add: withLearner, promote: withVoter, remove: without }

/** Executes an operator's Raft group changes on the leader, and waits until they are complete. */
export class RaftGroupOperator {
  readonly #replica: ReplicaApi
  readonly #ports: OperatorPorts

  constructor(replica: ReplicaApi, ports: OperatorPorts) {
    this.#replica = replica
    this.#ports = ports
  }

  /** Throws the errors of `successorOf`, REPLICA_OUTVOTED and HAND_OVER_FAILED. */
  async handOver(to: ReplicaId | undefined): Promise<HandOver> {
    const before = this.#replica.status()
    const target = successorOf(before, to)
    const { id: from, term } = before
    if (target === from) return { from, to: from, term, gapMs: 0 }
    if (to !== undefined) this.#mustNotBeOutvoted(to)
    const startMs = this.#ports.nowMs()
    this.#started(this.#replica.handOverLeadership(target))
    for (;;) {
      const now = this.#replica.status()
      const gapMs = this.#ports.nowMs() - startMs
      // Proposals were rejected from the start of the hand-over, so a higher commit index belongs
      // to the first entry of the new leader.
      if (now.role !== 'leader' && now.leader !== 0 && now.commit > before.lastIndex) {
        return { from, to: now.leader, term: now.term, gapMs }
      }
      const givenUp = now.role === 'leader' && now.handingOverTo !== target
      if (givenUp || gapMs > handOverMs) {
        const text = `replica ${target} did not take over within ${Math.round(gapMs)} ms`
        throw new RingsetError('HAND_OVER_FAILED', text, { from, to: target })
      }
      await this.#ports.pause()
    }
  }

  /**
   * Requests a comparison of the replicas' rows. Throws NOT_LEADER. With `chosen`, it also throws
   * REPLICA_UNKNOWN, REPLICA_DOWN and USAGE.
   */
  compare(requested: number | undefined, chosen?: ReplicaId): ResponseOf<'compareReplicas'> {
    if (chosen !== undefined && requested === undefined) this.#mustBeChoosable(chosen)
    const pass = this.#replica.compare(requested, chosen)
    if (pass === undefined) throw new RingsetError('NOT_LEADER')
    return { pass, comparison: comparisonStatus(this.#replica) }
  }

  /** Throws the change's validation errors, PROPOSAL_DROPPED if leadership was lost, or TIMEOUT. */
  async change(change: MemberChange, id: ReplicaId): Promise<Members & { changed: boolean }> {
    const target = targets[change](this.#replica.status(), id)
    if (target === undefined) return { changed: false, ...membersOf(this.#replica.status()) }
    const { term } = this.#replica.status()
    this.#started(this.#replica.changeMembers(target))
    const endMs = this.#ports.nowMs() + changeMs
    for (;;) {
      const now = this.#replica.status()
      if (now.role !== 'leader' || now.term !== term) {
        throw new RingsetError('PROPOSAL_DROPPED', 'leadership was lost during the change')
      }
      if (!now.changing) return { changed: true, ...membersOf(now) }
      if (this.#ports.nowMs() > endMs) {
        const text = `the change was not committed within ${changeMs} ms: a majority is not responding`
        throw new RingsetError('TIMEOUT', text)
      }
      await this.#ports.pause()
    }
  }

  /** A choice overwrites rows, so the operator must have seen a pass that reports them. */
  #mustBeChoosable(replica: ReplicaId): void {
    const { membership, progress } = this.#replica.status()
    const peer = progress.find(({ id }) => id === replica)
    if (peer === undefined || !membership.voters.includes(replica)) {
      throw new RingsetError('REPLICA_UNKNOWN', `replica ${replica} is not a voter`, { replica })
    }
    if (!this.#replica.comparison().isDiffering) {
      throw new RingsetError('USAGE', 'no dispute is open, so there is nothing to settle')
    }
    if (replica !== this.#replica.status().id && (!peer.reachable || peer.quarantined)) {
      throw new RingsetError('REPLICA_DOWN', `replica ${replica} cannot be compared`, { replica })
    }
  }

  /** An outvoted replica would give leadership away at once, unless every voter is outvoted. */
  #mustNotBeOutvoted(to: ReplicaId): void {
    const outvoted = this.#replica.comparison().outvoted
    const hasSoundVoter = this.#replica
      .status()
      .membership.voters.some(id => !outvoted.includes(id))
    if (!outvoted.includes(to) || !hasSoundVoter) return
    throw new RingsetError('REPLICA_OUTVOTED', `a majority contradicts replica ${to}`, {
      replica: to
    })
  }

  #started(refusal: Refusal | undefined): void {
    if (refusal !== undefined) {
      throw new RingsetError(codeOf[refusal], `the group rejected the change: ${refusal}`, {
        refusal
      })
    }
    this.#ports.wake()
  }
}

const codeOf: Record<Refusal, ErrorCode> = {
  notLeader: 'NOT_LEADER',
  handingOver: 'CHANGE_PENDING',
  changePending: 'CHANGE_PENDING',
  notReady: 'CHANGE_PENDING',
  notMember: 'REPLICA_UNKNOWN',
  unsafe: 'QUORUM_AT_RISK',
  overloaded: 'OVERLOADED'
}

function membersOf({ membership }: RaftStatus): Members {
  return { voters: [...membership.voters], learners: [...membership.learners] }
}
