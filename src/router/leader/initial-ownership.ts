import { restMs } from '@ringset/base/collections/tick-list.ts'
import type { SlotRun } from '@ringset/routing-table/table.ts'
import { type CommandOf, writeCommand } from '../state/commands.ts'
import type { RouterParts } from './admission.ts'
import type { Proposals } from './proposals.ts'

/**
 * The epoch of the first table, in which slots have no previous owner. All later ownership changes
 * are moves.
 */
const firstEpoch = 1

/** Logs the group's ownership of the slots that it was assigned when the cluster was created. */
export class InitialOwnership {
  readonly #parts: RouterParts
  readonly #proposals: Proposals
  #due = false
  #proposing = false

  constructor(parts: RouterParts, proposals: Proposals) {
    this.#parts = parts
    this.#proposals = proposals
  }

  onLeadership(leading: boolean): void {
    this.#due = leading
    if (leading) this.tick()
  }

  onTable(): void {
    this.#due = true
  }

  /** Proposes ownership of the initial slots, unless it is already logged. Leader only. */
  tick(): number {
    this.#proposeIfDue()
    return this.#due ? 0 : restMs
  }

  #proposeIfDue(): void {
    if (!this.#due || this.#proposing) return
    const runs = this.#untaken()
    if (runs.length === 0) {
      this.#due = false
      return
    }
    const writer = this.#proposals.open()
    if (writer === undefined) return
    writeCommand(writer, 'own', { runs })
    this.#proposing = true
    this.#proposals.own(() => {
      this.#proposing = false
    })
  }

  #untaken(): CommandOf<'own'>['runs'] {
    const { env, setId, machine, rows } = this.#parts
    const untaken: Omit<SlotRun, 'setId'>[] = []
    for (const run of env.table().table?.runs ?? []) {
      if (run.setId !== setId || run.slotEpoch !== firstEpoch) continue
      const { slotEpoch } = run
      const end = run.first + run.count
      for (let slot = run.first; slot < end; slot++) {
        if (machine.ownership.state(rows, slot) !== 'none') continue
        const first = slot
        while (slot < end && machine.ownership.state(rows, slot) === 'none') slot++
        untaken.push({ first, count: slot - first, slotEpoch })
      }
    }
    return untaken
  }
}
