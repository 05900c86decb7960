import { oneOf, struct, text, uint, type ValueOf } from '@ringset/base/encoding'
import { hardLimits, name } from '@ringset/protocol/packets'
import { decodeStored, encodeRow } from '@ringset/raft'
import type { Ownership } from '../ownership.ts'
import { slotRowKey } from '../rows/row-keys.ts'
import type { RowReader } from '../rows/row-table.ts'

/** The steps of a `StreamedArrival`, in order. Their numbers are part of the row format. */
export const arrivalSteps = [
  'clear',
  'rows',
  'journal',
  'sessions',
  'orders',
  'changes',
  'complete'
] as const

const fields = struct({
  move: uint(),
  /** The old set. */
  source: name,
  /** The id of its write log, and the position up to which the changes are imported. */
  log: uint(),
  position: uint(),
  step: oneOf(arrivalSteps),
  /** The cursor within the step. */
  after: text(hardLimits.rowKeyBytes),
  /** The size of the data that has arrived, without later changes. */
  copiedBytes: uint(),
  /** The wall-clock time of the last read that found the slot in service. */
  servedAtMs: uint()
})
export type ArrivalProgress = ValueOf<typeof fields>

/**
 * One row for a slot that arrives through a write log. It is logged after the data that it
 * describes, so any leader can continue from it. It stays until the slot leaves again. Its name
 * sorts after the copied rows, so that the cleanup of an aborted move deletes it last.
 */
export const arrivalRows = {
  name: 'write-log-cursor',
  version: 1,
  holds: 'internal',
  grantsAccess: false,
  move: 'discarded',
  of: 'slot',
  codec: fields
} as const

const keyOf = (slot: number): string => slotRowKey(slot, arrivalRows.name, `${slot}`)

export const progressRow = (slot: number, progress: ArrivalProgress) => ({
  key: keyOf(slot),
  value: encodeRow(arrivalRows, progress)
})

/** The progress of the slot's last streamed arrival. @param move if given, only of that move. */
export function progressOf(
  rows: RowReader,
  slot: number,
  move?: number
): ArrivalProgress | undefined {
  const row = rows.get(keyOf(slot))
  const progress = row && decodeStored(arrivalRows, keyOf(slot), row)
  return move === undefined || progress?.move === move ? progress : undefined
}

/** Whether the slot is arriving through a write log, and is not served yet. */
export function isStreamingIn(ownership: Ownership, rows: RowReader, slot: number): boolean {
  const state = ownership.state(rows, slot)
  if (state !== 'importing' && state !== 'imported') return false
  return progressOf(rows, slot, ownership.move(rows, slot)) !== undefined
}
