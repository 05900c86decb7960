import { refusal } from '@ringset/core/base/error-codes/error-code-entry.ts'

export const errors = {
  PUSH_DISABLED: {
    ...refusal(
      572,
      'The cluster sends no push notifications of this kind.',
      'An operator can set `push.enabled`. APNs and FCM also need `push.apns` or `push.fcm`.'
    ),
    routeStatus: 403
  }
}
