import { RingsetError } from '../../../base/errors.ts'
import type { Clock } from '../../../base/ports.ts'
import { invalid } from '../../../protocol/arguments.ts'
import { contentHeader, decodeBody } from '../../../protocol/content/content.ts'
import { firstKeyId } from '../../../protocol/message-key.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import { isContent } from '../../../protocol/packets/message-header.ts'
import { refusal } from '../../../roles/route/message-refusal.ts'
import type {
  BasicClient,
  CallOptions,
  Draft,
  DraftResult,
  OutgoingMessage,
  OutgoingStatus,
  Sent
} from '../api.ts'
import { callOptions } from '../client-arguments.ts'
import { aborted, notSent } from '../client-ended.ts'
import { DecodedBody } from '../receiving/received-message.ts'
import type { SavedState } from '../store/saved-state.ts'
import type { StoredValues } from '../store/store.ts'
import { freshKeyId, freshStream, idOfKey } from './message-key.ts'
import { defaultOutboxOptions, Outbox, Outgoing, type SendResult } from './outbox.ts'
import { type Unsent, UnsentMessages } from './unsent.ts'
import { UnsentItems } from './unsent-items.ts'

/** Limit of messages without a result. */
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
  /** Counted ids cannot be shared with other tabs, or with runs that send unsent messages. */
  readonly hasRandomIds: boolean
  /** Undefined if unsent messages end with the client. */
  readonly saved: SavedState | undefined
  /** A message was added. */
  readonly onAdded: () => void
  /** @param status is called only if the application listens. */
  readonly onStatus: (session: string, status: () => OutgoingStatus) => void
  /** A message of this session waits for another reason. */
  readonly onRefused: (session: string) => void
  /** Whether a conversation shows the messages of this session. */
  readonly isShown: (session: string) => boolean
}

const sendTimeoutMs = 60_000
const amendTimeoutMs = 10_000

/** Sends the messages of the application, and keeps those of earlier runs. */
export class Sender {
  readonly outbox: Outbox
  readonly items = new UnsentItems()
  readonly #options: SenderOptions
  readonly #unsent: UnsentMessages | undefined
  /** Times are unique, so that restored messages keep their order. */
  #lastAtMs = 0
  #ended: RingsetError | undefined
  /** Whether the store keeps the messages that the end of the client interrupts. */
  #keepsInterrupted = false
  readonly #interruptedIds: number[] = []

  constructor(options: SenderOptions) {
    this.#options = options
    this.#unsent = options.saved && new UnsentMessages(options.saved)
    // Has no message ids until the device has started.
    this.outbox = new Outbox(options.clock.nowMs(), freshStream(), 1, 1, defaultOutboxOptions)
  }

  get outgoing(): OutgoingMessage[] {
    return this.#waiting()
      .sort((a, b) => a.atMs - b.atMs)
      .map(item => new UnsentView(item))
  }

