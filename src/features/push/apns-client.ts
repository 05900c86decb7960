import { createPrivateKey } from 'node:crypto'
import { once } from 'node:events'
import { type ClientHttp2Session, connect, type OutgoingHttpHeaders } from 'node:http2'
import { isIP } from 'node:net'
import type { Duplex } from 'node:stream'
import { promisify } from 'node:util'
import { type Clock, RingsetError, reasonOf } from '@ringset/base'
import { type ClusterConfig, readKeyFile } from '@ringset/control/config'
import { dialServer, proxyFor, TunnelAgent } from '@ringset/net'
import type { HttpAnswer } from '@ringset/net/http'
import type { PushPayload } from '@ringset/protocol/features'
import type { Subscription } from '@ringset/protocol/records'
import { collapseKeyOf, fittedAlert, lifetimeMsOf } from '@ringset/services/foundation'
import {
  BearerToken,
  type Delivery,
  deliveryOf,
  type PushClient,
  requestLimits,
  wordIn
} from './push-client.ts'

/** Sends alerts through the HTTP/2 interface of the Apple Push Notification service. */
export class ApnsClient implements PushClient {
  readonly payloadBytes = Number.POSITIVE_INFINITY
  readonly #config: ClusterConfig['push']
  readonly #clock: Clock
  readonly #token = new BearerToken(() => this.#sign())
  #session: Promise<ClientHttp2Session> | undefined

  /** @param config the live configuration, which is updated in place. */
  constructor(config: ClusterConfig['push'], clock: Clock) {
    this.#config = config
    this.#clock = clock
  }

  async send({ address }: Subscription, payload: PushPayload): Promise<Delivery> {
    const { apns } = this.#config
    const ttlMs = lifetimeMsOf(payload, this.#clock.wallMs())
    const wallMs = this.#clock.wallMs()
    const key = collapseKeyOf(payload)
    const manner =
      payload.type === 'withdrawn' ? { 'interruption-level': 'passive' } : { sound: 'default' }
    const message = fittedAlert(payload, (alert, ringset) => ({
      aps: { alert, 'thread-id': key, 'mutable-content': 1, ...manner },
      ringset
    }))
    const token = this.#token.get(wallMs)
    const headers = {
      ':method': 'POST',
      ':path': `/3/device/${encodeURIComponent(address)}`,
      authorization: `bearer ${await token}`,
      'apns-topic': apns.topic,
      'apns-push-type': 'alert',
      'apns-collapse-id': key,
      'apns-expiration': ttlMs && Math.ceil((wallMs + ttlMs) / 1_000)
    }
    const answer = await this.#request(headers, JSON.stringify(message))
    const reason = wordIn(answer, 'reason')
    // `BadDeviceToken` does not remove the subscription: a wrong `url` causes it for every token.
    const delivery = deliveryOf(answer, answer.status === 410, reason)
    if (answer.status !== 403 || !reason.endsWith('ProviderToken')) return delivery
    this.#token.discard(token)
    return { ...delivery, retryAfterMs: 0 }
  }

  close(): void {
    this.#session?.then(session => session.destroy()).catch(() => {})
    this.#session = undefined
  }

  async #sign(): Promise<string> {
    const { keyFile, keyId, teamId } = this.#config.apns
    const { SignJWT } = await import('jose')
    const jwt = new SignJWT({ iss: teamId!, iat: Math.floor(this.#clock.wallMs() / 1_000) })
    const pem = readKeyFile(keyFile!)
    try {
      return await jwt.setProtectedHeader({ alg: 'ES256', kid: keyId! }).sign(createPrivateKey(pem))
    } catch {
      throw new RingsetError('CONFIG_INVALID', '`push.apns.keyFile` is not an APNs signing key')
    }
  }

  async #request(fields: OutgoingHttpHeaders, body: string): Promise<HttpAnswer> {
    this.#session ??= this.#connect()
    const used = this.#session
    const signal = AbortSignal.timeout(requestLimits.timeoutMs)
    try {
      const stream = (await used).request(fields, { signal })
      const [headers] = await once(stream.on('error', () => {}).end(body), 'response', { signal })
      let answer = Buffer.alloc(0)
      for await (const chunk of stream) {
        answer = Buffer.concat([answer, chunk])
        if (answer.length > requestLimits.answerBytes) break
      }
      return { status: headers[':status'], headers, body: answer }
    } catch (cause) {
      // Close the connection, because it may have been dropped silently.
      if (this.#session === used) this.close()
      throw new RingsetError('HTTP_FAILED', reasonOf(cause))
    }
  }

  async #connect(): Promise<ClientHttp2Session> {
    const url = new URL(this.#config.apns.url ?? 'https://api.push.apple.com')
    const socket = await socketTo(url)
    const session = connect(url, { createConnection: () => socket })
    const own = this.#session
    const forget = (): void => {
      if (this.#session === own) this.#session = undefined
    }
    return session.on('error', forget).on('goaway', forget).on('close', forget)
  }
}

/** Connects directly, or through the HTTP proxy. */
async function socketTo(url: URL): Promise<Duplex> {
  const proxy = proxyFor(url)
  const tls = url.protocol === 'https:' ? { ALPNProtocols: ['h2'] } : undefined
  const to = { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port) || 443 }
  if (proxy === undefined) return await dialServer(to, tls)
  const options = { ...to, ...tls, servername: isIP(to.host) ? '' : to.host }
  return await promisify<Duplex>(done => new TunnelAgent(proxy).createConnection(options, done))()
}
