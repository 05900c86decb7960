import { slotRowName } from '#kernel/state/rows/row-keys.ts'
import { timelineRows } from '#kernel/state/sessions/timelines.ts'
import { baseRows } from '../state/retention.ts'
import { tombstoneRows } from '../state/tombstones.ts'

/**
 * The row kinds that a refill reads, in order. Bases come last, because they record a session's
 * gaps, which makes the session readable again.
 */
export const scannedKinds: readonly string[] = [
  tombstoneRows.name,
  timelineRows.name,
  baseRows.name
]

/**
 * A cursor of the archive's sink. The slot and the archive both store it, so that a rewound or
 * emptied archive is noticed before the routers delete their messages.
 */
export interface ArchivePosition {
  readonly slot: number
  readonly era: number
  readonly generation: number
  readonly position: number
  readonly scanAfter?: string | undefined
}

/** Whether an archive at `stored` has everything up to `wanted`. */
export function covers(stored: ArchivePosition | undefined, wanted: ArchivePosition): boolean {
  if (wanted.scanAfter === '') return true
  if (stored?.era !== wanted.era || stored.generation !== wanted.generation) return false
  if (stored.position !== wanted.position) return stored.position > wanted.position
  if (stored.scanAfter === undefined) return true
  return (
    wanted.scanAfter !== undefined && scanOrder(stored.scanAfter) >= scanOrder(wanted.scanAfter)
  )
}

const scanOrder = (key: string): string => `${scannedKinds.indexOf(slotRowName(key).kind)}${key}`
