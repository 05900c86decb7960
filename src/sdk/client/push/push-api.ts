import type { Content } from '@ringset/protocol/content'
import type { PushPayload } from '@ringset/protocol/features'
import type { CallOptions } from '../message-api.ts'

/** Where the notifications of a device go. */
export type PushTarget =
  /** Web Push or UnifiedPush: the result of `toJSON` of a browser's `PushSubscription`. */
  | {
      readonly endpoint?: string | undefined
      readonly keys?: Readonly<Record<string, string>> | undefined
    }
  /** An app's device token. APNs tokens are hexadecimal. */
  | { readonly service: 'apns' | 'fcm'; readonly token: string }

export interface SubscribeOptions extends CallOptions {
  /** Whether notifications contain the message, if the operator allows it. Default: true. */
  readonly showsText?: boolean | undefined
  /** For FCM: an Android app gets data messages, which it must show itself. */
  readonly dataOnly?: boolean | undefined
}

/** A device that gets push notifications. */
export interface PushDevice {
  readonly deviceId: string
  readonly service: 'web' | 'apns' | 'fcm'
  /** The endpoint's host; empty for APNs and FCM. */
  readonly host: string
  readonly showsText: boolean
  /** When the subscription expires unless it is renewed, in ms since 1970. */
  readonly expiresAtMs: number
}

export interface PushTestResult extends PushDevice {
  /** `sent` if the push service accepted it, `ended` if the subscription no longer exists. */
  readonly result: 'sent' | 'ended' | 'failed' | 'skipped'
  /** The response status, or the reason that no response arrived. */
  readonly detail: string
}

export interface PushMessage extends PushPayload {
  /** Undefined if the message was omitted. */
  readonly content: Content | undefined
}
