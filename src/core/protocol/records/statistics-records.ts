import { z } from 'zod'
import { collection } from './declaration.ts'

const setDay = z.object({
  /** The value of `Sets.layout` when `sets` and the sizes were noted. */
  layout: z.number(),
  /** The sets that had slots of the cluster or the tenant. Each of them writes a record. */
  sets: z.array(z.string()),
  messages: z.number(),
  newUsers: z.number(),
  peakConnections: z.number(),
  /** The connections at the end of each five minutes of the day. Zeros at the end are omitted. */
  connections: z.array(z.number()),
  databaseBytes: z.number().optional(),
  fileBytes: z.number().optional()
})
export type SetDay = z.output<typeof setDay>

const countedFiles = z.object({ partition: z.string(), sizeBytes: z.int() })

/** The collections of the daily statistics: see ADR 391. */
export const statisticsRecords = {
  /** The figures of one set on one day, for all users or for one tenant. The key is `dayKey`. */
  day: collection({ name: 'local-day', schema: setDay, erasure: 'kept', export: 'operational' }),
  /** The active users of a day, as the text of a `UserSketch`. The key is `dayKey`. */
  users: collection({
    name: 'local-day-users',
    schema: z.string(),
    erasure: 'kept',
    export: 'operational'
  }),
  /** The amount that the files of a user add to the sum of the user's set. Routers write it. */
  countedFiles: collection({
    name: 'counted-files',
    schema: countedFiles,
    erasure: 'owner',
    export: 'derived'
  }),
  /** A single record with the number of splits by which the files of all users are counted. */
  fileCensus: collection({
    name: 'file-census',
    schema: z.int(),
    erasure: 'kept',
    export: 'operational'
  })
}
