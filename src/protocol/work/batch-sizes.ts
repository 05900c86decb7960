/** Limits on the slots that move together. */
export const batchLimits = {
  /** Maximum total size of the rows in a batch. Users wait while these rows are copied. */
  sizeBytes: 64 * 1024,
  /** A slot with more bytes than this is not measured further, and moves alone. */
  largeBytes: 32 * 1024,
  /** Maximum slots with conversations per batch. Each needs its own requests. */
  slotsWithSessions: 16,
  /** Maximum slots without user data per batch. They never share a batch with other slots. */
  emptySlots: 4_096
} as const

/**
 * Returns the fraction of a batch that a slot fills, from 0 to 1.
 * @param sizeBytes the slot's size: 0 if it is empty, or undefined if it is unknown.
 */
export function batchShare(sizeBytes: number | undefined): number {
  if (sizeBytes === undefined || sizeBytes >= batchLimits.largeBytes) return 1
  if (sizeBytes === 0) return 1 / batchLimits.emptySlots
  return Math.max(sizeBytes / batchLimits.sizeBytes, 1 / batchLimits.slotsWithSessions)
}
