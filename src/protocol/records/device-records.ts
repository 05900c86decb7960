import * as z from 'zod'
import { collection, noQuota } from './declaration.ts'

const mqttSubscription = z.object({
  filter: z.string(),
  qos: z.union([z.literal(0), z.literal(1)]),
  /** For rooms: excludes the messages of the client's own user. */
  noLocal: z.boolean().optional(),
  /** The Subscription Identifier of MQTT 5. */
  id: z.number().optional()
})

export type MqttSubscription = z.infer<typeof mqttSubscription>

const mqttSession = z.object({
  /** A random session id, which prefixes the keys of the session's cursors. */
  id: z.number(),
  /** A random id of the newest connection, which is the only one that may write. */
  writer: z.number(),
  /**
   * When the session expires, or 0 while its cursors are incomplete. The record's task postpones
   * its due time.
   */
  expiresAtMs: z.number(),
  subscriptions: z.array(mqttSubscription),
  /** The secret that signs an HTTP client's sync positions. */
  secret: z.string().optional(),
  /** The cluster in which the client last resumed this session. A backup keeps the old id. */
  clusterId: z.number().optional(),
  /**
   * Identifies the sync positions that an HTTP client has acknowledged, by a counter and a hash.
   */
  revision: z.object({ count: z.number(), digest: z.string() }).optional(),
  /** The `startMs` of PING, if the session has started from a time. */
  startMs: z.number().optional(),
  /** With `startMs`: the log position up to which the client has acknowledged everything. */
  position: z
    .object({ slotEpoch: z.number(), index: z.number(), branch: z.number().optional() })
    .optional(),
  /** After a reset, the HTTP client may already have the messages up to this time. */
  skipToMs: z.number().optional(),
  /** The most recent programs to poll under this HTTP client name; the current one is last. */
  pollers: z.array(z.string()).optional()
})

export type SessionValue = z.infer<typeof mqttSession>

const chunkSchema = z.array(z.tuple([z.string(), z.number()]))

/** The push destination for one signed-in device: see docs/reference/rules.md. */
const subscription = z.object({
  deviceId: z.string(),
  /** `web` covers both Web Push and UnifiedPush. */
  service: z.enum(['web', 'apns', 'fcm']),
  /** The push endpoint, or the APNs or FCM token. */
  address: z.string(),
  /** The RFC 8291 encryption keys. Used only for `web`. */
  keys: z.object({ p256dh: z.string(), auth: z.string() }).optional(),
  showsText: z.boolean(),
  /** For `fcm`: an Android app gets data messages, and shows them itself. */
  dataOnly: z.boolean().optional(),
  /** When the user was authenticated. A later sign-out or ban ends the subscription. */
  signInId: z.number(),
  keyStamp: z.string().optional(),
  expiresAtMs: z.number()
})
export type Subscription = z.output<typeof subscription>

/** The devices' push subscriptions. Leaders read them to decide whom to notify. */
export const pushRecords = {
  /**
   * A single record that lists the devices that may have a subscription. It is a task, so that an
   * expired list and its version remain readable until it is deleted.
   */
  list: collection({
    name: 'push-devices',
    schema: z.array(z.string()),
    holds: 'numbers',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'owner',
    export: 'operational'
  }),
  /** Keyed by device. */
  device: collection({
    name: 'push-subscription',
    schema: subscription,
    holds: 'content',
    grantsAccess: false,
    credentials: { address: { title: 'push subscriptions', deletes: 'record' } },
    keyStamps: { keyStamp: 'push subscriptions' },
    erasure: 'owner',
    export: 'secret'
  })
}

/** The collections that store the sessions of MQTT clients and `Sync` devices. */
export const storedSessionRecords = {
  /** Keyed by device. */
  session: collection({
    name: 'mqtt-session',
    schema: mqttSession,
    holds: 'content',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'owner',
    export: 'operational'
  }),
  /** A session's position in each of its conversations, stored in chunks. */
  cursors: collection({
    name: 'mqtt-cursors',
    // No quota is needed: sessions are limited, and each has one cursor per conversation.
    quota: noQuota,
    schema: chunkSchema,
    holds: 'content',
    grantsAccess: false,
    erasure: 'owner',
    export: 'operational'
  })
}
