import { restMs } from '@ringset/base/collections/tick-list.ts'
import type { Term } from '#conversation/term.ts'
import { isBehind } from '#kernel/leader/host.ts'
import { groupCommands } from '../state/group-commands.ts'
import type { GroupRequests } from './group-requests.ts'

/**
 * The approximate number of members whose rows one command corrects. For comparison, a bucket of
 * the largest group holds about 100 members.
 */
const membersPerTick = 512

/** Proposes large roster updates in steps when they do not fit in one entry. */
export class RosterMaintenance {
  readonly workKind = 'sweep'
  readonly #term: Term
  readonly #groups: GroupRequests
  #isBusy = false

  constructor(term: Term, groups: GroupRequests) {
    this.#term = term
    this.#groups = groups
  }

  tick(): number {
    if (this.#isBusy) return 0
    return this.#restate() || this.#settle() ? 0 : restMs
  }

  /**
   * Proposes the next parts of a restatement.
   * @returns false if no group needs a restatement.
   */
  #restate(): boolean {
    const { proposals } = this.#term
    const { ownership, groups } = this.#term.machine
    const group = groups.restatements
      .all(this.#term.rows)
      .find(({ slot }) => ownership.state(this.#term.rows, slot) === 'owned')
    if (group === undefined) return false
    if (!this.#term.replica.leading() || isBehind(this.#term)) return true
    const { slot, session } = group
    const slotEpoch = ownership.slotEpoch(this.#term.rows, slot)
    const targetSets = this.#groups.targetSets(group, slotEpoch)
    const writer = proposals.open()
    if (writer === undefined) return true
    groupCommands.restateSome.write(writer, { slot, slotEpoch, session, targetSets })
    this.#awaitResult()
    return true
  }

  /**
   * Proposes the next step in draining the replaced-bucket queue.
   * @returns false if the queue is empty.
   */
  #settle(): boolean {
    const { proposals } = this.#term
    if (this.#term.machine.groups.replaced.size(this.#term.rows) === 0) return false
    const writer = proposals.open()
    if (writer === undefined) return true
    groupCommands.settleBuckets.write(writer, { members: membersPerTick })
    this.#awaitResult()
    return true
  }

  #awaitResult(): void {
    this.#isBusy = true
    this.#term.proposals.own(() => {
      this.#isBusy = false
    })
  }
}
