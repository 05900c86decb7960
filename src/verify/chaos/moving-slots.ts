import { targetsOf } from '@ringset/operations/operators'
import { pinnedSlots, type RoutingTable } from '@ringset/routing-table'
import type { Scenario } from './scenario.ts'

/**
 * Predicts which slots a scenario can move, so that test data is stored in them. An added set gets
 * the slots that the hash ring assigns to it. `moveSlots` chooses those with test data by itself.
 */
export function movableSlots({ faults }: Scenario, table: RoutingTable): (slot: number) => boolean {
  const pinned = pinnedSlots(table)
  if (faults.every(fault => fault.do !== 'addSet')) return slot => !pinned.has(slot)
  const id = `s${table.sets.length + 1}`
  const targets = targetsOf({ ...table, sets: [...table.sets, { ...table.sets[0]!, id }] })
  return slot => targets[slot] === id
}
