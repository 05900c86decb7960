import type { KernelHost } from './host.ts'

/**
 * The owned slots that some work has yet to visit. Each slot is due once at first, again whenever
 * it arrives in this set, and whenever it is added.
 */
export class DueSlots {
  readonly #host: KernelHost
  readonly #due = new Set<number>()
  /** The epoch in which each slot was visited. A slot that leaves and returns has a later one. */
  readonly #visitedEpochs = new Map<number, number>()
  #ownershipChanges = -1

  constructor(host: KernelHost) {
    this.#host = host
  }

  /** Call when a slot has new work, or when its visit has failed. */
  add(slot: number): void {
    this.#visitedEpochs.delete(slot)
    this.#due.add(slot)
  }

  /** Call when a visit begins, so that work which is added during the visit is not missed. */
  delete(slot: number): void {
    const { machine, rows } = this.#host
    this.#visitedEpochs.set(slot, machine.ownership.slotEpoch(rows, slot))
    this.#due.delete(slot)
  }

  /** Yields the slots that are due, longest waiting first. */
  *values(): Generator<number, undefined> {
    const { machine, rows } = this.#host
    const { ownership } = machine
    if (this.#ownershipChanges !== ownership.changes) {
      this.#ownershipChanges = ownership.changes
      for (const slot of ownership.slotsIn(rows, 'owned')) {
        if (this.#visitedEpochs.get(slot) !== ownership.slotEpoch(rows, slot)) this.add(slot)
      }
    }
    for (const slot of this.#due) {
      if (ownership.state(rows, slot) === 'owned') yield slot
      else this.#due.delete(slot)
    }
  }
}
