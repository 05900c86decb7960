import { RingsetError } from '../../../base/errors.ts'
import type { Clock, Log } from '../../../base/ports.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import type {
  BasicClient,
  CallOptions,
  Draft,
  DraftResult,
  MessageType,
  OutgoingMessage,
  OutgoingStatus,
  Sent
} from '../api.ts'
import { invalid } from '../arguments.ts'
import { callOptions } from '../client-arguments.ts'
import { aborted, notSent } from '../client-ended.ts'
import { textOf, typeName } from '../message-types.ts'
import type { SavedState } from '../store/saved-state.ts'
import type { StoredValues } from '../store/store.ts'
import { freshKeyId, idOfKey } from './message-key.ts'
import { defaultOutboxOptions, Outbox, Outgoing, type SendResult } from './outbox.ts'
import { type Unsent, UnsentMessages } from './unsent.ts'

/** Limit of messages without a result. Sessions send up to 32 of them at the same time. */
const openMax = 1_000

type Drafts = Iterable<Draft> | AsyncIterable<Draft>

/** See `Client.sendAll`. */
export function sendAll(
  client: Pick<BasicClient, 'send'>,
  drafts: Drafts,
  options: CallOptions
): AsyncGenerator<DraftResult, undefined> {
  const given = drafts as Partial<Iterable<Draft> & AsyncIterable<Draft>> | undefined
  if (!given?.[Symbol.asyncIterator] && !given?.[Symbol.iterator]) {
    throw invalid('sendAll.drafts', 'an iterable of { to, body }', drafts)
  }
  return results(client, drafts, callOptions(options, 'sendAll.options'))
}

async function* results(
  client: Pick<BasicClient, 'send'>,
  drafts: Drafts,
  options: CallOptions
): AsyncGenerator<DraftResult, undefined> {
  const open: Promise<DraftResult>[] = []
  for await (const draft of drafts) {
    const { body, key, type, ...recipient } = draft
    open.push(
      client.send(recipient, body, { ...options, key, type }).then(
        sent => ({ draft, sent }),
        (error: RingsetError) => ({ draft, error })
      )
    )
    if (open.length >= openMax) yield await open.shift()!
  }
  for (const result of open) yield await result
  return undefined
}

/** Checked arguments of `send`. */
interface SendRequest {
  readonly session: string
  readonly type: number
  readonly body: Buffer
  readonly key: string | undefined
  readonly signal: AbortSignal | undefined
  readonly timeoutMs: number | undefined
}

interface SenderOptions {
  readonly clock: Clock
  readonly log: Log
  /** Undefined if unsent messages end with the client. */
  readonly saved: SavedState | undefined
  /** A message was added. */
  readonly onAdded: () => void
  /** @param status is called only if the application listens. */
  readonly onStatus: (status: () => OutgoingStatus) => void
}

const sendTimeoutMs = 60_000

/** Sends the messages of the application, and keeps those of earlier runs. */
export class Sender {
  readonly outbox: Outbox
  readonly #options: SenderOptions
  readonly #unsent: UnsentMessages | undefined
  /** Times are unique, so that restored messages keep their order. */
  #lastAtMs = 0
  #ended: RingsetError | undefined

  constructor(options: SenderOptions) {
    this.#options = options
    this.#unsent = options.saved && new UnsentMessages(options.saved)
    // Has no message ids until the device has started.
    this.outbox = new Outbox(options.clock.nowMs(), 1, 1, defaultOutboxOptions)
  }

  get outgoing(): OutgoingMessage[] {
    return [...this.outbox.items()]
      .sort((a, b) => a.atMs - b.atMs)
      .map(item => new UnsentView(item))
  }

  /** Sends the messages of earlier runs before those of this one. */
  restore(values: StoredValues): void {
    for (const unsent of this.#unsent?.restore(values) ?? []) {
      this.#add(unsent, Number.POSITIVE_INFINITY, () => {})
    }
  }

  /** See `Client.send`. */
  send({ session, type, body, key, signal, timeoutMs }: SendRequest): Promise<Sent> {
    return new Promise((resolve, reject) => {
      if (this.#ended !== undefined) throw notSent(this.#ended)
      if (signal?.aborted) throw aborted(signal)
      const { clock } = this.#options
      const keyId = key === undefined ? this.#newId() : idOfKey(key)
      const atMs = Math.max(clock.wallMs(), this.#lastAtMs + 0.001)
      this.#lastAtMs = atMs
      const timeout = timeoutMs ?? (this.#unsent ? Number.POSITIVE_INFINITY : sendTimeoutMs)
      const message = { clientMsgId: keyId, key, session, type, body, atMs }
      let item: Outgoing | undefined
      const abort = (): void => {
        if (item !== undefined) this.outbox.cancel(item, aborted(signal!))
      }
      signal?.addEventListener('abort', abort)
      item = this.#add(message, clock.nowMs() + timeout, result => {
        signal?.removeEventListener('abort', abort)
        if (result instanceof RingsetError) reject(result)
        else resolve(sentOf(session, result))
      })
      this.#unsent?.keep(message).catch(error => {
        this.#options.log.warn('client_store_failed', { error: `${error}` })
      })
    })
  }

  discard(clientMsgId: number): boolean {
    for (const item of this.outbox.items()) {
      if (item.clientMsgId !== clientMsgId) continue
      this.outbox.cancel(item, new RingsetError('CANCELLED', 'the message was discarded'))
      return true
    }
    return false
  }

  /** Refuses further messages. The store keeps the present ones for the next run. */
  end(error: RingsetError): void {
    this.#ended ??= error
  }

  /** Counted ids cannot be shared with other devices or runs. */
  #newId(): number {
    return this.#unsent === undefined ? 0 : freshKeyId()
  }

  #add(message: Unsent, deadlineAtMs: number, onDone: (result: SendResult) => void): Outgoing {
    const { session, type, body, clientMsgId } = message
    const { onAdded, onStatus } = this.#options
    const finished = (result: SendResult): void => {
      const failed = result instanceof RingsetError
      // The next run sends what the end of this one has interrupted.
      if (!failed || this.#ended === undefined) this.#unsent?.drop(clientMsgId)
      onDone(result)
      onStatus(() => {
        const view = new UnsentView(item)
        if (failed) return { message: view, state: 'failed', error: result }
        return { message: view, state: 'sent', sent: sentOf(session, result) }
      })
    }
    const item = new Outgoing(session, type, body, deadlineAtMs, finished, clientMsgId, message)
    onStatus(() => ({ message: new UnsentView(item), state: 'waiting' }))
    this.outbox.add(item)
    onAdded()
    return item
  }
}

class UnsentView implements OutgoingMessage {
  readonly clientMsgId: number
  readonly key: string | undefined
  readonly session: string
  readonly type: MessageType
  readonly body: Uint8Array
  readonly atMs: number

  constructor({ clientMsgId, key, session, type, body, atMs }: Outgoing) {
    this.clientMsgId = clientMsgId
    this.key = key
    this.session = session
    this.type = typeName(type)
    this.body = body
    this.atMs = atMs
  }

  get text(): string {
    return textOf(this.body)
  }
}

function sentOf(session: string, { msgid, duplicate, atMs }: PayloadOf<'ACK'>): Sent {
  return { session, msgid, duplicate, atMs }
}
