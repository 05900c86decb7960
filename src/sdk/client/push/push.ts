import { RingsetError } from '@ringset/core/base/errors.ts'
import { platformBytes } from '@ringset/core/base/platform-bytes.ts'
import { decodeBody } from '@ringset/core/protocol/content/content.ts'
import { messageTypes } from '@ringset/core/protocol/content/message-check.ts'
import type { PushPayload } from '@ringset/core/protocol/push/payload.ts'
import type { BasicClient } from '../api.ts'
import type { CallOptions } from '../message-api.ts'
import type {
  PushDevice,
  PushMessage,
  PushTarget,
  PushTestResult,
  SubscribeOptions
} from './push-api.ts'

/** The entry point waits up to 10 s for a push service. */
const testTimeoutMs = 15_000

/**
 * The push subscriptions of a user: see docs/build/features.md. The client needs an entry point.
 * Calls reject as `client.request` does, and with PUSH_DISABLED.
 */
export class Push {
  readonly #client: Pick<BasicClient, 'request' | 'deviceId'>

  constructor(client: Pick<BasicClient, 'request' | 'deviceId'>) {
    this.#client = client
  }

  /** The `applicationServerKey` for `pushManager.subscribe` or UnifiedPush, in Base64url. */
  async key(options?: CallOptions): Promise<string> {
    return (await this.#client.request<{ key: string }>('GET', 'push/key', options)).key
  }

  /**
   * Subscribes this device, which must have connected before. Call it after each sign-in and at
   * each start: that extends the subscription. Rejects with ADDRESS_FORBIDDEN and BAD_REQUEST.
   */
  async subscribe(target: PushTarget, options: SubscribeOptions = {}): Promise<PushDevice> {
    const { showsText, ...call } = options
    const body = { ...target, showsText }
    return await this.#client.request('PUT', pathOf(this.#client.deviceId), { ...call, body })
  }

  /** Ends the subscription of a device of the user, by default of this one. */
  async unsubscribe(deviceId = this.#client.deviceId, options?: CallOptions): Promise<void> {
    await this.#client.request('DELETE', pathOf(deviceId), options)
  }

  devices(options?: CallOptions): Promise<PushDevice[]> {
    return this.#client.request('GET', 'push/subscriptions', options)
  }

  /** Sends a notification to all devices of the user, also to those that are online. */
  test(options?: CallOptions): Promise<PushTestResult[]> {
    return this.#client.request('POST', 'push/test', { timeoutMs: testTimeoutMs, ...options })
  }
}

function pathOf(deviceId: string): string {
  if (deviceId !== '') return `push/subscriptions/${encodeURIComponent(deviceId)}`
  throw new RingsetError('INVALID_ARGUMENT', 'a client knows its device only after `connect`')
}

/** Decodes the content of a notification. @param payload such as `event.data.json()`. */
export function readPush(payload: PushPayload): PushMessage {
  const { text, body, bodyType } = payload
  if (bodyType !== messageTypes.structured || body === undefined) {
    return { ...payload, content: text === undefined ? undefined : { text } }
  }
  const bytes = platformBytes.view(Uint8Array.from(atob(body), one => one.charCodeAt(0)))
  return { ...payload, content: decodeBody({ type: bodyType, body: bytes }).content }
}
