import { type Instruments, RingsetError, reasonOf } from '@ringset/base'
import { within } from '@ringset/base/async'
import { FailureLog } from '@ringset/net'
import type { Notification, NotificationRef, PushPayload } from '@ringset/protocol/features'
import type { Subscription } from '@ringset/protocol/records'
import { payloadOf } from '@ringset/services/foundation'
import type { Delivery, PushClients } from './push-client.ts'
import { type Outcome, SendQueue } from './send-queue.ts'
import type { Subscriptions } from './subscriptions.ts'

/**
 * A notification that has waited longer than this is reread: its message may have been recalled.
 */
const freshMs = 1_000
/**
 * How long an attempt waits for each read from a set. A set that hangs must not hold the requests
 * to a push service, or make that service count as slow.
 */
const setAnswerMs = 1_000
/** After this many failed requests in a row, `doctor` warns. */
const failuresToWarn = 3
/**
 * The payload size to retry with after status 413. Some services accept less than the standard
 * requires.
 */
const shortPayloadBytes = 1_536

export interface SenderOptions extends Instruments {
  readonly clients: PushClients
  readonly subscriptions: Pick<Subscriptions, 'remove'>
  /** Reads the notification again with a NOTIFICATION_READ request. */
  reread(ref: NotificationRef): Promise<Notification | undefined>
  /** Non-production clusters drop their notifications. */
  isProduction(): boolean
  /** Never rejects. */
  nameOf(uid: string): Promise<string>
}

/** Returns only the host or service name, because endpoint paths and tokens are secret. */
const hostOf = ({ service, address }: Subscription): string =>
  service === 'web' ? new URL(address).host : service

/** Sends the leaders' notifications to the push services. */
export class PushSender {
  readonly #options: SenderOptions
  readonly #queue: SendQueue<Notification>
  readonly #failures: FailureLog
  #failuresInARow = 0

  constructor(options: SenderOptions) {
    const { clock, log, metrics } = options
    this.#options = options
    this.#failures = new FailureLog(log, 'push_failed')
    const attempt = (notification: Notification, waitedMs: number) =>
      this.#attempt(notification, waitedMs).catch(error => {
        this.#failures.warn('cluster', { reason: reasonOf(error) })
        return { isHostFault: false, retryAfterMs: 0 }
      })
    this.#queue = new SendQueue({ attempt, metrics, nowMs: clock.nowMs })
    for (const name of ['sent', 'ended', 'failed', 'dropped'])
      metrics.count(`push_${name}_total`, 0)
  }

  get backlog(): number {
    return this.#queue.backlog
  }

  add(notification: Notification): void {
    const subscription = JSON.parse(notification.subscription) as Subscription
    const { service, address } = subscription
    // Validate the address, because back ends can write arbitrary records.
    if (service === 'web' && !URL.canParse(address)) return
    this.#queue.add(hostOf(subscription), `${address} ${notification.session}`, notification)
  }

  close(): void {
    this.#queue.close()
    for (const client of Object.values(this.#options.clients)) client?.close?.()
  }

  /**
   * Sends directly, bypassing the queue. Rejects only with router errors.
   * @param shortened builds a fallback payload, in case the service rejects `payload` as too large.
   */
  async deliver(
    subscription: Subscription,
    payload: PushPayload,
    shortened?: () => PushPayload
  ): Promise<Delivery> {
    const { subscriptions, metrics } = this.#options
    const { address } = subscription
    let delivery = await this.#request(subscription, payload)
    if (delivery.isTooLarge && shortened) delivery = await this.#request(subscription, shortened())
    const { result, detail } = delivery
    metrics.count(`push_${result}_total`)
    this.#failuresInARow = result === 'failed' ? this.#failuresInARow + 1 : 0
    metrics.gauge('push_failing', Number(this.#failuresInARow >= failuresToWarn))
    if (result === 'failed')
      this.#failures.warn('host', { host: hostOf(subscription), reason: detail })
    if (result === 'ended') await subscriptions.remove(payload.uid, one => one.address === address)
    return delivery
  }

  async #attempt(queued: Notification, waitedMs: number): Promise<Outcome> {
    const { reread, nameOf, isProduction } = this.#options
    if (!isProduction()) return { isHostFault: false }
    const { uid, deviceId, session, msgid } = queued
    const read = async () => ({
      notification: waitedMs > freshMs ? await reread({ uid, deviceId, session, msgid }) : queued
    })
    const current = await within(setAnswerMs, read())
    if (current === undefined) return { isHostFault: false, retryAfterMs: 0 }
    const { notification } = current
    if (notification === undefined) return { isHostFault: false }
    const subscription = JSON.parse(notification.subscription) as Subscription
    const client = this.#options.clients[subscription.service]
    if (client === undefined) return { isHostFault: false }
    const { from, isWithdrawn } = notification
    const fromName = isWithdrawn ? undefined : ((await within(setAnswerMs, nameOf(from))) ?? from)
    const payload = payloadOf(notification, client.payloadBytes, fromName)
    const shortened = () => payloadOf(notification, shortPayloadBytes, fromName)
    return await this.deliver(subscription, payload, shortened)
  }

  async #request(subscription: Subscription, payload: PushPayload): Promise<Delivery> {
    try {
      return await this.#options.clients[subscription.service]!.send(subscription, payload)
    } catch (error) {
      const code = error instanceof RingsetError ? error.code : undefined
      if (code !== 'HTTP_FAILED' && code !== 'ADDRESS_FORBIDDEN' && code !== 'CONFIG_INVALID')
        throw error
      const retryAfterMs = code === 'HTTP_FAILED' ? 0 : undefined
      return { result: 'failed', detail: reasonOf(error), isHostFault: true, retryAfterMs }
    }
  }
}
