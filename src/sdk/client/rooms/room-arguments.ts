import { checkRoom, checkRoomMessage } from '@ringset/protocol'
import * as rules from '@ringset/protocol/arguments'
import { typeOf } from '@ringset/protocol/content'
import type { RoomSendOptions } from './room-api.ts'

export const roomName: rules.Rule<string> = (value, name) => {
  if (typeof value !== 'string') throw rules.invalid(name, 'a string', value)
  checkRoom(value)
  return value
}

export const roomMessageType = rules.optional(rules.oneOf(['text', 'bytes', 'url'] as const))

/** Throws INVALID_ARGUMENT, BODY_TOO_LARGE, and BAD_PACKET for a text that is not UTF-8. */
export function roomContent(room: string, body: unknown, type: RoomSendOptions['type']) {
  const content = { room, type: typeOf(type, body), body: rules.body(body, 'body') }
  checkRoomMessage(content)
  return content
}