  /** Number of unsent messages of this client, together with those of these ids. */
  countUnsent(storedIds: readonly number[]): number {
    const ids = this.#waiting().map(({ clientMsgId }) => clientMsgId)
    if (!this.#options.hasRandomIds) return ids.length
    return new Set([...ids, ...this.#interruptedIds, ...storedIds]).size
  }

  /** Sends the messages of earlier runs before those of this one. */
  restore(values: StoredValues): void {
    for (const unsent of this.#unsent?.restore(values) ?? []) {
      this.#add(unsent, Number.POSITIVE_INFINITY, undefined)
    }
  }

  /** See `Client.send`. @param id for a message without a key. */
  send(request: SendRequest, id?: number): Promise<Sent> {
    const { session, type, body, key, signal, timeoutMs } = request
    return new Promise((resolve, reject) => {
      if (this.#ended !== undefined) throw notSent(this.#ended)
      if (signal?.aborted) throw aborted(signal)
      const { clock } = this.#options
      const keyId = key === undefined ? (id ?? this.#newId()) : idOfKey(key)
      const atMs = Math.max(clock.wallMs(), this.#lastAtMs + 0.001)
      this.#lastAtMs = atMs
      const timeout = timeoutMs ?? (this.#unsent ? Number.POSITIVE_INFINITY : sendTimeoutMs)
      const message = { clientMsgId: keyId, key, session, type, body, atMs }
      let item: Outgoing | undefined
      const abort = (): void => {
        if (item !== undefined) this.outbox.cancel(item, aborted(signal!))
      }
      signal?.addEventListener('abort', abort)
      // First, because `#add` may end the message at once.
      this.#unsent?.keep(message)
      item = this.#add(message, clock.nowMs() + timeout, result => {
        signal?.removeEventListener('abort', abort)
        if (result instanceof RingsetError) reject(result)
        else resolve(sentOf(session, result))
      })
    })
  }

  /** Sends an edit, a reaction … It is neither kept in the store nor listed as `outgoing`. */
  amend(
    { session, type, body, header }: Pick<Outgoing, 'session' | 'type' | 'body' | 'header'>,
    { signal, timeoutMs = amendTimeoutMs }: CallOptions
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#ended !== undefined) throw notSent(this.#ended)
      if (signal?.aborted) throw aborted(signal)
      const abort = (): void => this.outbox.cancel(item, aborted(signal!))
      const onDone = (result: SendResult): void => {
        signal?.removeEventListener('abort', abort)
        if (result instanceof RingsetError) reject(result)
        else resolve()
      }
      const untilMs = this.#options.clock.nowMs() + timeoutMs
      const item = new Outgoing(session, type, body, untilMs, onDone, this.#newId(), { header })
      signal?.addEventListener('abort', abort)
      this.outbox.add(item)
      this.#options.onAdded()
    })
  }

  /** Sends a failed message again, with its id if that is not a counted one. */
  resend(failed: Outgoing): void {
    if (this.#ended !== undefined) return
    const { session, type, body, key, clientMsgId } = failed
    this.items.remove(failed)
    const request = { session, type, body, key, signal: undefined, timeoutMs: undefined }
    this.send(request, clientMsgId >= firstKeyId ? clientMsgId : undefined).catch(() => {})
  }

  discard(clientMsgId: number): boolean {
    const item = this.#waiting().find(outgoing => outgoing.clientMsgId === clientMsgId)
    if (item !== undefined) this.giveUp(item)
    return item !== undefined
  }

  /** Forgets a message that waits or has failed. */
  giveUp(item: Outgoing): void {
    this.items.remove(item)
    this.outbox.cancel(item, new RingsetError('CANCELLED', 'the message was discarded'))
  }

  /**
   * Refuses further messages. The store keeps the present ones for the next run, unless the user
   * has signed out.
   */
  end(error: RingsetError): void {
    if (this.#ended !== undefined) return
    this.#ended = error
    this.#keepsInterrupted = error.code !== 'SIGNED_OUT'
  }

  #waiting(): Outgoing[] {
    return [...this.outbox.items()].filter(isContent)
  }

  #newId(): number {
    return this.#options.hasRandomIds ? freshKeyId() : 0
  }

  /** Reports a result. Its outcome is `not-done` only when no later run can send the message. */
  #settle(clientMsgId: number, result: SendResult, report: (result: SendResult) => void): void {
    const failed = result instanceof RingsetError
    if (this.#unsent === undefined) report(result)
    else if (failed && this.#keepsInterrupted) {
      this.#interruptedIds.push(clientMsgId)
      report(keptForNextRun(result))
    } else {
      const dropped = this.#unsent.drop(clientMsgId)
      if (!failed || result.outcome === 'unknown') report(result)
      else void dropped.then(isDropped => report(isDropped ? result : keptForNextRun(result)))
    }
  }

  /** @param onDone undefined for a message of an earlier run, which may have sent it. */
  #add(
    message: Unsent,
    deadlineAtMs: number,
    onDone: ((result: SendResult) => void) | undefined
  ): Outgoing {
    const { session, type, body, clientMsgId } = message
    const { onAdded, onStatus, isShown } = this.#options
    const finished = (result: SendResult): void => {
      const isInDoubt = result instanceof RingsetError && onDone === undefined
      this.#settle(clientMsgId, isInDoubt ? refusal(result, true) : result, report)
    }
    const report = (result: SendResult): void => {
      const failed = result instanceof RingsetError
      onDone?.(result)
      this.items.settle(item, result, isShown(session))
      onStatus(session, () => {
        const view = new UnsentView(item)
        if (failed) return { message: view, state: 'failed', error: result }
        return { message: view, state: 'sent', sent: sentOf(session, result) }
      })
    }
    const details = { ...message, header: contentHeader(session, message) }
    const item = new Outgoing(session, type, body, deadlineAtMs, finished, clientMsgId, details)
    item.onRefused = () => this.#options.onRefused(session)
    this.items.add(item)
    onStatus(session, () => ({ message: new UnsentView(item), state: 'waiting' }))
    this.outbox.add(item)
    onAdded()
    return item
  }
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
  const text = `the message remains in the store, and the next run sends it: ${cause.message}`
  const reason = cause.facts.reason ?? cause.code
  return new RingsetError('CANCELLED', text, { reason, kept: true }, cause)
}

function sentOf(session: string, { msgid, duplicate, atMs, rewritten }: PayloadOf<'ACK'>): Sent {
  const sent = { session, msgid, duplicate, atMs }
  return rewritten ? { ...sent, rewritten: decodeBody(rewritten).content } : sent
}
