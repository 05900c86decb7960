import { type Clock, RingsetError } from '@ringset/base'
import { firstKeyId } from '@ringset/protocol'
import { contentHeader, decodeBody } from '@ringset/protocol/content'
import type { PayloadOf } from '@ringset/protocol/packets'
import { refusal } from '@ringset/route-client/message-refusal.ts'
import type {
  BasicClient,
  CallOptions,
  ClientEvents,
  Draft,
  DraftResult,
  OutgoingMessage,
  OutgoingStatus,
  Sent
} from '../api.ts'
import { callOptions } from '../client-arguments.ts'
import { notSent, refuseIfAborted } from '../client-ended.ts'
import type { Emitter } from '../emitter.ts'
import { onAbort } from '../promises.ts'
import { DecodedBody } from '../receiving/received-message.ts'
import type { SavedState } from '../store/saved-state.ts'
import type { StoredValues } from '../store/store.ts'
import { duplicateOf, KeyedCalls } from './duplicate.ts'
import { freshKeyId, freshStream, idOfKey } from './message-key.ts'
import { defaultOutboxOptions, Outbox, Outgoing, type SendResult } from './outbox.ts'
import { pipeline, type Source } from './pipeline.ts'
import { type Unsent, UnsentMessages } from './unsent.ts'
import { OwnMessage, UnsentItems } from './unsent-items.ts'

/** See `Client.sendAll`. */
export function sendAll(
  client: Pick<BasicClient, 'send'>,
  drafts: Source<Draft>,
  given: CallOptions
): AsyncGenerator<DraftResult, undefined> {
  const options = callOptions(given, 'sendAll.options')
  const send = (draft: Draft, signal: AbortSignal): Promise<DraftResult> => {
    const { body, key, type, ...recipient } = draft
    return client.send(recipient, body, { ...options, signal, key, type }).then(
      sent => ({ draft, sent }),
      (error: RingsetError) => ({ draft, error })
    )
  }
  return pipeline('sendAll.drafts', drafts, send, [options.signal])
}

/** Checked arguments of `send`. */
interface SendRequest {
  readonly session: string
  readonly type: number
  readonly body: Buffer
  readonly key: string | undefined
  readonly signal: AbortSignal | undefined
  readonly timeoutMs: number | undefined
  readonly keep?: boolean | undefined
  readonly deferred?: boolean | undefined
  /** See `Unsent.outlastsFailure`. */
  readonly outlastsFailure?: boolean | undefined
}

interface SenderOptions {
  readonly clock: Clock
  /** Whether this client invents its device id, so that no other client or run has used it. */
  readonly hasNewDevice: boolean
  /**
   * Whether message ids are random. Sequential ids cannot be shared with other tabs, or with later
   * runs that resend unsent messages.
   */
  readonly hasRandomIds: boolean
  /** Undefined if unsent messages are discarded when the client closes. */
  readonly saved: SavedState | undefined
  /** Called when a message is added. */
  readonly onAdded: () => void
  /** Called when one of the application's messages in this session is stored. */
  readonly onSent: (session: string) => void
  /**
   * Called when a message in this session is added, completes, or changes its reason for waiting.
   */
  readonly onChange: (session: string) => void
  readonly events: Emitter<ClientEvents>
  /** Whether a conversation shows this session's messages. */
  readonly isShown: (session: string) => boolean
}

const sendTimeoutMs = 60_000
const amendTimeoutMs = 10_000

/** Sends the messages of the application, and keeps those from earlier runs. */
export class Sender {
  readonly outbox: Outbox
  readonly items = new UnsentItems(item => {
    if (item.outlastsFailure) this.#unsent?.dropFailed(item.clientMsgId)
  })
  readonly #options: SenderOptions
  readonly #unsent: UnsentMessages | undefined
  readonly #keyedCalls: KeyedCalls | undefined
  /** The last timestamp used. Timestamps are unique, so restored messages keep their order. */
  #lastAtMs = 0
  #ended: RingsetError | undefined
  /** Whether the store keeps messages that are interrupted when the client closes. */
  #keepsInterrupted = false
  readonly #interruptedIds: number[] = []

  constructor(options: SenderOptions) {
    this.#options = options
    this.#keyedCalls = options.hasNewDevice ? new KeyedCalls() : undefined
    this.#unsent = options.saved && new UnsentMessages(options.saved)
    // The outbox has no message ids until the device has started.
    this.outbox = new Outbox(options.clock.nowMs(), freshStream(), 1, 1, defaultOutboxOptions)
  }

  get outgoing(): OutgoingMessage[] {
    return this.#waiting()
      .sort((a, b) => a.atMs - b.atMs)
      .map(item => new UnsentView(item))
  }

  get failed(): OutgoingMessage[] {
    return this.items.failed.map(item => new UnsentView(item))
  }

