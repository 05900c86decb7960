import { assert } from '@ringset/base'
import type { SlotRun } from './table.ts'

/** Run-length encodes the slots' owners and ownership epochs. Both arrays are indexed by slot. */
export function runsOf(owners: readonly string[], slotEpochs: readonly number[]): SlotRun[] {
  assert(owners.length === slotEpochs.length, 'every slot has an owner and an epoch')
  const runs: SlotRun[] = []
  let first = 0
  for (let slot = 1; slot <= owners.length; slot++) {
    if (
      slot === owners.length ||
      owners[slot] !== owners[first] ||
      slotEpochs[slot] !== slotEpochs[first]
    ) {
      const count = slot - first
      runs.push({ first, count, setId: owners[first]!, slotEpoch: slotEpochs[first]! })
      first = slot
    }
  }
  return runs
}

/** Clips the runs to the slot range [`from`, `to`). */
export function runsWithin(runs: readonly SlotRun[], from: number, to: number): SlotRun[] {
  const within: SlotRun[] = []
  for (const run of runs) {
    const first = Math.max(run.first, from)
    const count = Math.min(run.first + run.count, to) - first
    if (count > 0) within.push(count === run.count ? run : { ...run, first, count })
  }
  return within
}

/** Appends runs after the last slot. The `first` field of the appended runs is ignored. */
export function appendRuns(runs: readonly SlotRun[], further: readonly SlotRun[]): SlotRun[] {
  const all = [...runs]
  for (const run of further) {
    const last = all.at(-1)
    if (last?.setId === run.setId && last.slotEpoch === run.slotEpoch) {
      all[all.length - 1] = { ...last, count: last.count + run.count }
    } else {
      const { count, setId, slotEpoch } = run
      all.push({ first: last === undefined ? 0 : last.first + last.count, count, setId, slotEpoch })
    }
  }
  return all
}

/** Returns each slot's owner, indexed by slot. */
export function ownersOf(runs: readonly SlotRun[]): string[] {
  const owners: string[] = []
  for (const run of runs) for (let i = 0; i < run.count; i++) owners.push(run.setId)
  return owners
}

/** Returns each slot's ownership epoch, indexed by slot. */
export function slotEpochsOf(runs: readonly SlotRun[]): number[] {
  const slotEpochs: number[] = []
  for (const run of runs) for (let i = 0; i < run.count; i++) slotEpochs.push(run.slotEpoch)
  return slotEpochs
}

/**
 * Returns the runs that result from assigning slots to new owners at table epoch `epoch`. A slot
 * that already belongs to its new owner keeps its ownership epoch: only a change of the owner may
 * invalidate requests (E-4).
 */
export function assignRuns(
  runs: readonly SlotRun[],
  newOwners: ReadonlyMap<number, string>,
  epoch: number
): SlotRun[] {
  const owners = ownersOf(runs)
  const slotEpochs = slotEpochsOf(runs)
  for (const [slot, setId] of newOwners) {
    assert(slot >= 0 && slot < owners.length, 'an assigned slot is in range', { slot })
    if (owners[slot] === setId) continue
    owners[slot] = setId
    slotEpochs[slot] = epoch
  }
  return runsOf(owners, slotEpochs)
}
