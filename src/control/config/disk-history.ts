import { z } from 'zod'

/** The content of `DataFolder.diskHistoryFile`. */
export const diskHistory = z.object({
  /** The time of the last sample, and this node's share of its `retainedBytes`. */
  atMs: z.number(),
  ownBytes: z.number(),
  samples: z.array(z.object({ day: z.int(), usedBytes: z.number(), retainedBytes: z.number() }))
})
export type DiskHistory = z.output<typeof diskHistory>
