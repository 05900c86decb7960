import { getOrInsert } from '@ringset/base/collections'
import type { RouterMachine, SlotState } from '@ringset/router/rows'
import type { SimContext } from '../context.ts'
import type { MoveStep } from '../faults/move-steps.ts'
import type { StepKiller } from '../faults/step-killer.ts'
import type { Site } from '../tampering.ts'
import { slotCount } from '../topology.ts'
import { type GroupRows, handoverFault } from './handover-check.ts'
import { type Effect, SimFailure } from './invariants.ts'
import { freshState } from './router-rows.ts'

interface SlotContext extends SimContext {
  readonly stepKiller: StepKiller | undefined
}

interface Change {
  readonly slot: number
  readonly state: SlotState
  readonly slotEpoch: number
}

/**
 * Checks that a slot never has two owners, according to the logs of the groups (I-3), and that it
 * is handed over with all its rows.
 */
export class SlotWatch {
  /** False for a mutant that must get past the handover, to test a later check. */
  comparesRows = true
  /**
   * Key → values that a script has planted on one replica. No entry may write one of them (I-12).
   */
  readonly wrongValues = new Map<string, Buffer[]>()
  readonly #world: SlotContext
  /** Replica → changes of the entry that it is applying. */
  readonly #changes = new Map<string, Change[]>()
  /** Slot → group → its newest state in any replica. */
  readonly #states = new Map<number, Map<string, Change>>()
  readonly #abandoned = new Set<string>()
  readonly #newestEpoch = new Map<number, number>()
  /** Group → its rows after the newest entry that any replica has applied. */
  readonly #rows = new Map<string, Map<string, Buffer>>()
  /** `slot move` → the old set, and its rows at the seal. */
  readonly #seals = new Map<string, { readonly group: string; readonly rows: GroupRows }>()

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
  applied({ group, replicaId }: Site, first: boolean, writes: Effect['writes']): void {
    const changes = this.#changes.get(`${group}/${replicaId}`)?.splice(0)
    if (changes === undefined || !first || this.#abandoned.has(group)) return
    const rows = getOrInsert(this.#rows, group, () => new Map<string, Buffer>())
    for (const [key, value] of writes) {
      if (value === undefined) rows.delete(key)
      else if (this.wrongValues.get(key)?.some(wrong => wrong.equals(value)))
        throw new SimFailure('spread', `the wrong value of ${JSON.stringify(key)} reaches ${group}`)
      else rows.set(key, value)
    }
    for (const change of changes) this.#judge(group, change)
    if (changes.length > 0 && this.comparesRows) this.#judgeHandovers(group, rows, changes)
  }

  #judgeHandovers(group: string, rows: GroupRows, changes: readonly Change[]): void {
    const [sealed, imported] = (['sealed', 'imported'] as const).map(wanted =>
      changes.flatMap(({ slot, state }) => (state === wanted ? slot : []))
    ) as [number[], number[]]
    if (sealed.length + imported.length === 0) return
    const { ownership } = freshState()
    const idOf = (slot: number): string => `${slot} ${ownership.move(rows, slot)}`
    const seal = { group, rows: sealed.length > 0 ? new Map(rows) : rows }
    for (const slot of sealed) this.#seals.set(idOf(slot), seal)
    const bySeal = new Map<GroupRows, number[]>()
    for (const slot of imported) {
      const source = this.#seals.get(idOf(slot))
      this.#seals.delete(idOf(slot))
      // The survivor of a lost set may have less than was sealed.
      if (source === undefined || this.#abandoned.has(source.group)) continue
      getOrInsert(bySeal, source.rows, () => []).push(slot)
    }
    for (const [sourceRows, slots] of bySeal) {
      const fault = handoverFault(slots, sourceRows, rows)
      if (fault !== undefined) throw new SimFailure('handover', `in ${group}, ${fault}`)
      this.#world.marks.hit('handover compared')
    }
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
