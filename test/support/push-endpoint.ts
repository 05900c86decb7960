import { createDecipheriv, createECDH, type ECDH, hkdfSync, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import type { PushPayload } from '@ringset/protocol/features'
import { importJWK, jwtVerify } from 'jose'

/** The part of a configuration with which a cluster can reach a `PushEndpoint`. */
export const allowLoopback = { outbound: { allowedNetworks: ['127.0.0.1'], proxyResolves: false } }

export interface ReceivedPush {
  /** The name that `subscription` was given. */
  readonly device: string
  readonly payload: PushPayload
  readonly headers: IncomingHttpHeaders
  /** The public key with which the request is signed. */
  readonly key: string
  readonly sizeBytes: number
}

/** A push service and its devices: verifies the signature of each request, and decrypts it. */
export class PushEndpoint {
  readonly received: ReceivedPush[] = []
  /** The status of the response. */
  answer = (_push: ReceivedPush): number | Promise<number> => 201
  readonly #server: Server
  readonly #devices = new Map<string, { readonly ecdh: ECDH; readonly auth: Buffer }>()

  static async start(): Promise<PushEndpoint> {
    const endpoint = new PushEndpoint()
    await once(endpoint.#server.listen(0, '127.0.0.1'), 'listening')
    return endpoint
  }

  private constructor() {
    this.#server = createServer(async (request, response) => {
      const device = request.url!.slice(1)
      const body = await buffer(request)
      // RFC 8030, sections 5.2 to 5.4 and 7.2. Microsoft's service also refuses a TTL of 0.
      const { ttl, topic = '', urgency = 'normal' } = request.headers
      const isValid =
        /^[1-9]\d*$/.test(`${ttl}`) &&
        /^[\w-]{0,32}$/.test(`${topic}`) &&
        /^(very-low|low|normal|high)$/.test(`${urgency}`)
      if (!isValid || body.length > 4_096) return void response.writeHead(isValid ? 413 : 400).end()
      const key = await this.#verify(request.headers.authorization!)
      const payload = JSON.parse(this.#decrypt(device, body))
      const push = { device, payload, headers: request.headers, key, sizeBytes: body.length }
      this.received.push(push)
      response.writeHead(await this.answer(push)).end()
    })
  }

  get origin(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** What `PushSubscription.toJSON` returns in a browser. */
  subscription(device: string): { endpoint: string; keys: { p256dh: string; auth: string } } {
    const known = this.#devices.get(device)
    const { ecdh, auth } = known ?? { ecdh: createECDH('prime256v1'), auth: randomBytes(16) }
    if (known === undefined) ecdh.generateKeys()
    this.#devices.set(device, { ecdh, auth })
    const keys = { p256dh: ecdh.getPublicKey('base64url'), auth: auth.toString('base64url') }
    return { endpoint: `${this.origin}/${device}`, keys }
  }

  payloadsOf(device: string): PushPayload[] {
    return this.received.filter(push => push.device === device).map(push => push.payload)
  }

  close(): void {
    this.#server.close().closeAllConnections()
  }

  /** RFC 8292. */
  async #verify(authorization: string): Promise<string> {
    const [, token = '', key = ''] = /^vapid t=(\S+), k=(\S+)$/.exec(authorization)!
    const point = Buffer.from(key, 'base64url')
    const x = point.toString('base64url', 1, 33)
    const y = point.toString('base64url', 33)
    const publicKey = await importJWK({ kty: 'EC', crv: 'P-256', x, y }, 'ES256')
    await jwtVerify(token, publicKey, { audience: this.origin, requiredClaims: ['sub', 'exp'] })
    return key
  }

  /** RFC 8291, section 3.4, for one record. */
  #decrypt(device: string, body: Buffer): string {
    const { ecdh, auth } = this.#devices.get(device)!
    const salt = body.subarray(0, 16)
    const senderKey = body.subarray(21, 86)
    const record = body.subarray(86)
    const info = Buffer.concat([Buffer.from('WebPush: info\0'), ecdh.getPublicKey(), senderKey])
    const secret = Buffer.from(hkdfSync('sha256', ecdh.computeSecret(senderKey), auth, info, 32))
    const derive = (name: string, sizeBytes: number) =>
      Buffer.from(hkdfSync('sha256', secret, salt, `Content-Encoding: ${name}\0`, sizeBytes))
    const cipher = createDecipheriv('aes-128-gcm', derive('aes128gcm', 16), derive('nonce', 12))
    cipher.setAuthTag(record.subarray(-16))
    const padded = Buffer.concat([cipher.update(record.subarray(0, -16)), cipher.final()])
    return padded.toString('utf8', 0, padded.lastIndexOf(2))
  }
}
