import { collection, noQuota } from '@ringset/core/protocol/records/declaration.ts'
import { z } from 'zod'

export const botCommand = z.object({ name: z.string(), description: z.string() })
export type BotCommand = z.output<typeof botCommand>

const bot = z.looseObject({
  keyHash: z.string(),
  createdAtMs: z.number(),
  /** `isTrusted`: an operator has given the address, so it may be a private one. */
  webhook: z
    .object({ url: z.string(), secret: z.string(), sinceMs: z.number(), isTrusted: z.boolean() })
    .optional()
})
export type StoredBot = z.output<typeof bot>

const delivery = z.object({
  /** Random for each holder of the lease. */
  holder: z.string(),
  /** All earlier changes of the bot's conversations are delivered. */
  position: z.object({ slotEpoch: z.number(), index: z.number() }).optional(),
  error: z.string().optional()
})
export type BotDelivery = z.output<typeof delivery>

const incomingWebhook = z.looseObject({
  uid: z.string(),
  name: z.string(),
  secretHash: z.string(),
  createdBy: z.string(),
  createdAtMs: z.number(),
  /** The admin who has taken it over from its creator. */
  managedBy: z.string().optional(),
  /** The result of the last check of bans. It applies while the set of a user is down. */
  isBanned: z.boolean().optional()
})
export type StoredWebhook = z.output<typeof incomingWebhook>

/** By the index of a piece. A stream of 1.1.0 has none. */
const pieceHashes = z.record(z.string(), z.string())
export type PieceHashes = z.output<typeof pieceHashes>

const stream = z.looseObject({
  session: z.string(),
  from: z.string(),
  /** Random. The sender may use its own id again later. */
  id: z.string(),
  beganAtMs: z.number(),
  replyTo: z.number().optional(),
  thread: z.number().optional(),
  memberCount: z.number(),
  pieces: z.number(),
  sizeBytes: z.number(),
  /** The text is this number of full chunks, and then `tail`. */
  chunks: z.number(),
  tail: z.string(),
  /** The last piece has ended with this first half of a surrogate pair. It is not in `tail`. */
  half: z.string().optional(),
  /** The hashes of the last block of pieces. The name of the field is part of the stored format. */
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
  /** The number of the error with which the complete message was refused. */
  refusal: z.number().optional()
})
export type StreamEnd = z.output<typeof streamEnd>

export const webhooksPerGroup = 20

/** The collections of bots, incoming webhooks and streamed messages. */
export const botRecords = {
  /** The owner and the key are the uid of the bot. */
  bot: collection({
    name: 'local-bot',
    credentials: {
      // It changes only when the bot is deleted, so a restore deletes the record again.
      createdAtMs: { title: 'deleted bots', deletes: 'record' },
      keyHash: { title: 'bot keys', deletes: 'text', isListed: true },
      'webhook.secret': { title: 'bot webhooks', deletes: 'field', isListed: true }
    },
    atQuota: 'rationed',
    schema: bot,
    erasure: 'owner',
    export: 'secret'
  }),
  commands: collection({
    name: 'bot-commands',
    schema: z.array(botCommand).readonly(),
    erasure: 'owner',
    export: 'operational'
  }),
  /** One record: the lease of the entry point that calls the webhook of the bot. */
  delivery: collection({
    name: 'bot-delivery',
    schema: delivery,
    hasTasks: true,
    erasure: 'owner',
    export: 'operational'
  }),
  /** By session: the last msgid that the webhook has received. */
  cursor: collection({
    name: 'bot-cursor',
    // There is one cursor for each conversation. A refusal by a quota would stop the deliveries.
    quota: noQuota,
    schema: z.number(),
    erasure: 'owner',
    export: 'operational'
  }),
  /** One record for each webhook. The owner is the name of the group. */
  incoming: collection({
    name: 'incoming-webhook',
    credentials: { secretHash: { title: 'incoming webhooks', deletes: 'record', isListed: true } },
    quota: webhooksPerGroup,
    schema: incomingWebhook,
    erasure: 'kept',
    export: 'secret'
  }),
  /** The owner is the routing key of the session. A stream that is due is interrupted. */
  stream: collection({
    name: 'stream',
    schema: stream,
    hasTasks: true,
    erasure: 'service',
    export: 'operational'
  }),
  streamChunk: collection({
    name: 'stream-chunk',
    schema: z.string(),
    erasure: 'service',
    export: 'operational'
  }),
  /** The earlier blocks of hashes. They expire after the end of their stream. */
  streamHashes: collection({
    name: 'stream-digests',
    schema: pieceHashes,
    erasure: 'service',
    export: 'operational'
  }),
  streamEnd: collection({
    name: 'stream-end',
    schema: streamEnd,
    erasure: 'service',
    export: 'operational'
  })
}
