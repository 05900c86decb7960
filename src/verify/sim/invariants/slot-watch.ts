import type { RouterMachine, SlotState } from '@ringset/router/rows'
import type { SimContext } from '../context.ts'
import type { MoveStep } from '../faults/move-steps.ts'
import type { StepKiller } from '../faults/step-killer.ts'
import type { Site } from '../tampering.ts'
import { slotCount } from '../topology.ts'
import { SimFailure } from './invariants.ts'

interface SlotContext extends SimContext {
  readonly stepKiller: StepKiller | undefined
}

interface Change {
  readonly slot: number
  readonly state: SlotState
  readonly slotEpoch: number
}

/** Checks that a slot never has two owners, according to the logs of the groups (I-3). */
export class SlotWatch {
  readonly #world: SlotContext
  /** Replica → changes of the entry that it is applying. */
  readonly #changes = new Map<string, Change[]>()
  /** Slot → group → its newest state in any replica. */
  readonly #states = new Map<number, Map<string, Change>>()
  readonly #abandoned = new Set<string>()
  readonly #newestEpoch = new Map<number, number>()

  constructor(world: SlotContext) {
    this.#world = world
  }

  machine({ ownership }: RouterMachine, { group, replicaId }: Site): void {
    const changes: Change[] = []
    this.#changes.set(`${group}/${replicaId}`, changes)
    ownership.onChange = (slot, state, slotEpoch) => changes.push({ slot, state, slotEpoch })
  }

  /** Records that a group was abandoned, and so no longer serves, regardless of its log. */
  abandoned(group: string): void {
    this.#abandoned.add(group)
    for (const states of this.#states.values()) states.delete(group)
  }

  /**
   * Called when a replica applies an entry.
   * @param first whether this replica is the first in its group to apply the entry.
   */
  applied({ group, replicaId }: Site, first: boolean): void {
    const changes = this.#changes.get(`${group}/${replicaId}`)?.splice(0)
    if (changes === undefined || !first || this.#abandoned.has(group)) return
    for (const change of changes) this.#judge(group, change)
  }

  #judge(group: string, change: Change): void {
    const { marks } = this.#world
    const { slot, state, slotEpoch } = change
    const states = this.#states.get(slot) ?? new Map<string, Change>()
    this.#states.set(slot, states)
    const before = states.get(group)
    states.set(group, change)
    const step = stepOf(before?.state, state)
    if (step !== undefined) this.#world.stepKiller?.step(step, slot)
    if (state === 'owned' && before?.state === 'sealed') marks.hit('slot unsealed')
    if (state === 'gone' && before?.state !== 'sealed') marks.hit('arrival of a slot called off')
    if (state !== 'owned') return
    if (before?.state === 'imported') marks.hit('slot moved')
    if (before?.state === 'imported' && slot >= slotCount) marks.hit('split slot moved')
    for (const [other, { state: elsewhere }] of states) {
      if (other === group || elsewhere !== 'owned') continue
      throw new SimFailure('ownership', `slot ${slot} is owned by both ${group} and ${other}`)
    }
    const newest = this.#newestEpoch.get(slot) ?? 0
    if (slotEpoch < newest || (slotEpoch === newest && before?.slotEpoch !== slotEpoch)) {
      throw new SimFailure(
        'ownership',
        `slot ${slot} is owned under slot epoch ${slotEpoch} after slot epoch ${newest}`
      )
    }
    this.#newestEpoch.set(slot, slotEpoch)
  }
}

function stepOf(before: SlotState | undefined, state: SlotState): MoveStep | undefined {
  if (state === 'importing') return 'import'
  if (state === 'sealed') return 'seal'
  if (state === 'imported') return 'imported'
  if (before === 'imported' && state === 'owned') return 'take'
  if (before === 'sealed' && state === 'gone') return 'leave'
  if (before === 'gone' && state === 'none') return 'forget'
  return before === 'owned' && state === 'owned' ? 'settle' : undefined
}
