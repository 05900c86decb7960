import { causedBy, refusal } from '@ringset/base'

/** The error codes for calls. */
export const errors = {
  CALL_NOT_ALLOWED: {
    ...refusal(
      900,
      'This type of call is not enabled for this user.',
      'An operator can enable it in the `calls` section.'
    ),
    routeStatus: 403
  },
  CALL_OVER: {
    ...refusal(901, 'The call has ended or moved to another device.', 'Start a new call.'),
    routeStatus: 409
  },
  CALL_FULL: {
    ...refusal(
      902,
      'The call is full.',
      'A room allows only one publisher. Calls with more than four participants require `calls.mediaServers`.'
    ),
    routeStatus: 409
  },
  MEDIA_FAILED: {
    ...causedBy(
      'media-server',
      refusal(903, 'A media server has failed.', 'Try again. An operator can run `ringset doctor`.')
    ),
    routeStatus: 502
  },
  LINE_BUSY: refusal(
    980,
    'The user already has a phone call in progress.',
    'Wait for the call to finish, end it with `EndCall`, or call as another user listed in `calls.phone.users`.'
  )
}
