import { platformBytes } from '@ringset/base/encoding'
import * as z from 'zod'
import { decodeBody, type Encoded } from '../content/content.ts'
import { withBase64 } from '../content/content-json.ts'
import { collection, exporters, noQuota } from './declaration.ts'

/** Limits on reminders and scheduled messages. */
export const scheduleLimits = {
  /**
   * Maximum items per user, including those that finished within `endedMs`.
   * @limit Messages: scheduled items per user, including those completed in the last day →
   * `STORAGE_QUOTA_EXCEEDED`
   */
  items: 1_000,
  /**
   * Maximum content parts per user. Each unfinished item uses at least one.
   * @limit Messages: pending or failed scheduled items per user; each further 3,000 bytes or 100
   * values count as another → `STORAGE_QUOTA_EXCEEDED`
   */
  parts: 300,
  partBytes: 3_000,
  /**
   * Maximum structured content values per part. The limit exists because listing the items decodes
   * every value.
   */
  partValues: 100,
  /**
   * @limit Messages: size of a scheduled message (bytes) → `BODY_TOO_LARGE`
   */
  bodyBytes: 65_536,
  /** @limit Messages: how far ahead a message can be scheduled (ms) → `BAD_REQUEST` */
  aheadMs: 366 * 86_400_000,
  /**
   * A message fails if it cannot be sent within this long after its scheduled time.
   * @limit Messages: how late a scheduled message may be sent (ms) → the message fails
   */
  lateMs: 86_400_000,
  /** How long a finished item's result is kept. */
  endedMs: 86_400_000,
  /** How long a message's attachments are kept after its scheduled time. */
  filesMs: 7 * 86_400_000
} as const

const item = z.looseObject({
  kind: z.enum(['message', 'reminder']),
  /** A `failed` item keeps its content. A `sent` or `cancelled` item is finished and has none. */
  state: z.enum(['waiting', 'failed', 'sent', 'cancelled']),
  atMs: z.number(),
  /** The conversation to send to. A reminder goes to the user's own notes. */
  session: z.string(),
  /** The message to which a reminder refers. */
  about: z.object({ session: z.string(), msgid: z.int() }).optional(),
  /** The content's message type, its number of parts, and the key that those parts share. */
  type: z.int(),
  parts: z.int(),
  revision: z.string(),
  /** The cluster in which the user last confirmed the item, and when. */
  clusterId: z.string(),
  writtenAtMs: z.number(),
  /** The latest recovery era and the user's slot epoch when the item was last confirmed. */
  recoveryEra: z.int().optional(),
  slotEpoch: z.int().optional(),
  /** The latest takeover epoch at that time, or 0. Absent unless the cluster was in production. */
  takeoverEpoch: z.int().optional(),
  /** The sign-in that last confirmed the item. Absent if an API key or an operator confirmed it. */
  signInId: z.number().optional(),
  /** The account of that sign-in. */
  accountId: z.string().optional(),
  /** Set if the item was last confirmed with an API key, or with what one has created. */
  keyStamp: z.string().optional(),
  /**
   * The previous message with the same conversation and time, and how many such precede this one.
   */
  after: z.object({ id: z.string(), count: z.int() }).optional(),
  /** The permit of the current attempt to send the item or, after a failure, its notice. */
  permit: z.int().optional(),
  /** The error code, if the item failed. */
  error: z.string().optional(),
  /** The msgid of the message that was sent. */
  msgid: z.int().optional()
})
export type ScheduledRecord = z.output<typeof item>

/** The key prefix shared by all parts of one message's content. */
export const partsPrefix = (id: string, { revision }: ScheduledRecord): string =>
  `${id}/${revision}/`

/** Reassembles content from its parts, which must be in key order. */
export function joinParts(type: number, parts: readonly string[]): Encoded {
  return { type, body: platformBytes.view(Buffer.from(parts.join(''), 'base64')) }
}

const part = collection({
  name: 'scheduled-part',
  quota: scheduleLimits.parts,
  atQuota: 'refused',
  schema: z.string(),
  holds: 'content',
  grantsAccess: false,
  access: { read: exporters },
  erasure: 'owner',
  export: 'derived'
})

/** Reminders and scheduled messages (ADR 380). */
export const scheduleRecords = {
  /** The scheduled items, by id. A record is due when its next step must run. */
  item: collection({
    name: 'scheduled',
    quota: scheduleLimits.items,
    atQuota: 'refused',
    schema: item,
    holds: 'content',
    grantsAccess: false,
    keyStamps: { keyStamp: 'scheduled messages and reminders' },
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
          const content =
            parts.length > 0 ? decodeBody(joinParts(value.type, parts)).content : undefined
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
  /** Chunks of encoded bodies, in Base64. A key is `partsPrefix` and a two-digit number. */
  part,
  /**
   * The permit for one message. Its key is its number, and its owner is the routing key of the
   * conversation. The routers write `msgid` when they store the message. When a permit is due, it
   * is deleted unless its item still refers to it.
   */
  permit: collection({
    name: 'permit',
    quota: noQuota,
    schema: z.object({ uid: z.string(), id: z.string(), msgid: z.int() }),
    holds: 'numbers',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'service',
    export: 'operational'
  })
}
