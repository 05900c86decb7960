/** Limits on the slots that move together. */
export const batchLimits = {
  /** The size of the rows of all slots in a batch. Users wait while these are copied. */
  sizeBytes: 64 * 1024,
  /** A slot with more bytes than this is not measured further, and moves alone. */
  largeBytes: 32 * 1024,
  /** Maximum slots with conversations per batch. Each needs its own requests. */
  slotsWithSessions: 16,
  /** Maximum slots without user data per batch. They never share a batch with other slots. */
  emptySlots: 4_096
} as const

/**
 * The share of a batch that a slot fills, from 0 to 1.
 * @param sizeBytes 0 for an empty slot; undefined if the size is unknown.
 */
export function batchShare(sizeBytes: number | undefined): number {
  if (sizeBytes === undefined || sizeBytes >= batchLimits.largeBytes) return 1
  if (sizeBytes === 0) return 1 / batchLimits.emptySlots
  return Math.max(sizeBytes / batchLimits.sizeBytes, 1 / batchLimits.slotsWithSessions)
}
