import { uint } from '@ringset/base/encoding'
import type { Rows } from '@ringset/raft'
import { decodeRow, encodeRow } from '@ringset/raft'
import { slotRowKey } from '../rows/row-keys.ts'
import type { SessionRef } from './timelines.ts'

/**
 * One row for each copy of a direct session that a move has imported for a slot's users. If the
 * move is aborted before the user index arrives, this row is the only way to find the copy. The
 * copy must be deleted then, because no recall would reach it. The row id is the session, and the
 * value is the move epoch.
 */
export const importedCopyRows = {
  name: 'imported-copy',
  version: 1,
  holds: 'copies',
  grantsAccess: false,
  move: 'discarded',
  of: 'slot',
  codec: uint()
} as const

export function noteImportedCopy(
  rows: Rows,
  { slot, move }: { readonly slot: number; readonly move: number },
  copy: SessionRef
): void {
  // Only copies need this row: the rows of the slot's own sessions are found by their keys.
  if (copy.slot === slot) return
  rows.put(slotRowKey(slot, importedCopyRows.name, copy.session), encodeRow(importedCopyRows, move))
}

export const moveOfImportedCopy = (row: Buffer): number => decodeRow(importedCopyRows, row)
