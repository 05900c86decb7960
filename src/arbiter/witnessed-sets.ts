import { markScope, marksIn, type SetMark, withMark, witnessedMarks } from '@ringset/protocol'
import type { Rows } from '@ringset/raft'
import { decodeStored, encodeRow } from '@ringset/raft'
import type { RoutingTable } from '@ringset/routing-table'

/*
 * A set whose disks are all rolled back cannot detect the rollback on its own. So it reports
 * *marks*, which identify committed entries of its log, and the arbiters keep them as an outside
 * *witness*. A set that lacks a witnessed entry stops serving: see docs/internals/lineage.md.
 *
 * The marks are rows beside the routing table, so storing one creates no new epoch to distribute.
 */

const format = { name: 'marks', version: 1, codec: witnessedMarks } as const
const keyOf = (setId: string): string => `${format.name}/${setId}`

type GetRow = (key: string) => Buffer | undefined

function storedMarks(setId: string, getRow: GetRow) {
  const row = getRow(keyOf(setId))
  return row && decodeStored(format, keyOf(setId), row)
}

/** The commit positions (marks) that a set has reported. */
export function marksOfSet(table: RoutingTable, setId: string, getRow: GetRow): readonly SetMark[] {
  return marksIn(storedMarks(setId, getRow), markScope(table, setId))
}

/** Stores the mark of a set. */
export function applyMark(table: RoutingTable, setId: string, mark: SetMark, rows: Rows): void {
  const stored = storedMarks(setId, key => rows.get(key))
  rows.put(keyOf(setId), encodeRow(format, withMark(stored, markScope(table, setId), mark)))
}
