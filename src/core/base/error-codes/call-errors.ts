import { refusal } from './error-code-entry.ts'

/** Errors of calls. */
export const callErrors = {
  CALL_NOT_ALLOWED: refusal(
    900,
    'The cluster does not offer this call to this user.',
    'An operator can change the section `calls`.'
  ),
  CALL_OVER: refusal(
    901,
    'The call has ended, or continues on another device.',
    'Start a new call.'
  ),
  CALL_FULL: refusal(
    902,
    'The call has no free place.',
    'A room has one publisher. More than four members need `calls.mediaServers`.'
  ),
  MEDIA_FAILED: refusal(
    903,
    'A media server has failed.',
    'Try again. An operator can run `ringset doctor`.'
  ),
  LINE_BUSY: refusal(
    980,
    'The user already has a call to telephones.',
    'Wait for its end, end it with `EndCall`, or use another user of `calls.phone.users`.'
  )
} as const
