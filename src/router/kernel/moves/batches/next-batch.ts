import { batchLimits } from '@ringset/protocol/packets'
import type { MeasuredSlot } from './slot-batch.ts'

/**
 * Chooses the slots of the next batch. Sealed slots come first, because their users are waiting.
 * Then come empty slots in bulk, a large slot alone, and small slots up to limits that keep their
 * shared seal short.
 * @param measured the measured waiting slots that belong to one move from one set.
 * @param isAll whether all waiting slots of that move have been measured.
 * @returns the chosen slots, or an empty list if more slots must be measured first.
 */
export function nextBatch(measured: readonly MeasuredSlot[], isAll: boolean): MeasuredSlot[] {
  const sealed = measured.filter(({ isSealed }) => isSealed)
  if (sealed.length > 0) return sealed
  const empty = measured.filter(({ sizeBytes }) => sizeBytes === 0)
  if (empty.length >= batchLimits.emptySlots || (isAll && empty.length > 0)) {
    return empty.slice(0, batchLimits.emptySlots)
  }
  const large = measured.find(({ sizeBytes }) => sizeBytes >= batchLimits.largeBytes)
  if (large !== undefined) return [large]
  const batch: MeasuredSlot[] = []
  let sizeBytes = 0
  let withSessions = 0
  for (const slot of measured) {
    if (slot.sizeBytes === 0) continue
    sizeBytes += slot.sizeBytes
    withSessions += Number(!slot.isPlain)
    if (sizeBytes > batchLimits.sizeBytes || withSessions > batchLimits.slotsWithSessions) {
      return batch
    }
    batch.push(slot)
  }
  return isAll ? batch : []
}
