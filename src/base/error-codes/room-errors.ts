import { entry } from './error-code-entry.ts'

/** Errors of rooms. */
export const roomErrors = {
  BAD_ROOM: entry(
    350,
    'not-done',
    false,
    'The name of a room is empty, longer than 64 bytes, not well-formed Unicode, or contains control characters.',
    'Use 1 to 64 bytes of UTF-8 without control characters.'
  ),
  ROOM_BUSY: entry(
    351,
    'not-done',
    false,
    'The room receives more messages than its limit.',
    'Send the message again later if it is still of interest.'
  ),
  ROOM_READ_ONLY: entry(
    352,
    'not-done',
    false,
    'Only back ends may send to this room.',
    'An operator can open the room: `ringset room set NAME --senders everyone`.'
  ),
  ROOM_BANNED: entry(
    353,
    'not-done',
    false,
    'The user is banned from this room, and may neither listen nor send.',
    'An operator can lift the ban: `ringset room set NAME --unban UID`.'
  ),
  TOO_MANY_ROOMS: entry(
    354,
    'not-done',
    false,
    'The connection is in as many rooms as it may be.',
    'Leave another room first.'
  )
} as const
