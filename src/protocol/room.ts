import { RingsetError } from '@ringset/base'
import { checkContent } from './content/message-check.ts'
import { type RoomMessage, roomLimits } from './packets/room-kinds.ts'
import { isUid } from './session.ts'

/** The minimum body size that a message is charged for in rate limits. */
export const leastCostBytes = 512
/** Estimated size of a message without its body. */
const overheadBytes = 64

/** Throws BAD_ROOM unless the name is a valid uid. Its slot is the room's home. */
export function checkRoom(room: string): void {
  if (!isUid(room)) throw new RingsetError('BAD_ROOM', undefined, { room: room.slice(0, 80) })
}

/** Validates a room message. Throws BAD_ROOM, BODY_TOO_LARGE or BAD_PACKET. */
export function checkRoomMessage(message: { room: string; type: number; body: Buffer }): void {
  const { room, type, body } = message
  checkRoom(room)
  if (body.length > roomLimits.bodyBytes) {
    const text = `the body is ${body.length} bytes; the limit in rooms is ${roomLimits.bodyBytes}`
    throw new RingsetError('BODY_TOO_LARGE', text, { bytes: body.length })
  }
  checkContent(type, body)
}

export function sizeBytesOf(messages: readonly RoomMessage[]): number {
  let sizeBytes = 0
  for (const { body } of messages) sizeBytes += body.length + overheadBytes
  return sizeBytes
}

/** Returns the newest messages that fit within both the count limit and the size limit. */
export function newestWithin(
  messages: readonly RoomMessage[],
  countMax: number,
  limitBytes: number
): RoomMessage[] {
  let first = messages.length
  let sizeBytes = 0
  while (first > 0 && messages.length - first < countMax) {
    sizeBytes += messages[first - 1]!.body.length + overheadBytes
    if (sizeBytes > limitBytes) break
    first--
  }
  return messages.slice(first)
}