  /** Counts the waiting messages together with those in `storedIds`, excluding failed messages. */
  countUnsent(storedIds: readonly number[]): number {
    const ids = this.#waiting().flatMap(({ clientMsgId, isKept }) => (isKept ? clientMsgId : []))
    if (!this.#options.hasRandomIds) return ids.length
    const failed = new Set(this.items.failed.map(({ clientMsgId }) => clientMsgId))
    const others = storedIds.filter(id => !failed.has(id))
    return new Set([...ids, ...this.#interruptedIds, ...others]).size
  }

  /** Restores unsent messages from earlier runs, to be sent before this run's messages. */
  restore(values: StoredValues): void {
    for (const unsent of this.#unsent?.restore(values) ?? []) {
      const item = this.#newItem(unsent, Number.POSITIVE_INFINITY)
      item.outlastsFailure = unsent.outlastsFailure
      item.isDeferred = true
      if (unsent.failure === undefined) this.#add(item)
      else {
        this.items.add(item)
        this.#report(item, unsent.failure)
      }
    }
  }

  /**
   * See `Client.send`.
   * @param id the clientMsgId to use if the message has no key.
   */
  send(request: SendRequest, id?: number): Promise<Sent> {
    return new Promise((resolve, reject) => {
      const item = this.#itemFor(request, id)
      item.resolve = resolve
      item.reject = reject
      item.outlastsFailure = request.outlastsFailure
      item.isKept = request.keep !== false
      item.isDeferred = request.deferred === true
      if (item.key !== undefined && this.#keyedCalls) item.ownAfterMs = this.#keyedCalls.begin(item)
      // Do this first, because `#add` may complete the message immediately.
      item.stopWatching = request.signal && this.#watch(request.signal, item)
      if (item.isKept) this.#unsent?.keep(item)
      this.#add(item)
    })
  }

  /**
   * Sends an amendment, such as an edit or a reaction. It is neither kept in the store nor listed
   * as `outgoing`.
   */
  amend(
    { session, type, body, header }: Pick<Outgoing, 'session' | 'type' | 'body' | 'header'>,
    { signal, timeoutMs = amendTimeoutMs }: CallOptions
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#ended !== undefined) throw notSent(this.#ended)
      refuseIfAborted(signal)
      const onDone = (result: SendResult): void => {
        stopWatching?.()
        if (result instanceof RingsetError) reject(result)
        else resolve()
      }
      const untilMs = this.#options.clock.nowMs() + timeoutMs
      const item = new Outgoing(session, type, body, untilMs, onDone, this.#newId(), { header })
      const stopWatching = signal && this.#watch(signal, item)
      this.outbox.add(item)
      this.#options.onAdded()
    })
  }

  /** Resends a failed message, reusing its id unless that id is sequential. */
  resend(failed: OwnMessage): void {
    if (this.#ended !== undefined) return
    const { session, type, body, key, clientMsgId, outlastsFailure } = failed
    this.items.remove(failed)
    const request = {
      session,
      type,
      body,
      key,
      outlastsFailure,
      signal: undefined,
      timeoutMs: undefined
    }
    this.send(request, clientMsgId >= firstKeyId ? clientMsgId : undefined).catch(() => {})
  }

  discard(clientMsgId: number): boolean {
    const item = [...this.#waiting(), ...this.items.failed].find(
      outgoing => outgoing.clientMsgId === clientMsgId
    )
    if (item !== undefined) this.giveUp(item)
    return item !== undefined
  }

  /** Discards a pending or failed message. */
  giveUp(item: OwnMessage): void {
    const discarded = new RingsetError('CANCELLED', 'the message was discarded')
    this.items.remove(item)
    if (item.result instanceof RingsetError) this.#announce(item, discarded)
    else this.outbox.cancel(item, discarded)
  }

  /**
   * Refuses further messages.
   * @param keepsInterrupted whether the store keeps pending messages for the next run.
   */
  end(error: RingsetError, keepsInterrupted: boolean): void {
    if (this.#ended !== undefined) return
    this.#ended = error
    this.#keepsInterrupted = keepsInterrupted
  }

  #waiting(): OwnMessage[] {
    return [...this.outbox.items()].filter(item => item instanceof OwnMessage)
  }

  #newId(): number {
    return this.#options.hasRandomIds ? freshKeyId() : 0
  }

  #itemFor(request: SendRequest, id: number | undefined): OwnMessage {
    const { session, type, body, key, signal, timeoutMs } = request
    if (this.#ended !== undefined) throw notSent(this.#ended)
    refuseIfAborted(signal)
    const { clock } = this.#options
    const clientMsgId = key === undefined ? (id ?? this.#newId()) : idOfKey(key)
    const atMs = Math.max(clock.wallMs(), this.#lastAtMs + 0.001)
    this.#lastAtMs = atMs
    const timeout = timeoutMs ?? (this.#unsent ? Number.POSITIVE_INFINITY : sendTimeoutMs)
    return this.#newItem({ clientMsgId, key, session, type, body, atMs }, clock.nowMs() + timeout)
  }

  /**
   * Cancels the message when the signal aborts. Returns a function that stops watching the signal.
   */
  #watch(signal: AbortSignal, item: Outgoing): () => void {
    return onAbort(signal, error => this.outbox.cancel(item, error))
  }

  #newItem(message: Unsent, deadlineAtMs: number): OwnMessage {
    const { session, type, body, clientMsgId } = message
    const header = contentHeader(session, message)
    const details = header === undefined ? message : { ...message, header }
    const onDone = this.#settle
    const item = new OwnMessage(session, type, body, deadlineAtMs, onDone, clientMsgId, details)
    item.onRefused = this.#options.onChange
    return item
  }

  #add(item: OwnMessage): void {
    this.items.add(item)
    this.#announce(item, undefined)
    this.outbox.add(item)
    this.#options.onAdded()
  }

  /** Settles a message. The outcome is `not-done` only if no later run can send the message. */
  readonly #settle = (given: SendResult, outgoing: Outgoing): void => {
    const item = outgoing as OwnMessage
    const isInDoubt = given instanceof RingsetError && item.resolve === undefined
    const result = isInDoubt ? refusal(given, true) : given
    if (this.#unsent === undefined || !item.isKept) this.#report(item, result)
    else if (result instanceof RingsetError && this.#keepsInterrupted) {
      this.#interruptedIds.push(item.clientMsgId)
      this.#report(item, keptForNextRun(result))
    } else this.#drop(this.#unsent, item, result)
  }

  #drop(kept: UnsentMessages, item: OwnMessage, result: SendResult): void {
    const stays = result instanceof RingsetError && item.outlastsFailure && item.unsentLink.isListed
    const dropped = stays ? kept.keepFailed(item, result) : kept.drop(item.clientMsgId)
    if (!(result instanceof RingsetError) || result.outcome === 'unknown') {
      this.#report(item, result)
      return
    }
    void dropped.then(isGone => {
      // Drop the stored copy if the user discarded the message in the meantime.
      if (stays && !item.unsentLink.isListed) kept.dropFailed(item.clientMsgId)
      this.#report(item, isGone ? result : keptForNextRun(result))
    })
  }

  #report(item: OwnMessage, result: SendResult): void {
    const { session } = item
    item.stopWatching?.()
    if (item.key !== undefined) this.#keyedCalls?.end(item, result)
    if (result instanceof RingsetError) item.reject?.(result)
    else if (item.resolve !== undefined) {
      this.#options.onSent(session)
      item.resolve(sentOf(item, result))
    }
    this.items.settle(item, result, this.#options.isShown(session))
    this.#announce(item, result)
  }

  #announce(item: OwnMessage, result: SendResult | undefined): void {
    const { onChange, events } = this.#options
    onChange(item.session)
    if (events.hasListener('outgoing')) events.emit('outgoing', statusOf(item, result))
  }
}

function statusOf(item: OwnMessage, result: SendResult | undefined): OutgoingStatus {
  const message = new UnsentView(item)
  if (result === undefined) return { message, state: 'waiting' }
  if (result instanceof RingsetError) return { message, state: 'failed', error: result }
  return { message, state: 'sent', sent: sentOf(item, result) }
}

class UnsentView extends DecodedBody implements OutgoingMessage {
  readonly clientMsgId: number
  readonly key: string | undefined
  readonly session: string
  readonly atMs: number

  constructor(item: Outgoing) {
    super(item)
    this.clientMsgId = item.clientMsgId
    this.key = item.key
    this.session = item.session
    this.atMs = item.atMs
  }
}

function keptForNextRun(cause: RingsetError): RingsetError {
  const text = `the message remains in the store and will be sent on the next run: ${cause.message}`
  const reason = cause.facts.reason ?? cause.code
  return new RingsetError('CANCELLED', text, { reason, kept: true }, cause)
}

function sentOf({ session, key, inDoubt, ownAfterMs }: OwnMessage, ack: PayloadOf<'ACK'>): Sent {
  const { msgid, atMs, rewritten, duplicate, repeat } = ack
  const answer = {
    duplicate,
    retried: repeat?.retried || inDoubt > 1,
    sameDevice: repeat?.sameDevice
  }
  const scope = key === undefined ? 'call' : atMs > ownAfterMs ? 'device' : 'shared'
  const sent = { session, msgid, atMs, ...duplicateOf(answer, scope) }
  return rewritten ? { ...sent, rewritten: decodeBody(rewritten).content } : sent
}
