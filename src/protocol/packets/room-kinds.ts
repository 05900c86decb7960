import {
  blob,
  bool,
  id48,
  list,
  optional,
  record,
  struct,
  text,
  u8,
  u16,
  uint,
  uintTo,
  type ValueOf
} from '@ringset/base/encoding'
import { kind, request } from './kind.ts'
import { body, hardLimits, hookMs, uid } from './layouts.ts'

/** Limits on rooms that several roles apply. */
export const roomLimits = {
  /** @limit Groups and rooms: size of a room message (bytes) → `BODY_TOO_LARGE` */
  bodyBytes: 4 * 1024,
  /**
   * Maximum messages that a room can keep.
   * @limit Groups and rooms: backlog messages per room → the oldest message is deleted
   */
  keptMessages: 100,
  /**
   * A joining client receives the newest kept messages up to this size.
   * @limit Groups and rooms: size of the backlog delivered on joining (bytes) → the oldest messages
   * are omitted
   */
  keptBytes: 128 * 1024,
  /** @limit Groups and rooms: users banned from a room → `TOO_MANY_ROOM_BANS` */
  bannedUsers: 1_000
} as const

export const roomName = text(hardLimits.uidBytes)

/** A room message. `id` increases with each message in the room, but not necessarily by one. */
export const roomMessage = record(
  { id: uint(), from: uid, type: u8(), atMs: uint(), body: blob(roomLimits.bodyBytes) },
  'roomMessage'
)
export type RoomMessage = ValueOf<typeof roomMessage>

const users = list(uid, roomLimits.bannedUsers)
const keep = uintTo(roomLimits.keptMessages)

/** A room's settings. `id` identifies the last change, and is 0 for the default settings. */
export const roomSettings = record(
  { id: uint(), keep, readOnly: bool(), banned: users },
  'roomSettings'
)
export type RoomSettings = ValueOf<typeof roomSettings>

/** `nonce` is random, and stays the same across retries. */
const identity = { room: roomName, nonce: id48() }
/**
 * Uses the general `body` field, so that a body over the room limit is refused with BODY_TOO_LARGE
 * rather than as a malformed packet.
 */
const content = { ...identity, type: u8(), body }
export const roomPublication = { ...content, uid }
/** A partial update of room settings. Absent fields are left unchanged. */
export const roomChange = {
  ...identity,
  keep: optional(keep),
  readOnly: optional(bool()),
  ban: users,
  unban: users
}

const room = struct({ room: roomName })
const messages = list(roomMessage, hardLimits.listItems)
const accepted = struct({ id: uint(), atMs: uint() })
const published = struct({ id: uint(), atMs: uint(), hookMs })
const update = struct({ room: roomName, listeners: uint(), readOnly: bool(), messages })
const fromBackends = { clients: true, gateways: false, users: false, waits: true } as const

/** The packets of rooms; see docs/reference/rules.md. */
export const roomKinds = {
  // Client and gateway
  /** The response contains the kept messages with an id above `after`. */
  ROOM_JOIN: kind(180, struct({ room: roomName, after: uint() })),
  ROOM_JOIN_OK: kind(181, update),
  /** Leaves a room. There is no response. */
  ROOM_LEAVE: kind(182, room),
  /** Tells the client that it is no longer in the room. `code` is an error number. */
  ROOM_LEFT: kind(183, struct({ room: roomName, code: u16() })),
  ROOM_SEND: kind(184, struct(content)),
  ROOM_SEND_OK: kind(185, accepted),
  /** Delivers room updates. It is not acknowledged, and is dropped for slow readers. */
  ROOM_PUSH: kind(186, update),

  // Gateway and the leader of the room's home set
  /** `banned` is empty unless the settings have just changed. */
  ROOM_BROADCAST: kind(
    187,
    struct({ room: roomName, listeners: uint(), settingsId: uint(), banned: users, messages })
  ),
  /**
   * Subscribes a gateway to a room, or ends the subscription if it has no `listeners`. The response
   * contains the listeners of all gateways and the kept messages above `after`. If `settingsId` is
   * not current, the response contains the settings and all kept messages. `leaseId` changes when
   * the leader has lost the subscriptions of the gateway.
   */
  ...request(
    'ROOM_LEASE',
    188,
    struct({ room: roomName, listeners: uint(), settingsId: uint(), after: uint() }),
    struct({ leaseId: id48(), listeners: uint(), settings: optional(roomSettings), messages }),
    { ...fromBackends, clients: false, effect: 'data', routing: 'room' }
  ),

  // Gateway → logic → router, and logic client → router
  ...request('ROOM_PUBLISH', 190, struct(roomPublication), published, {
    ...fromBackends,
    gateways: true,
    effect: 'data',
    routing: 'room'
  }),
  ...request('ROOM_CHANGE', 192, struct(roomChange), roomSettings, {
    ...fromBackends,
    effect: 'data',
    routing: 'room'
  }),
  ...request(
    'ROOM_READ',
    194,
    room,
    struct({ listeners: uint(), gateways: uint(), settings: roomSettings, messages }),
    { ...fromBackends, effect: 'none', routing: 'room' }
  )
} as const
