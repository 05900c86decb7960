import { getOrInsert } from '@ringset/base/collections'
import type { TableView } from '@ringset/routing-table'
import type { SlotState, SlotStep } from '../state/ownership.ts'

/*
 * Pure functions that choose the next step of a slot move from the routing table and the slot's
 * state in this set's log. The formal model test/models/slot-move.pml makes the same decisions.
 */

/** A slot according to a set's log: see `Ownership`. */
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

/** The first step of importing a slot that the table moves to this set. */
export function firstStep(
  view: TableView,
  slot: number,
  state: SlotState
): 'import' | 'rescue' | undefined {
  const isLost = view.set(view.owner(slot)?.setId ?? '')?.state === 'lost'
  if (isLost) return state === 'none' || state === 'gone' ? 'rescue' : undefined
  return state === 'none' ? 'import' : undefined
}

/** The `lastStep` of each of these slots, with equal steps combined into one command. */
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
 * Returns the step that brings the log in line with a move that the table has ended; undefined
 * while the move runs. The new set logs `take` if it was completed and `drop` if it was aborted;
 * the old set logs `leave` or `unseal`.
 */
function lastStep(view: TableView, setId: string, logged: LoggedSlot): Step | undefined {
  const { slot, state, slotEpoch, move } = logged
  // Wait if the move is still running, or if the table predates the move and so cannot show its
  // outcome.
  if (view.move(slot)?.epoch === move || view.epoch <= move) return undefined
  const owner = view.owner(slot)
  const isOurs = owner?.setId === setId
  if (state === 'imported' && isOurs) return { step: 'take', epoch: owner.slotEpoch }
  if (state === 'imported' || state === 'importing') return { step: 'drop', epoch: 0 }
  if (state !== 'sealed' || owner === undefined) return undefined
  if (isOurs && owner.slotEpoch === slotEpoch) return { step: 'unseal', epoch: 0 }
  return { step: 'leave', epoch: owner.slotEpoch }
}
