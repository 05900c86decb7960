import { z } from 'zod'
import { collection } from './declaration.ts'

const setDay = z.object({
  /** `Sets.layout` when `sets` and the sizes were noted. */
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
  /** By `dayKey`: the figures of one set on one day, for all users or for those of one tenant. */
  day: collection({ name: 'local-day', schema: setDay, erasure: 'kept', export: 'operational' }),
  /** By `dayKey`: the text of a `UserSketch` of the active users. */
  users: collection({
    name: 'local-day-users',
    schema: z.string(),
    erasure: 'kept',
    export: 'operational'
  }),
  /** One record: what the files of a user add to the sum of the user's set. Routers write it. */
  countedFiles: collection({
    name: 'counted-files',
    schema: countedFiles,
    erasure: 'owner',
    export: 'derived'
  }),
  /** One record: the number of splits by which the files of all users are counted. */
  fileCensus: collection({
    name: 'file-census',
    schema: z.int(),
    erasure: 'kept',
    export: 'operational'
  })
}
