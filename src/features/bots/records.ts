import { collection, noQuota } from '@ringset/protocol/records'
import { z } from 'zod'

export const botCommand = z.object({ name: z.string(), description: z.string() })
export type BotCommand = z.output<typeof botCommand>

/** Who has taken a secret over, and the stamps whose suspension no longer applies to it. */
const takenOver = z.object({ by: z.string(), stamps: z.array(z.string()) }).optional()

const bot = z.looseObject({
  takenOver,
  keyHash: z.string(),
  /** Set if an API key created the bot's current key. */
  keyStamp: z.string().optional(),
  /** The bot's `notBeforeMs` when it got its key. A later ban or sign-out raises that time. */
  keyNotBeforeMs: z.number().optional(),
  createdAtMs: z.number(),
  /** `isTrusted` means that an operator supplied the URL, so it may point to a private address. */
  webhook: z
    .object({
      url: z.string(),
      secret: z.string(),
      sinceMs: z.number(),
      isTrusted: z.boolean(),
      keyStamp: z.string().optional()
    })
    .optional()
})
export type StoredBot = z.output<typeof bot>

const delivery = z.object({
  /** A random id that identifies the lease holder. */
  holder: z.string(),
  /** The position up to which all changes to the bot's conversations have been delivered. */
  position: z.object({ slotEpoch: z.number(), index: z.number() }).optional(),
  error: z.string().optional()
})
export type BotDelivery = z.output<typeof delivery>

const incomingWebhook = z.looseObject({
  uid: z.string(),
  name: z.string(),
  secretHash: z.string(),
  createdBy: z.string(),
  keyStamp: z.string().optional(),
  createdAtMs: z.number(),
  /** Set when its creator is deactivated or erased. */
  suspendsAtMs: z.number().optional(),
  takenOver,
  /** The admin who has taken the webhook over from its creator. */
  managedBy: z.string().optional(),
  /** The result of the last ban check. It is used as a fallback while the user's set is down. */
  isBanned: z.boolean().optional()
})
export type StoredWebhook = z.output<typeof incomingWebhook>

/** Keyed by piece index. Streams created by version 1.1.0 have no hashes. */
const pieceHashes = z.record(z.string(), z.string())
export type PieceHashes = z.output<typeof pieceHashes>

const stream = z.looseObject({
  session: z.string(),
  from: z.string(),
  /** A random id. The sender's own id is not unique, because the sender may reuse it later. */
  id: z.string(),
  beganAtMs: z.number(),
  replyTo: z.number().optional(),
  thread: z.number().optional(),
  memberCount: z.number(),
  pieces: z.number(),
  sizeBytes: z.number(),
  /** The text consists of this many full chunks followed by `tail`. */
  chunks: z.number(),
  tail: z.string(),
  /** The high surrogate with which the last piece ended. It is not in `tail`. */
  half: z.string().optional(),
  /** The hashes of the last block of pieces. The field's name is part of the stored format. */
  digests: pieceHashes.optional(),
  state: z.enum(['open', 'complete', 'interrupted'])
})
export type StoredStream = z.output<typeof stream>

/** `sent` is absent if the stream was interrupted, or its message was refused. */
const streamEnd = z.object({
  id: z.string().optional(),
  pieces: z.number(),
  digests: pieceHashes.optional(),
  sent: z.object({ session: z.string(), msgid: z.number(), atMs: z.number() }).optional(),
  /** The numeric error code with which the complete message was refused. */
  refusal: z.number().optional()
})
export type StreamEnd = z.output<typeof streamEnd>

/** @limit Bots and link previews: webhooks per group → `FORBIDDEN` */
export const webhooksPerGroup = 20

/** The record collections for bots, incoming webhooks and streamed messages. */
export const botRecords = {
  /** The owner and the key are the bot's uid. */
  bot: collection({
    name: 'local-bot',
    credentials: {
      // This field changes only when the bot is deleted, so a restore deletes the record again.
      createdAtMs: { title: 'deleted bots', deletes: 'record', isMarker: true },
      keyHash: {
        title: 'bot keys',
        deletes: 'text',
        isStandalone: true,
        notBeforeField: 'keyNotBeforeMs'
      },
      'webhook.secret': { title: 'bot webhooks', deletes: 'field', isStandalone: true }
    },
    keyStamps: { keyStamp: 'bot keys', 'webhook.keyStamp': 'bot webhooks' },
    atQuota: 'rationed',
    schema: bot,
    holds: 'content',
    grantsAccess: true,
    erasure: 'owner',
    export: 'secret'
  }),
  commands: collection({
    name: 'bot-commands',
    schema: z.array(botCommand).readonly(),
    holds: 'content',
    grantsAccess: false,
    erasure: 'owner',
    export: 'operational'
  }),
  /** A single record with the lease held by the entry point that calls the bot's webhook. */
  delivery: collection({
    name: 'bot-delivery',
    schema: delivery,
    holds: 'internal',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'owner',
    export: 'operational'
  }),
  /** The last msgid delivered to the webhook, keyed by session. */
  cursor: collection({
    name: 'bot-cursor',
    // No quota: there is one cursor per conversation, and hitting a quota would stop deliveries.
    quota: noQuota,
    schema: z.number(),
    holds: 'internal',
    grantsAccess: false,
    erasure: 'owner',
    export: 'operational'
  }),
  /** One record for each webhook. The owner is the group's name. */
  incoming: collection({
    name: 'incoming-webhook',
    credentials: {
      secretHash: { title: 'incoming webhooks', deletes: 'record', isStandalone: true }
    },
    keyStamps: { keyStamp: 'incoming webhooks' },
    quota: webhooksPerGroup,
    schema: incomingWebhook,
    holds: 'content',
    grantsAccess: true,
    erasure: 'kept',
    export: 'secret'
  }),
  /**
   * The owner is the session's routing key. If the record becomes due, the stream is ended as
   * interrupted.
   */
  stream: collection({
    name: 'stream',
    schema: stream,
    holds: 'content',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'service',
    export: 'operational'
  }),
  streamChunk: collection({
    name: 'stream-chunk',
    schema: z.string(),
    holds: 'copies',
    grantsAccess: false,
    erasure: 'service',
    export: 'operational'
  }),
  /** The earlier blocks of hashes. They expire after the end of their stream. */
  streamHashes: collection({
    name: 'stream-digests',
    schema: pieceHashes,
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'service',
    export: 'operational'
  }),
  streamEnd: collection({
    name: 'stream-end',
    schema: streamEnd,
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'service',
    export: 'operational'
  })
}
