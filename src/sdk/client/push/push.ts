import { RingsetError } from '@ringset/base'
import { platformBytes } from '@ringset/base/encoding'
import { decodeBody, messageTypes } from '@ringset/protocol/content'
import type { PushPayload } from '@ringset/protocol/features'
import type { BasicClient } from '../api.ts'
import type { CallOptions } from '../message-api.ts'
import type {
  PushDevice,
  PushMessage,
  PushTarget,
  PushTestResult,
  SubscribeOptions
} from './push-api.ts'

/** The timeout for a test push. The entry point waits up to 10 s for the push service. */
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
    return (await this.#post<{ key: string }>('get-push-key', {}, options)).key
  }

  /**
   * Subscribes this device, which must have connected before. Call it after each sign-in and at
   * each start: that extends the subscription. Rejects with ADDRESS_FORBIDDEN and BAD_REQUEST.
   */
  async subscribe(target: PushTarget, options: SubscribeOptions = {}): Promise<PushDevice> {
    const { showsText, dataOnly, ...call } = options
    // Pick the known fields, because the server rejects a browser subscription's other fields.
    const { endpoint, keys, service, token }: Record<string, unknown> = target
    const body = {
      ...deviceField(this.#client.deviceId),
      endpoint,
      keys,
      service,
      token,
      showsText,
      dataOnly
    }
    return await this.#post('subscribe-push', body, call)
  }

  /** Unsubscribes one of the user's devices, by default this one. */
  async unsubscribe(deviceId = this.#client.deviceId, options?: CallOptions): Promise<void> {
    await this.#post('unsubscribe-push', deviceField(deviceId), options)
  }

  async devices(options?: CallOptions): Promise<PushDevice[]> {
    return (await this.#post<{ devices: PushDevice[] }>('list-push-devices', {}, options)).devices
  }

  /** Sends a notification to all the user's devices, including those that are online. */
  async test(options?: CallOptions): Promise<PushTestResult[]> {
    const request = { timeoutMs: testTimeoutMs, ...options, body: {} }
    return (await this.#client.request<{ devices: PushTestResult[] }>('POST', 'test-push', request))
      .devices
  }

  #post<T>(path: string, body: object, options: CallOptions | undefined): Promise<T> {
    return this.#client.request('POST', path, { ...options, body, idempotent: true })
  }
}

function deviceField(deviceId: string): { deviceId: string } {
  if (deviceId !== '') return { deviceId }
  throw new RingsetError(
    'INVALID_ARGUMENT',
    'the device id is not available until `connect` completes'
  )
}

/**
 * Decodes the content of a notification.
 * @param payload the push payload, such as `event.data.json()`.
 */
export function readPush(payload: PushPayload): PushMessage {
  const { text, body, bodyType } = payload
  if (bodyType !== messageTypes.structured || body === undefined) {
    return { ...payload, content: text === undefined ? undefined : { text } }
  }
  const bytes = platformBytes.view(Uint8Array.from(atob(body), one => one.charCodeAt(0)))
  return { ...payload, content: decodeBody({ type: bodyType, body: bytes }).content }
}
