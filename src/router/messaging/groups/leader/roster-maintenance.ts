import { restMs } from '@ringset/base/collections/tick-list.ts'
import { isBehind } from '#leader/admission.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { writeCommand } from '#state/commands.ts'
import type { GroupRequests } from './group-requests.ts'

/**
 * The approximate number of members whose rows one command corrects. For comparison, a bucket of
 * the largest group holds about 100 members.
 */
const membersPerTick = 512

/** Proposes large roster updates in steps when they do not fit in one entry. */
export class RosterMaintenance {
  readonly workKind = 'sweep'
  readonly #ports: SharedPorts
  readonly #groups: GroupRequests
  #isBusy = false

  constructor(ports: SharedPorts, groups: GroupRequests) {
    this.#ports = ports
    this.#groups = groups
  }

  /** Nothing has to be reset, because the callback of a proposal also runs if its term ends. */
  onLeadership(): void {}

  tick(): number {
    if (this.#isBusy) return 0
    return this.#restate() || this.#settle() ? 0 : restMs
  }

  /**
   * Proposes the next parts of a restatement.
   * @returns false if no group needs a restatement.
   */
  #restate(): boolean {
    const { parts, proposals } = this.#ports
    const { ownership, groups } = parts.machine
    const group = groups.restatements
      .all(parts.rows)
      .find(({ slot }) => ownership.state(parts.rows, slot) === 'owned')
    if (group === undefined) return false
    if (!parts.replica.leading() || isBehind(parts)) return true
    const { slot, session } = group
    const slotEpoch = ownership.slotEpoch(parts.rows, slot)
    const targetSets = this.#groups.targetSets(group, slotEpoch)
    const writer = proposals.open()
    if (writer === undefined) return true
    writeCommand(writer, 'restateSome', { slot, slotEpoch, session, targetSets })
    this.#awaitResult()
    return true
  }

  /**
   * Proposes the next step in draining the replaced-bucket queue.
   * @returns false if the queue is empty.
   */
  #settle(): boolean {
    const { parts, proposals } = this.#ports
    if (parts.machine.groups.replaced.size(parts.rows) === 0) return false
    const writer = proposals.open()
    if (writer === undefined) return true
    writeCommand(writer, 'settleBuckets', { members: membersPerTick })
    this.#awaitResult()
    return true
  }

  #awaitResult(): void {
    this.#isBusy = true
    this.#ports.proposals.own(() => {
      this.#isBusy = false
    })
  }
}
