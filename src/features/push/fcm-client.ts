import { createPrivateKey } from 'node:crypto'
import { type Clock, RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import { type ClusterConfig, readKeyFile } from '@ringset/control/config'
import { type HttpAnswer, HttpClient } from '@ringset/net/http'
import type { PushPayload } from '@ringset/protocol/features'
import type { Subscription } from '@ringset/protocol/records'
import { collapseKeyOf, fittedAlert, lifetimeMsOf } from '@ringset/services/foundation'
import { z } from 'zod'
import {
  BearerToken,
  type Delivery,
  deliveryOf,
  type PushClient,
  requestLimits,
  wordIn
} from './push-client.ts'

const serviceAccount = z.object({
  project_id: z.string(),
  client_email: z.string(),
  private_key: z.string().transform(pem => createPrivateKey(pem)),
  token_uri: z.url()
})
const scope = 'https://www.googleapis.com/auth/firebase.messaging'

/**
 * FCM collapses all messages with a `notification` for an offline Android device into one, and
 * throttles them. It does neither with a data message, which the app must show itself.
 */
export function fcmMessage(
  { address, dataOnly }: Pick<Subscription, 'address' | 'dataOnly'>,
  payload: PushPayload,
  wallMs: number
): object {
  const ttlMs = lifetimeMsOf(payload, wallMs)
  const expiresAt = ttlMs && Math.ceil((wallMs + ttlMs) / 1_000)
  const tag = collapseKeyOf(payload)
  const message = fittedAlert(payload, (alert, facts) => {
    const data = { ringset: JSON.stringify(facts) }
    const sound = payload.type === 'withdrawn' ? {} : { sound: 'default' }
    return {
      ...(!dataOnly && { notification: alert }),
      data,
      android: {
        priority: payload.type === 'withdrawn' && !payload.call ? 'normal' : 'high',
        ttl: `${Math.floor(ttlMs / 1_000)}s`,
        ...(dataOnly ? { data: { ...data, ...alert, tag } } : { notification: { tag } })
      },
      // The settings for Android do not apply to an iPhone that is reached through FCM.
      apns: {
        headers: { 'apns-collapse-id': tag, 'apns-expiration': `${expiresAt}` },
        payload: { aps: { ...sound, ...(dataOnly && { alert }) } }
      }
    }
  })
  return { token: address, ...message }
}

/** Sends notifications through the HTTP v1 interface of Firebase Cloud Messaging. */
export class FcmClient implements PushClient {
  readonly payloadBytes = Number.POSITIVE_INFINITY
  readonly #config: ClusterConfig['push']
  readonly #clock: Clock
  readonly #http = new HttpClient()
  readonly #token = new BearerToken(() => this.#authenticate())
  #project = ''

  /** @param config the live configuration, which is updated in place. */
  constructor(config: ClusterConfig['push'], clock: Clock) {
    this.#config = config
    this.#clock = clock
  }

  async send(subscription: Subscription, payload: PushPayload): Promise<Delivery> {
    const { fcm } = this.#config
    const message = fcmMessage(subscription, payload, this.#clock.wallMs())
    const token = this.#token.get(this.#clock.wallMs())
    const headers = { authorization: `Bearer ${await token}`, 'content-type': 'application/json' }
    const url = new URL(
      `/v1/projects/${this.#project}/messages:send`,
      fcm.url ?? 'https://fcm.googleapis.com'
    )
    const answer = await this.#post(url, headers, JSON.stringify({ message }))
    const reason = wordIn(answer, 'errorCode') || wordIn(answer, 'status')
    // A 404 alone does not remove the subscription: it may refer to the project.
    const delivery = deliveryOf(answer, reason === 'UNREGISTERED', reason)
    if (reason !== 'UNAUTHENTICATED') return delivery
    this.#token.discard(token)
    return { ...delivery, retryAfterMs: 0 }
  }

  close(): void {
    this.#http.close()
  }

  /** Exchanges a signed assertion for an access token (RFC 7523). */
  async #authenticate(): Promise<string> {
    const account = readAccount(this.#config.fcm.keyFile!)
    this.#project = account.project_id
    const { SignJWT } = await import('jose')
    const iat = Math.floor(this.#clock.wallMs() / 1_000)
    const claims = {
      iss: account.client_email,
      aud: account.token_uri,
      scope,
      iat,
      exp: iat + 3_600
    }
    const assertion = await new SignJWT(claims)
      .setProtectedHeader({ alg: 'RS256', typ: 'JWT' })
      .sign(account.private_key)
    const form = new URLSearchParams({
      grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer',
      assertion
    })
    const headers = { 'content-type': 'application/x-www-form-urlencoded' }
    const answer = await this.#post(account.token_uri, headers, `${form}`)
    if (answer.status === 200) return JSON.parse(answer.body.toString()).access_token
    throw new RingsetError(
      'HTTP_FAILED',
      `no access token: status ${answer.status} ${wordIn(answer, 'error')}`
    )
  }

  #post(url: string | URL, headers: Record<string, string>, body: string): Promise<HttpAnswer> {
    return this.#http.request(url, {
      method: 'POST',
      headers,
      body: Buffer.from(body),
      ...requestLimits
    })
  }
}

function readAccount(path: string) {
  const { data } = serviceAccount.safeParse(parseJson(readKeyFile(path)))
  if (data !== undefined) return data
  throw new RingsetError('CONFIG_INVALID', '`push.fcm.keyFile` is not a service account key')
}
