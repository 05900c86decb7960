import { getOrInsert } from '#base/collections/lookup.ts'
import type { TableView } from '#protocol/table/table-view.ts'
import type { SlotState, SlotStep } from '../state/ownership.ts'

/*
 * These functions are the decisions of a leader that follow from a table. The model
 * test/models/slot-move.pml has the same ones.
 */

/** A slot according to the log of a set: see `Ownership`. */
export interface LoggedSlot {
  readonly slot: number
  readonly state: SlotState
  readonly slotEpoch: number
  readonly move: number
}

interface Step {
  readonly step: SlotStep
  /** The epoch that the step needs: see `Ownership.step`. */
  readonly epoch: number
}

/** The step with which a set begins to take in a slot that the table moves to it. */
export function firstStep(
  view: TableView,
  slot: number,
  state: SlotState
): 'import' | 'rescue' | undefined {
  const isLost = view.set(view.owner(slot)?.setId ?? '')?.state === 'lost'
  if (isLost) return state === 'none' || state === 'gone' ? 'rescue' : undefined
  return state === 'none' ? 'import' : undefined
}

/**
 * The steps with which a set follows the ends of moves. Each is decided for one slot, and slots
 * share a step only if all its fields are equal.
 */
export function lastSteps(view: TableView, setId: string, all: readonly LoggedSlot[]) {
  const steps = new Map<string, Step & { readonly move: number; readonly slots: number[] }>()
  for (const logged of all) {
    const { slot, move } = logged
    const last = lastStep(view, setId, logged)
    if (last === undefined) continue
    const key = `${last.step} ${move} ${last.epoch}`
    getOrInsert(steps, key, () => ({ ...last, move, slots: [] })).slots.push(slot)
  }
  return [...steps.values()]
}

/**
 * The step with which a set follows the end of a slot's move; undefined if the table shows no end.
 */
function lastStep(view: TableView, setId: string, logged: LoggedSlot): Step | undefined {
  const { slot, state, slotEpoch, move } = logged
  // A table from before the move cannot tell how it ended.
  if (view.move(slot)?.epoch === move || view.epoch <= move) return undefined
  const owner = view.owner(slot)
  const isOurs = owner?.setId === setId
  if (state === 'imported' && isOurs) return { step: 'take', epoch: owner.slotEpoch }
  if (state === 'imported' || state === 'importing') return { step: 'drop', epoch: 0 }
  if (state !== 'sealed' || owner === undefined) return undefined
  if (isOurs && owner.slotEpoch === slotEpoch) return { step: 'unseal', epoch: 0 }
  return { step: 'leave', epoch: owner.slotEpoch }
}
