import type { Entry } from '../types.ts'
import type { ProposeOutcome } from './replica-api.ts'

interface PendingProposal {
  readonly term: number
  readonly done: (outcome: ProposeOutcome) => void
}

/** Proposals of this replica that are not applied yet, by index. */
export class PendingProposals {
  readonly #proposals = new Map<number, PendingProposal>()

  add(index: number, term: number, done: (outcome: ProposeOutcome) => void): void {
    this.#proposals.set(index, { term, done })
  }

  applied({ index, term }: Entry, results: readonly unknown[]): void {
    const proposal = this.#proposals.get(index)
    if (proposal === undefined) return
    this.#proposals.delete(index)
    proposal.done(proposal.term === term ? { results } : 'lost')
  }

  /**
   * Ends the pending proposals with an unknown outcome.
   * @param but keep those of this term, in which the replica leads.
   */
  lose(but: number | undefined): void {
    for (const [index, proposal] of [...this.#proposals]) {
      if (proposal.term === but) continue
      this.#proposals.delete(index)
      proposal.done('lost')
    }
  }
}
