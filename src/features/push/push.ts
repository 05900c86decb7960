import { ECDH } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { type ClusterConfig, sinksOf } from '@ringset/control/config'
import { Limiter, limiterEnv } from '@ringset/limits'
import { PublicHttpClient } from '@ringset/net/http'
import type { Notification } from '@ringset/protocol/features'
import type { Subscription } from '@ringset/protocol/records'
import type { Records } from '@ringset/services/records'
import { type Caller, parse } from '@ringset/services/routes'
import { z } from 'zod'
import { ApnsClient } from './apns-client.ts'
import { FcmClient } from './fcm-client.ts'
import type { PushClients } from './push-client.ts'
import { PushSender, type SenderOptions } from './push-sender.ts'
import { rateLimits } from './rate-limits.ts'
import { Subscriptions } from './subscriptions.ts'
import { WebPushClient } from './web-push-client.ts'

/** A subscription expires after this long unless its device renews it. */
const subscriptionMs = 30 * 86_400_000

/** The maximum length of a Web Push endpoint, or of an APNs or FCM token. */
export const addressLength = 2_048
/** Test notifications per user per minute, on each node. At the limit: `RATE_LIMITED`. */
export const testsPerMinute = 6

const base64url = (sizeBytes: number) =>
  z
    .string()
    .regex(/^[\w-]{1,100}={0,2}$/)
    .refine(
      text => Buffer.from(text, 'base64url').length === sizeBytes,
      `must be ${sizeBytes} bytes`
    )
const address = z
  .string()
  .max(addressLength)
  .regex(/^[!#-[\]-~]+$/)
const showsText = z.boolean().default(true)
const newSubscription = z.union([
  z.object({
    endpoint: address,
    keys: z.object({
      p256dh: base64url(65).refine(isPublicKey, 'must be a point on the P-256 curve'),
      auth: base64url(16)
    }),
    showsText
  }),
  z.object({
    service: z.enum(['apns', 'fcm']),
    token: address,
    showsText,
    dataOnly: z.boolean().optional()
  })
])

function isPublicKey(text: string): boolean {
  try {
    return ECDH.convertKey(text, 'prime256v1', 'base64url').length > 0
  } catch {
    return false
  }
}

function describe({ deviceId, service, address, showsText, expiresAtMs }: Subscription) {
  const host = service === 'web' ? new URL(address).host : ''
  return { deviceId, service, host, showsText, expiresAtMs }
}

export interface PushOptions
  extends Pick<SenderOptions, 'reread' | 'isProduction' | 'nameOf' | 'clock' | 'log' | 'metrics'> {
  readonly config: Pick<ClusterConfig, 'push' | 'cluster' | 'outbound' | 'events'>
  readonly records: Records
  /** Resolves with a predicate for whether the sign-in of a subscription is still valid. */
  validSignIns(uid: string): Promise<(subscription: Subscription) => boolean>
}

/**
 * Manages device subscriptions and their sender, one instance per node: see
 * docs/reference/rules.md.
 */
export class PushService {
  readonly #options: PushOptions
  readonly #http: PublicHttpClient
  readonly #subscriptions: Subscriptions
  readonly #client: WebPushClient
  readonly #clients: PushClients
  readonly #sender: PushSender
  readonly #tests: Limiter

  constructor(options: PushOptions) {
    const { config, clock, records } = options
    const http = new PublicHttpClient(config.outbound)
    const subscriptions = new Subscriptions(records, () => options.clock.wallMs())
    const client = new WebPushClient({ config, records, http, clock })
    this.#options = options
    this.#http = http
    this.#subscriptions = subscriptions
    this.#client = client
    this.#clients = {
      web: client,
      apns: config.push.apns.keyFile ? new ApnsClient(config.push, clock) : undefined,
      fcm: config.push.fcm.keyFile ? new FcmClient(config.push, clock) : undefined
    }
    this.#sender = new PushSender({ ...options, clients: this.#clients, subscriptions })
    this.#tests = new Limiter(rateLimits.pushTests, limiterEnv(options), () => testsPerMinute)
  }

  /**
   * Queues the notifications from a WEB_PUSH packet, and returns the `backlog` for the response.
   */
  notify(notifications: readonly Notification[]): number {
    for (const notification of notifications) this.#sender.add(notification)
    return this.#sender.backlog
  }

  close(): void {
    this.#sender.close()
    this.#http.close()
  }

  /** The public VAPID key. Rejects with PUSH_DISABLED. */
  async key(): Promise<string> {
    this.#checkEnabled()
    return (await this.#client.keys()).publicKey
  }

  async devices(uid: string) {
    return (await this.#inForce(uid)).map(describe)
  }

  unsubscribe(uid: string, matches: (subscription: Subscription) => boolean): Promise<void> {
    return this.#subscriptions.remove(uid, matches)
  }

  #checkEnabled(): void {
    if (!this.#options.config.push.enabled) throw new RingsetError('PUSH_DISABLED')
  }

  /**
   * Rejects with BAD_REQUEST, ADDRESS_FORBIDDEN and PUSH_DISABLED.
   * @param untilMs the latest allowed expiry, in ms since 1970.
   */
  async subscribe(
    { uid, signInId, keyStamp }: Caller,
    deviceId: string,
    target: object,
    untilMs: number
  ) {
    const body = parse(newSubscription, target, 'subscription')
    const { config, clock } = this.#options
    this.#checkEnabled()
    const expiresAtMs = Math.min(Math.ceil(clock.wallMs() + subscriptionMs), untilMs)
    const common = { deviceId, signInId, keyStamp, showsText: body.showsText, expiresAtMs }
    let subscription: Subscription
    if ('endpoint' in body) {
      this.#http.check(body.endpoint)
      const keys = { p256dh: body.keys.p256dh, auth: body.keys.auth }
      subscription = { ...common, service: 'web', address: body.endpoint, keys }
    } else if (
      this.#clients[body.service] ||
      config.events.keepMs > 0 ||
      sinksOf(config).length > 0
    ) {
      subscription = { ...common, service: body.service, address: body.token }
      if (body.dataOnly && body.service === 'fcm') subscription.dataOnly = true
    } else throw new RingsetError('PUSH_DISABLED', `\`push.${body.service}\` is not configured`)
    await this.#subscriptions.add(uid, subscription)
    return describe(subscription)
  }

  async #inForce(uid: string): Promise<Subscription[]> {
    const all = await this.#subscriptions.of(uid)
    const isValid = await this.#options.validSignIns(uid)
    return all.filter(isValid)
  }

  /** Sends a notification to each device of a user, bypassing the queue. */
  async test(uid: string) {
    this.#checkEnabled()
    if (!this.#options.isProduction()) throw new RingsetError('NOT_IN_PRODUCTION')
    this.#tests.of(uid).take()
    const atMs = Math.floor(this.#options.clock.wallMs())
    const payload = { type: 'test', uid, session: '', msgid: 0, atMs, unread: 0 } as const
    const skipped = { result: 'skipped', detail: 'a gateway delivers its notifications' } as const
    const test = async (one: Subscription) => ({
      ...describe(one),
      ...(this.#clients[one.service] ? await this.#sender.deliver(one, payload) : skipped)
    })
    return await Promise.all((await this.#inForce(uid)).map(test))
  }
}
