import { refusal } from '@ringset/core/base/error-codes/error-code-entry.ts'

/** Errors of calls. */
export const errors = {
  CALL_NOT_ALLOWED: {
    ...refusal(
      900,
      'The cluster does not offer this call to this user.',
      'An operator can change the section `calls`.'
    ),
    routeStatus: 403
  },
  CALL_OVER: {
    ...refusal(901, 'The call has ended, or continues on another device.', 'Start a new call.'),
    routeStatus: 409
  },
  CALL_FULL: {
    ...refusal(
      902,
      'The call has no free place.',
      'A room has one publisher. More than four members need `calls.mediaServers`.'
    ),
    routeStatus: 409
  },
  MEDIA_FAILED: {
    ...refusal(
      903,
      'A media server has failed.',
      'Try again. An operator can run `ringset doctor`.'
    ),
    routeStatus: 502
  },
  LINE_BUSY: refusal(
    980,
    'The user already has a call to telephones.',
    'Wait for its end, end it with `EndCall`, or use another user of `calls.phone.users`.'
  )
}
