import { collection } from '@ringset/protocol/records'
import { z } from 'zod'

const setDay = z.object({
  /** The value of `Sets.layout` when `sets` and the sizes were recorded. */
  layout: z.number(),
  /** The sets that owned any of the cluster's or tenant's slots. Each of them writes a record. */
  sets: z.array(z.string()),
  messages: z.number(),
  newUsers: z.number(),
  peakConnections: z.number(),
  /** The connection count at the end of each five-minute interval. Trailing zeros are omitted. */
  connections: z.array(z.number()),
  databaseBytes: z.number().optional(),
  fileBytes: z.number().optional()
})
export type SetDay = z.output<typeof setDay>

/** The record collections for daily statistics: see ADR 391. */
export const statisticsRecords = {
  /** The statistics of one set on one day, for all users or for one tenant. The key is `dayKey`. */
  day: collection({
    name: 'local-day',
    schema: setDay,
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  }),
  /** The active users of a day, as the text of a `UserSketch`. The key is `dayKey`. */
  users: collection({
    name: 'local-day-users',
    schema: z.string(),
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  }),
  /** A single record: the number of tenant splits for which the file census is complete. */
  fileCensus: collection({
    name: 'file-census',
    schema: z.int(),
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  })
}
