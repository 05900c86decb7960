import {
  blob,
  bool,
  list,
  oneOf,
  optional,
  record,
  struct,
  text,
  u8,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import { kind, request } from '../packets/kind.ts'
import { deviceId, session, uid } from '../packets/layouts.ts'

/** Limits on push notifications. */
export const notificationLimits = {
  /**
   * Maximum size of a push service request, including encryption overhead.
   * @limit Events and push: size of a request to a push service (bytes) → text is truncated; other
   * bodies are omitted
   */
  payloadBytes: 4_096,
  /** Maximum notifications per WEB_PUSH, and items per UNACKNOWLEDGED and UNREAD_CHECK. */
  items: 1_000
} as const

/** Identifies a device, and the message that it is notified about. */
export const notificationFields = { uid, deviceId, session, msgid: uint() }
const notificationRef = struct(notificationFields)
export type NotificationRef = ValueOf<typeof notificationRef>

/**
 * The notification that a device should show for a conversation.
 * - `subscription`: the JSON of its `Subscription`.
 * - `title`: the group's title.
 * - `unread`: the unread count of the conversation and its followed threads, filtered by its
 *   notification level.
 * - `isWithdrawn`: the message was recalled, or has disappeared.
 * - `content`: the beginning of a text, or a whole body of another type. None if it is not shown.
 */
export const notification = record(
  {
    ...notificationFields,
    subscription: text(4_096),
    from: uid,
    atMs: uint(),
    title: text(256),
    unread: uint(),
    isMention: bool(),
    isWithdrawn: bool(),
    content: optional(record({ type: u8(), body: blob(notificationLimits.payloadBytes) })),
    /** The msgid of the thread root, if the message appears only in its thread. */
    thread: optional(uint()),
    /** Set for a call invitation. */
    call: optional(oneOf(['ringing', 'over'] as const, 'over'))
  },
  'notification'
)
export type Notification = ValueOf<typeof notification>

/** See docs/reference/rules.md. */
export const notificationKinds = {
  /** Sent by a leader to a push sender, which responds once it has queued the notifications. */
  WEB_PUSH: kind(202, struct({ items: list(notification, notificationLimits.items) })),
  /** `backlog` is the number of notifications queued for healthy push services. */
  WEB_PUSH_OK: kind(203, struct({ backlog: uint() })),
  /** Refreshes a delayed notification. Returns none if it is no longer wanted. */
  ...request(
    'NOTIFICATION_READ',
    204,
    notificationRef,
    struct({ notification: optional(notification) }),
    { clients: false, gateways: false, users: false, waits: true, effect: 'data', routing: 'user' }
  ),
  /**
   * Asks whether these users, who all belong to one set, need a reminder of a message. The response
   * has an item for each. `isBehind` means that the message has not reached the set yet. `unread`
   * is the conversation's count as in `notification`, or 0 if no reminder is due.
   */
  ...request(
    'UNREAD_CHECK',
    208,
    struct({
      delayMs: uint(),
      items: list(record({ uid, session, msgid: uint() }), notificationLimits.items)
    }),
    struct({ items: list(record({ unread: uint(), isBehind: bool() }), notificationLimits.items) }),
    {
      clients: false,
      gateways: false,
      users: false,
      waits: true,
      effect: 'none',
      routing: 'explicit'
    }
  ),
  /** Sent by a gateway when these devices have not acknowledged the messages from `msgid` on. */
  UNACKNOWLEDGED: kind(
    206,
    struct({ items: list(record(notificationFields), notificationLimits.items) })
  )
} as const
