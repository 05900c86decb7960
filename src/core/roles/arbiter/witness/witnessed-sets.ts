import type { RoutingTable } from '#protocol/table/table.ts'
import { marksIn, type SetMark, withMark, witnessedMarks } from '#protocol/witnesses/set-marks.ts'
import { decodeRow, encodeRow } from '#raft/replica/row-format.ts'
import type { Rows } from '#raft/replica/state-machine.ts'

/*
 * The arbiters are a witness of each set (ADR 320). The marks are rows beside the table, so they
 * create no epoch.
 */

const format = { name: 'marks', version: 1, codec: witnessedMarks } as const
const keyOf = (setId: string): string => `${format.name}/${setId}`

type GetRow = (key: string) => Buffer | undefined

function storedMarks(setId: string, getRow: GetRow) {
  const row = getRow(keyOf(setId))
  return row && decodeRow(format, row)
}

/** The marks that a set has reported. */
export function marksOfSet(table: RoutingTable, setId: string, getRow: GetRow): readonly SetMark[] {
  return marksIn(storedMarks(setId, getRow), table.clusterId)
}

/** Stores the mark of a set. */
export function applyMark(table: RoutingTable, setId: string, mark: SetMark, rows: Rows): void {
  const stored = storedMarks(setId, key => rows.get(key))
  rows.put(keyOf(setId), encodeRow(format, withMark(stored, table.clusterId, mark)))
}
