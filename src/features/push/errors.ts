import { refusal } from '@ringset/base'

export const errors = {
  PUSH_DISABLED: {
    ...refusal(
      572,
      'This type of push notification is not enabled on the cluster.',
      'An operator can set `push.enabled`. APNs and FCM also need `push.apns` or `push.fcm`.'
    ),
    routeStatus: 403
  }
}
