import * as z from 'zod'
import { weekdays } from '../push/quiet-hours.ts'
import { collection, exporters } from './declaration.ts'

const timeOfDay = z.string().regex(/^([01]\d|2[0-3]):[0-5]\d$/)
export const quietHours = z.object({
  from: timeOfDay,
  to: timeOfDay,
  timeZone: z.string().max(64),
  days: z.array(z.enum(weekdays)).max(7).optional(),
  keepsTimeZone: z.boolean().optional()
})
export const savedMessage = z.object({
  session: z.string().max(400),
  msgid: z.int().min(1),
  savedAtMs: z.number()
})

export const savedMessagesMax = 500

/** Collections of private per-user data. */
export const personalRecords = {
  /**
   * Saved messages, keyed by session and msgid. A record holds no content, so recalls and access
   * changes need no cleanup.
   */
  saved: collection({
    name: 'saved-message',
    quota: savedMessagesMax,
    atQuota: 'refused',
    schema: savedMessage,
    holds: 'content',
    grantsAccess: false,
    access: { read: exporters },
    erasure: 'owner',
    export: {
      field: 'savedMessages',
      json: (records, { timeOf }) =>
        records.map(({ value: { savedAtMs, ...place } }) => ({
          ...place,
          savedAt: timeOf(savedAtMs)
        }))
    }
  }),
  /** A single record per user. Leaders read it before sending a push notification. */
  quietHours: collection({
    name: 'quiet-hours',
    schema: quietHours,
    holds: 'numbers',
    grantsAccess: false,
    access: { read: exporters },
    erasure: 'owner',
    export: { field: 'quietHours', json: records => records[0]?.value ?? null }
  })
}
