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
  /** Random for each session. The keys of its cursors begin with it. */
  id: z.number(),
  /** Random for each connection. Only the newest one may write. */
  writer: z.number(),
  /** 0 while the cursors are incomplete. The record's due time is postponed by its task. */
  expiresAtMs: z.number(),
  subscriptions: z.array(mqttSubscription),
  /** Signs the positions of an HTTP client. */
  secret: z.string().optional(),
  /** The cluster in which the client has last resumed this session. A backup keeps the old id. */
  clusterId: z.number().optional(),
  /** Identifies the positions that an HTTP client has confirmed: their number and their hash. */
  revision: z.object({ count: z.number(), digest: z.string() }).optional(),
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
  /** `web`: Web Push or UnifiedPush. */
  service: z.enum(['web', 'apns', 'fcm']),
  /** The endpoint, or the token of APNs or FCM. */
  address: z.string(),
  /** For `web`: the keys of RFC 8291. */
  keys: z.object({ p256dh: z.string(), auth: z.string() }).optional(),
  showsText: z.boolean(),
  /** When the user was authenticated. A later sign-out or ban ends the subscription. */
  signInId: z.number(),
  expiresAtMs: z.number()
})
export type Subscription = z.output<typeof subscription>

/** The subscriptions of devices. Leaders read them to decide whom to notify. */
export const pushRecords = {
  /**
   * One record: the devices that may have a subscription. As a task, a list that has expired can be
   * read, with its version, until it is deleted.
   */
  list: collection({
    name: 'push-devices',
    schema: z.array(z.string()),
    hasTasks: true,
    erasure: 'owner',
    export: 'operational'
  }),
  /** Keyed by device. */
  device: collection({
    name: 'push-subscription',
    schema: subscription,
    credentials: { address: { title: 'push subscriptions', deletes: 'record' } },
    erasure: 'owner',
    export: 'secret'
  })
}

/** The collections of stored sessions: of MQTT clients, and of the devices of `Sync`. */
export const storedSessionRecords = {
  /** Keyed by device. */
  session: collection({
    name: 'mqtt-session',
    schema: mqttSession,
    hasTasks: true,
    erasure: 'owner',
    export: 'operational'
  }),
  /** The positions of a session in its conversations, in chunks. */
  cursors: collection({
    name: 'mqtt-cursors',
    // These records are bounded by the conversations of a limited number of sessions.
    quota: noQuota,
    schema: chunkSchema,
    erasure: 'owner',
    export: 'operational'
  })
}
