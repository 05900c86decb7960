import type { Content } from '@ringset/core/protocol/content/content-types.ts'
import type { PushPayload } from '@ringset/core/protocol/push/payload.ts'
import type { CallOptions } from '../message-api.ts'

/** Where the notifications of a device go. */
export type PushTarget =
  /** Web Push or UnifiedPush: the result of `toJSON` of a browser's `PushSubscription`. */
  | {
      readonly endpoint?: string | undefined
      readonly keys?: Readonly<Record<string, string>> | undefined
    }
  /** The token of an app. That of APNs is hexadecimal. */
  | { readonly service: 'apns' | 'fcm'; readonly token: string }

export interface SubscribeOptions extends CallOptions {
  /** Whether notifications contain the message, if the operator allows it. Default: true. */
  readonly showsText?: boolean | undefined
}

/** A device that gets push notifications. */
export interface PushDevice {
  readonly deviceId: string
  readonly service: 'web' | 'apns' | 'fcm'
  /** Of the endpoint; empty for APNs and FCM. */
  readonly host: string
  readonly showsText: boolean
  /** The subscription ends then, unless it is repeated. Milliseconds since 1970. */
  readonly expiresAtMs: number
}

export interface PushTestResult extends PushDevice {
  /** `sent`: the push service has accepted it. `ended`: it no longer knows the subscription. */
  readonly result: 'sent' | 'ended' | 'failed' | 'skipped'
  /** The status of the answer, or why there is none. */
  readonly detail: string
}

export interface PushMessage extends PushPayload {
  /** Undefined if the message was omitted. */
  readonly content: Content | undefined
}
