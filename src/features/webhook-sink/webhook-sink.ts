import { createHash, randomUUID } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import {
  addressOf,
  parseWebhookSecrets,
  readKeyFile,
  type SinkConfig,
  webhookHeaders
} from '@ringset/control/config'
import { type HttpAnswer, HttpClient } from '@ringset/net/http'
import { retryAfterMsOf } from '@ringset/net/portable'
import type { JournalEvent } from '@ringset/protocol/packets'
import { type Delivery, deliveryOf, type Sink, selected, testEvent } from '@ringset/services/events'
import { encodeEvent, type PublicEvent } from '@ringset/services/foundation'

/** The backoff after status 410, with which a receiver asks for no more requests. */
const goneMs = 300_000
/**
 * The maximum request size; larger batches are split. Many frameworks refuse a body of more than
 * 100 KiB by default.
 * @limit Events and push: size of a request to a webhook (bytes) → the batch is split; a larger
 * event is sent alone
 */
const requestBytes = 96 * 1024
/** The size of a request without its events. */
const envelopeBytes = 80
/** After status 413, requests stay smaller for this long. */
const smallerMs = 600_000
const tooLarge = 413
/** The statuses that a request's content may cause. Firewalls answer 403. */
const contentStatuses: ReadonlySet<number> = new Set([400, 403, tooLarge, 422])

interface Encoded {
  readonly event: PublicEvent
  readonly text: string
}

/** The address, and the secrets that sign the requests. */
type Receiver = () => Promise<{ readonly url: string; readonly secret: string }>

/** Sends batches of events as HTTP requests, following the Standard Webhooks specification. */
export class WebhookSink implements Sink {
  readonly #config: SinkConfig
  readonly #http: HttpClient
  readonly #receiver: Receiver
  #isClosed = false
  #smaller = { limitBytes: requestBytes, untilMs: 0 }

  constructor(
    config: SinkConfig,
    http = new HttpClient(),
    receiver: Receiver = async () => ({
      url: addressOf(config),
      secret: readKeyFile(config.secretFile!)
    })
  ) {
    this.#http = http
    this.#receiver = receiver
    this.#config = config
  }

  async deliver(events: readonly JournalEvent[]): Promise<Delivery> {
    const chosen = selected(this.#config, events)
    const refusals = new Map<string, string>()
    for (const batch of this.#batches(chosen)) await this.#send(batch, refusals)
    return deliveryOf(chosen, refusals)
  }

  async log(records: readonly PublicEvent[]): Promise<void> {
    // A rejected request is not bisected, because finding the cause would take many more requests.
    for (const batch of this.#batches(records)) {
      const answer = await this.#post(batch)
      if (!answer.ok) throw failureOf(answer)
    }
  }

  *#batches(chosen: readonly PublicEvent[]): Generator<readonly Encoded[]> {
    const all = chosen.map(event => encoded(event))
    for (let from = 0, to = 0; from < all.length; from = to) {
      const limitBytes = this.#limitBytes
      for (let bytes = envelopeBytes; to < all.length; to++) {
        bytes += Buffer.byteLength(all[to]!.text) + 1
        if (bytes > limitBytes && to > from) break
      }
      yield all.slice(from, to)
    }
  }

  async test(event: PublicEvent): Promise<string> {
    const answer = await this.#post([encoded(event)])
    if (!answer.ok) throw failureOf(answer)
    return `status ${answer.status}`
  }

  /**
   * Sends two requests without events, one padded to the maximum size, and compares the responses.
   */
  async check(eventBytes: number): Promise<void> {
    const sizeBytes = Math.max(requestBytes, eventBytes + envelopeBytes)
    const [small, large] = await Promise.all([
      this.#post([]),
      this.#post([], sizeBytes).catch(() => undefined)
    ])
    if (large?.ok) return
    if (small.ok || large?.status === tooLarge) {
      const result = large === undefined ? 'no answer' : `status ${large.status}`
      const text = `${result} for a request of ${sizeBytes} bytes: raise the receiver's body size limit`
      throw new RingsetError('SINK_FAILED', text)
    }
    // Tolerate these statuses, because a receiver may reject a request with no events.
    if (![400, 422, 500].includes(small.status)) throw failureOf(small)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#http.close()
  }

  get #limitBytes(): number {
    return performance.now() < this.#smaller.untilMs ? this.#smaller.limitBytes : requestBytes
  }

  /** Bisects a rejected batch to find the offending events. */
  async #send(batch: readonly Encoded[], refusals: Map<string, string>): Promise<void> {
    const status = await this.#refusalOf(batch)
    if (status === undefined) return
    if (batch.length === 1) {
      // Blame the event only if it is refused again after the receiver has accepted a test event.
      const { event } = batch[0]!
      await this.test(testEvent({ sink: this.#config.id }))
      const again = await this.#refusalOf(status === tooLarge ? [encoded(event, 0)] : batch)
      if (again !== undefined) refusals.set(event.id, `status ${again}`)
      return
    }
    const half = Math.ceil(batch.length / 2)
    await this.#send(batch.slice(0, half), refusals)
    await this.#send(batch.slice(half), refusals)
    if (status !== tooLarge) return
    const sizeBytes = batch.reduce((sum, { text }) => sum + Buffer.byteLength(text), 0)
    const limitBytes = Math.min(sizeBytes / 2, this.#limitBytes)
    this.#smaller = { limitBytes, untilMs: performance.now() + smallerMs }
  }

  /**
   * Posts a batch. Returns undefined on success, or the status if the content may have caused the
   * refusal. Rejects on any other failure.
   */
  async #refusalOf(batch: readonly Encoded[]): Promise<number | undefined> {
    const answer = await this.#post(batch)
    if (answer.ok) return undefined
    if (contentStatuses.has(answer.status)) return answer.status
    throw failureOf(answer)
  }

  /** @param sizeBytes pads a request without events to about this size, using a `padding` field. */
  async #post(batch: readonly Encoded[], sizeBytes = 0): Promise<HttpAnswer & { ok: boolean }> {
    const ids = batch.map(({ event }) => event.id)
    const id =
      ids.length > 1
        ? createHash('sha256').update(`${ids}`).digest('base64url')
        : (ids[0] ?? `check-${randomUUID()}`)
    const timestamp = batch[0]?.event.timestamp ?? new Date().toISOString()
    const padding = sizeBytes > 0 ? `,"padding":"${'x'.repeat(sizeBytes - envelopeBytes)}"` : ''
    const data = `"data":[${batch.map(({ text }) => text)}]`
    const body = Buffer.from(`{"type":"events","timestamp":"${timestamp}",${data}${padding}}`)
    const { url, secret } = await this.#receiver()
    const headers = webhookHeaders(
      parseWebhookSecrets(secret, this.#config.secretFile ?? 'the secret'),
      id,
      body
    )
    if (this.#isClosed) throw new RingsetError('CANCELLED')
    const { timeoutMs } = this.#config
    const request = { method: 'POST', headers, body, timeoutMs, answerBytes: 'ignored' } as const
    const answer = await this.#http.request(url, request)
    return { ...answer, ok: answer.status >= 200 && answer.status < 300 }
  }
}

function encoded(event: PublicEvent, limitBytes = requestBytes - envelopeBytes): Encoded {
  return { event, text: encodeEvent(event, limitBytes) }
}

function failureOf({ status, headers }: HttpAnswer): RingsetError {
  const retryAfterMs = status === 410 ? goneMs : retryAfterMsOf(headers['retry-after'])
  return new RingsetError('SINK_FAILED', `status ${status}`, { retryAfterMs })
}
