import { type Clock, RoundTrip } from '@ringset/base'
import { SmallMap } from '@ringset/base/collections'
import type { LogEntry } from '../types.ts'
import type { ProposeOutcome } from './replica-api.ts'

interface PendingProposal {
  readonly index: number
  readonly term: number
  readonly atMs: number
  readonly done: (outcome: ProposeOutcome) => void
}

/**
 * The minimum and maximum time after which a leader sends an uncommitted entry to its spare
 * followers.
 */
const overdueMinMs = 3
const overdueMaxMs = 50

/** Proposals of this replica that are not applied yet, by index. */
export class PendingProposals {
  readonly #proposals = new SmallMap<number, PendingProposal>()
  readonly #commitTime = new RoundTrip()

  add(proposal: PendingProposal): void {
    this.#proposals.set(proposal.index, proposal)
  }

  /** Whether this proposal has taken much longer than the earlier ones. */
  isOverdue(index: number, clock: Clock): boolean {
    const proposal = this.#proposals.get(index)
    if (proposal === undefined) return false
    return clock.nowMs() - proposal.atMs > this.#commitTime.timeoutMs(overdueMinMs, overdueMaxMs)
  }

  applied({ index, term }: LogEntry, results: readonly unknown[], clock: Clock): void {
    const proposal = this.#proposals.get(index)
    if (proposal === undefined) return
    this.#proposals.delete(index)
    this.#commitTime.sample(clock.nowMs() - proposal.atMs)
    proposal.done(proposal.term === term ? { results } : 'lost')
  }

  /**
   * Completes the pending proposals with an unknown outcome.
   * @param but the term in which this replica is the leader, if any. Its proposals are kept.
   */
  lose(but: number | undefined): void {
    for (const proposal of this.#proposals.values()) {
      if (proposal.term === but) continue
      this.#proposals.delete(proposal.index)
      proposal.done('lost')
    }
  }
}
