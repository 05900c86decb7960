import { createHmac } from 'node:crypto'
import type { Clock } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import type { HttpClient } from '@ringset/net/http'
import { notificationLimits, type PushPayload } from '@ringset/protocol/features'
import type { Subscription } from '@ringset/protocol/records'
import { lifetimeMsOf } from '@ringset/services/foundation'
import type { Records } from '@ringset/services/records'
import { RecentAnswers } from '@ringset/services/routes'
import { type Delivery, deliveryOf, type PushClient, requestLimits } from './push-client.ts'
import type { KeyPair } from './records.ts'
import { VapidKeys } from './vapid-keys.ts'

/**
 * How long a signature is reused. It is valid for 12 hours. Apple asks senders to renew it at most
 * once an hour.
 */
const signatureMs = 3_600_000
const signaturesMax = 1_000
/**
 * The fallback contact. Apple refuses a request whose subject is missing or contains `localhost`.
 */
const placeholderContact = 'mailto:operator@example.org'

export interface WebPushOptions {
  readonly config: Pick<ClusterConfig, 'push' | 'cluster'>
  readonly records: Records
  readonly http: Pick<HttpClient, 'request'>
  readonly clock: Clock
}

/**
 * A notification replaces a pending one with the same topic. A call must not be replaced. Google
 * keeps only four topics for a device, and delays pushes with a topic for minutes after the 20th.
 */
export function topicOf(address: string, auth: string, payload: PushPayload): string | undefined {
  if (payload.call || /\.google(apis)?\.com$/.test(new URL(address).hostname)) return undefined
  // The HMAC hides the session id from the push service.
  return createHmac('sha256', auth).update(payload.session).digest('base64url').slice(0, 32)
}

/** Encrypts, signs and sends Web Push requests (RFC 8030, 8291 and 8292). */
export class WebPushClient implements PushClient {
  /** RFC 8291 encryption adds 103 bytes. */
  readonly payloadBytes = notificationLimits.payloadBytes - 103
  readonly #options: WebPushOptions
  readonly #stored: VapidKeys
  readonly #keys: RecentAnswers<KeyPair>
  readonly #signatures = new Map<string, string>()
  #signedAtMs = 0

  constructor(options: WebPushOptions) {
    this.#options = options
    this.#stored = new VapidKeys(options.records)
    this.#keys = new RecentAnswers(options.clock.nowMs)
  }

  keys(): Promise<KeyPair> {
    return this.#keys.get('', () => this.#stored.get())
  }

  async send({ address, keys }: Subscription, payload: PushPayload): Promise<Delivery> {
    const { http } = this.#options
    const { p256dh, auth } = keys!
    const authorization = await this.#signature(new URL(address).origin)
    const { encrypt } = await import('web-push')
    const body = encrypt(p256dh, auth, JSON.stringify(payload), 'aes128gcm').cipherText
    const topic = topicOf(address, auth, payload)
    const headers = {
      authorization,
      ...(topic && { topic }),
      // Microsoft's service refuses 0.
      ttl: Math.max(1, Math.floor(lifetimeMsOf(payload, this.#options.clock.wallMs()) / 1_000)),
      urgency: payload.type === 'withdrawn' && !payload.call ? 'normal' : 'high',
      'content-type': 'application/octet-stream',
      'content-encoding': 'aes128gcm'
    }
    const answer = await http.request(address, { method: 'POST', headers, body, ...requestLimits })
    return deliveryOf(answer, answer.status === 404 || answer.status === 410)
  }

  async #signature(origin: string): Promise<string> {
    const { config, clock } = this.#options
    const { publicKey, privateKey } = await this.keys()
    const { getVapidHeaders } = await import('web-push')
    if (clock.nowMs() > this.#signedAtMs + signatureMs || this.#signatures.size >= signaturesMax) {
      this.#signatures.clear()
      this.#signedAtMs = clock.nowMs()
    }
    const ownAddress = config.cluster.origins.find(origin =>
      /^https:\/\/(?!localhost)[^*]+$/.test(origin)
    )
    const contact = config.push.contact ?? ownAddress ?? placeholderContact
    const id = `${origin} ${publicKey}`
    const signature =
      this.#signatures.get(id) ??
      getVapidHeaders(origin, contact, publicKey, privateKey, 'aes128gcm').Authorization
    this.#signatures.set(id, signature)
    return signature
  }
}
