import { refusal } from './error-code-entry.ts'

/** Room errors. */
export const roomErrors = {
  BAD_ROOM: refusal(
    350,
    'The room name is empty, longer than 64 bytes, not well-formed Unicode, or contains control characters.',
    'Use 1 to 64 bytes of UTF-8 without control characters.'
  ),
  ROOM_BUSY: refusal(
    351,
    'The room has exceeded its message rate limit.',
    'Send the message again later if it is still relevant.'
  ),
  ROOM_READ_ONLY: refusal(
    352,
    'Only back ends may send to this room.',
    'An operator can open the room: `ringset group room set NAME --senders everyone`.'
  ),
  ROOM_BANNED: refusal(
    353,
    'The user is banned from this room and cannot listen or send.',
    'An operator can lift the ban: `ringset group room set NAME --unban UID`.'
  ),
  TOO_MANY_ROOMS: refusal(
    354,
    'The connection has joined the maximum number of rooms.',
    'Leave another room first.'
  )
} as const
