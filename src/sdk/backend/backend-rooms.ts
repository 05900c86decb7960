import { createHash, randomInt } from 'node:crypto'
import * as rules from '@ringset/protocol/arguments'
import { type PayloadOf, roomLimits } from '@ringset/protocol/packets'
import type { RoomMessage, RoomSendOptions } from '../client/rooms/room-api.ts'
import { roomContent, roomMessageType, roomName } from '../client/rooms/room-arguments.ts'
import { shownMessage } from '../client/rooms/rooms.ts'

/** A message that a back end sends to a room. */
export interface PublishOptions {
  readonly room: string
  /** The sender that the listeners see. */
  readonly uid: string
  /** At most 4,096 bytes. A string is encoded as UTF-8. */
  readonly body: string | Uint8Array
  readonly type?: RoomSendOptions['type']
  /**
   * Idempotency key: calls with the same key, room and uid send one message. The slot of the room
   * remembers about its last 4,096 messages.
   */
  readonly key?: string | undefined
}

export interface RoomSettings {
  /** The number of recent messages kept for new listeners: 0 (the default) to 100. */
  readonly keep: number
  /** Only back ends may send. Default: false. */
  readonly readOnly: boolean
  /** Users who may neither listen nor send; at most 1,000. */
  readonly banned: readonly string[]
}

/** Omitted fields are left unchanged. */
export interface RoomChange {
  readonly keep?: number | undefined
  readonly readOnly?: boolean | undefined
  readonly ban?: readonly string[] | undefined
  readonly unban?: readonly string[] | undefined
}

export interface RoomInfo extends RoomSettings {
  /** The approximate number of connections in the room, and how many gateways serve them. */
  readonly listeners: number
  readonly gateways: number
  /** The kept messages, oldest first. */
  readonly messages: readonly RoomMessage[]
}

const publishFields = rules.fields({
  room: roomName,
  uid: rules.uid,
  body: rules.body,
  type: roomMessageType,
  key: rules.optional(rules.key)
})
const users = rules.optional(rules.list(rules.uid, 0, roomLimits.bannedUsers), [])
const changeFields = rules.fields({
  keep: rules.optional(rules.integer(0, roomLimits.keptMessages)),
  readOnly: rules.optional(rules.flag),
  ban: users,
  unban: users
})

const randomNonce = (): number => randomInt(2 ** 48 - 1)

/** Throws INVALID_ARGUMENT, BAD_ROOM, BAD_UID, BODY_TOO_LARGE. */
export function publicationOf(options: PublishOptions): PayloadOf<'ROOM_PUBLISH'> {
  const { room, uid, type, key } = publishFields(options, 'publish')
  const nonce =
    key === undefined ? randomNonce() : createHash('sha256').update(key).digest().readUIntBE(0, 6)
  return { ...roomContent(room, options.body, type), uid, nonce }
}

/** Throws INVALID_ARGUMENT, BAD_ROOM, BAD_UID. */
export function roomChangeOf(room: string, change: RoomChange): PayloadOf<'ROOM_CHANGE'> {
  const checked = changeFields(change, 'configureRoom.change')
  return { room: roomName(room, 'configureRoom.room'), nonce: randomNonce(), ...checked }
}

export function roomSettingsOf({ keep, readOnly, banned }: RoomSettings): RoomSettings {
  return { keep, readOnly, banned }
}

export function roomInfoOf(room: string, read: PayloadOf<'ROOM_READ_OK'>): RoomInfo {
  const { listeners, gateways, settings } = read
  const messages = read.messages.map(message => shownMessage(room, message))
  return { ...roomSettingsOf(settings), listeners, gateways, messages }
}
