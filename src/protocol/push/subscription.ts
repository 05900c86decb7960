/** The collections of records with the push subscriptions of a user. Leaders read them. */
export const subscriptionRecords = {
  /** One record, with the ids of the devices that may have a subscription. */
  list: 'push-devices',
  /** A `Subscription` for each device. */
  device: 'push-subscription'
} as const

/** Where the notifications of one signed-in device go: see docs/use/push.md. */
export interface Subscription {
  readonly deviceId: string
  /** `web`: Web Push or UnifiedPush. The others get events, which a gateway delivers. */
  readonly service: 'web' | 'apns' | 'fcm'
  /** The endpoint, or the token of APNs or FCM. */
  readonly address: string
  /** For `web`: the keys of RFC 8291. */
  readonly keys?: { readonly p256dh: string; readonly auth: string } | undefined
  readonly showsText: boolean
  /** When the user was authenticated. A later sign-out or ban ends the subscription. */
  readonly signInId: number
  readonly expiresAtMs: number
}
