import { z } from 'zod'
import { platformBytes } from '#base/platform-bytes.ts'
import { decodeBody } from '../content/content.ts'
import { withBase64 } from '../content/content-json.ts'
import type { Content } from '../content/content-types.ts'
import { collection, exporters, noQuota } from './declaration.ts'

/** Limits of reminders and scheduled messages: see docs/reference/limits.md. */
export const scheduleLimits = {
  /** Items of one user, with those that have ended within `endedMs`. */
  items: 1_000,
  /** Parts of contents of one user. Each item that has not ended has at least one. */
  parts: 300,
  partBytes: 3_000,
  bodyBytes: 65_536,
  aheadMs: 366 * 86_400_000,
  /** A message that could not be sent within this time after its own fails. */
  lateMs: 86_400_000,
  /** The result of an item is remembered for this time. */
  endedMs: 86_400_000,
  /** The files of a message are kept for this time after its own. */
  filesMs: 7 * 86_400_000
} as const

const item = z.looseObject({
  kind: z.enum(['message', 'reminder']),
  /** `failed` keeps the content. `sent` and `cancelled` have ended, and have none. */
  state: z.enum(['waiting', 'failed', 'sent', 'cancelled']),
  atMs: z.number(),
  /** The conversation of a message. A reminder goes to the notes of its user. */
  session: z.string(),
  /** The message to which a reminder refers. */
  about: z.object({ session: z.string(), msgid: z.int() }).optional(),
  /** The content: its type, and the number and the common key of its parts. */
  type: z.int(),
  parts: z.int(),
  revision: z.string(),
  /** The cluster in which the user has last confirmed the item, and when. */
  clusterId: z.string(),
  writtenAtMs: z.number(),
  /** The last of the earlier messages with the same conversation and time, and their number. */
  after: z.object({ id: z.string(), count: z.int() }).optional(),
  /** Of the present attempt: to send the item, or after a failure to send the notice of that. */
  permit: z.int().optional(),
  /** The code of the failure. */
  error: z.string().optional(),
  /** Of the message that was sent. */
  msgid: z.int().optional()
})
export type ScheduledRecord = z.output<typeof item>

/** The common beginning of the keys of the parts of a content. */
export const partsPrefix = (id: string, { revision }: ScheduledRecord): string =>
  `${id}/${revision}/`

/** Joins the parts of a content, given in the order of their keys. */
export function contentOfParts(type: number, parts: readonly string[]): Content {
  const body = platformBytes.view(Buffer.from(parts.join(''), 'base64'))
  return decodeBody({ type, body }).content
}

const part = collection({
  name: 'scheduled-part',
  quota: scheduleLimits.parts,
  schema: z.string(),
  access: { read: exporters },
  erasure: 'owner',
  export: 'derived'
})

/** Reminders and scheduled messages (ADR 380). */
export const scheduleRecords = {
  /** By id. It is due when the next step has to be made. */
  item: collection({
    name: 'scheduled',
    quota: scheduleLimits.items,
    schema: item,
    hasTasks: true,
    access: { read: exporters },
    erasure: 'owner',
    export: {
      field: 'scheduled',
      json: (records, { timeOf, recordsOf }) =>
        records.map(({ key: id, value }) => {
          const { kind, state, session, about, error } = value
          const parts = recordsOf(part)
            .filter(({ key }) => key.startsWith(partsPrefix(id, value)))
            .map(one => one.value)
          const content = parts.length > 0 ? contentOfParts(value.type, parts) : undefined
          return withBase64({
            id,
            kind,
            state,
            at: timeOf(value.atMs),
            session,
            about,
            content,
            error
          })
        })
    }
  }),
  /** By `partsPrefix` and a number of two digits: a piece of an encoded body, in Base64. */
  part,
  /**
   * By its number, with the routing key of the conversation as its owner. The routers write `msgid`
   * when they store the message. When it is due, it is deleted unless its item still has it.
   */
  permit: collection({
    name: 'permit',
    quota: noQuota,
    schema: z.object({ uid: z.string(), id: z.string(), msgid: z.int() }),
    hasTasks: true,
    erasure: 'service',
    export: 'operational'
  })
}
