import { parseSession } from '@ringset/protocol'
import type { Rows } from '@ringset/raft'
import {
  parentSlot,
  type SlotSpace,
  type Split,
  slotOfKey,
  slotTotal
} from '@ringset/routing-table'
import type { KernelState } from '../kernel-state.ts'
import { slotRowKey } from '../rows/row-keys.ts'
import type { RowCatalog } from '../rows/row-kind.ts'
import type { RowReader } from '../rows/row-table.ts'

/**
 * Adds any of these splits that the log lacks, before the commands of their entry. The cost is
 * proportional to the number of slots: no row of a user or a session is read or written.
 * @returns the slot space, including all logged splits.
 */
export function applySplits(
  state: KernelState,
  rows: Rows,
  slotCount: number,
  splits: readonly Split[]
): SlotSpace {
  const { ownership, catalog } = state
  for (const split of splits.slice(ownership.space(rows).splits?.length ?? 0)) {
    // Clear the caches: decoded sessions hold their old slot, and the new slots may have been
    // cached as empty.
    catalog.dropDecoded()
    ownership.split(rows, slotCount, split)
    const space = ownership.space(rows)
    for (let slot = slotTotal(space) - slotCount; slot < slotTotal(space); slot++) {
      const isHere = ['owned', 'sealed', 'imported'].includes(ownership.state(rows, slot))
      if (isHere) beginDivision(state, rows, slot, parentSlot(slot, space))
    }
    const homeOf = (session: string): number => slotOfKey(parseSession(session).routingKey, space)
    state.gaps.readdress(rows, homeOf)
    state.rules.moves.readdress(rows, homeOf)
    catalog.flush(rows)
  }
  return ownership.space(rows)
}

function beginDivision(state: KernelState, rows: Rows, slot: number, parent: number): void {
  const { catalog, divisions, rules } = state
  for (const { key, value } of inheritedRows(catalog, rows, parent, slot)) rows.put(key, value)
  const part = { slot, parent, position: rules.moves.eventPosition(rows, parent) }
  const parts = [...divisions.of(rows, slot).parts, part]
  divisions.change(rows, slot, { parts, changedIndex: state.index, hasGroups: false })
}

/** The rows that a split slot inherits as copies from `parent`, such as its era. */
export function inheritedRows(
  catalog: RowCatalog,
  rows: RowReader,
  parent: number,
  slot: number
): { key: string; value: Buffer }[] {
  const inherited: { key: string; value: Buffer }[] = []
  for (const { name, inheritedId } of catalog.slotKinds()) {
    const value = inheritedId && rows.get(slotRowKey(parent, name, inheritedId(parent)))
    if (!value) continue
    inherited.push({ key: slotRowKey(slot, name, inheritedId(slot)), value: Buffer.from(value) })
  }
  return inherited
}
