import type { ReplicaApi } from '@ringset/raft'
import type { RowReader } from '@ringset/router/rows'
import { groupPrefix, RouterMachine, type RouterState, slotRowName } from '@ringset/router/rows'
import { type SlotSpace, slotOfKey, type TableView } from '@ringset/routing-table'
import { slotCount } from '../topology.ts'
import { SimFailure } from './invariants.ts'

/** Creates tables with empty caches, so that a check sees the stored rows. */
export function freshState(): RouterState {
  const state = new RouterMachine()
  state.keys.useSlotCount(slotCount)
  return state
}

const { keys, catalog } = freshState()

/** The rows of a router, by the keys that its tables use. */
export function rowsOf(api: ReplicaApi): RowReader {
  return { get: key => api.getRow(keys.of(key)) }
}

/**
 * Checks that each kind of row reports its owner correctly, and that an idle set has no rows that
 * belong to other sets.
 */
export function checkRowOwners(view: TableView, setId: string, stored: Iterable<string>): void {
  const space: SlotSpace = view.table!
  for (const key of stored) {
    if (key >= groupPrefix) continue
    const { slot: prefix, kind, id } = slotRowName(key)
    const { of, move } = catalog.slotRows(kind).kind
    const slot = of === 'slot' ? prefix : slotOfKey(of.nameOf(id), space)
    const fail = (text: string): never => {
      throw new SimFailure('rows', `${setId} has ${JSON.stringify(key)}, ${text}`)
    }
    if (of !== 'slot' && slot % slotCount !== prefix) fail(`whose owner is in slot ${slot}`)
    const owner = view.owner(slot)!.setId
    if (move === 'copied' && owner !== setId) fail(`whose slot ${slot} is in ${owner}`)
  }
}
