/*
 * Lets a sender have many messages to one session (a conversation) in flight, and keep their order.
 *
 * Retries can reorder messages on the way. So each message names its *stream* (one run of the
 * sender), its *position* in it, and `after`: the position of the nearest earlier message that is
 * still *open*, that is, without a result. The router refuses a message with OUT_OF_ORDER until it
 * has stored that predecessor. Kafka's idempotent producer works similarly.
 *
 * The router thus enforces the order, and this window keeps refusals rare: it retries in order, and
 * sends few messages after a failure, like TCP's slow start (RFC 5681). Its owner, such as
 * `OrderedAppends`, does the sending.
 *
 * Invariants:
 * - A message keeps its position in all retries.
 * - `after` is computed for each transmission, so an abandoned message never blocks later messages.
 * - The open messages span at most `windowMax` positions, so the router can deduplicate them all.
 */

import { firstKeyId, type MessageOrder, windowMax } from '@ringset/protocol'

/** Size of the window after a failure. It then grows by one with each stored message. */
const restartWindow = 8
/**
 * Replaces `windowMax` when the new message has an idempotency key. It is half the number of keys
 * that a router remembers, so that a restarted sender can retry all pending messages without
 * creating duplicates.
 */
const keyedWindow = 128

/** A message in a `SendWindow`, which maintains these fields. */
export class OrderedMessage {
  /** The message's position in its stream; 0 until it is added to a window. */
  position = 0
  /** `sent` is awaiting a response, `due` is ready to send, and `backoff` becomes due later. */
  phase: 'sent' | 'due' | 'backoff' = 'due'
  /** The window-wide sequence number of the message's last transmission, or 0 if never sent. */
  transmission = 0
  /** The predecessor position sent with the last transmission, or 0 if there was none. */
  after = 0
}

/** The unacknowledged messages from one sender to one session, oldest first. */
export class SendWindow<T extends OrderedMessage> {
  readonly #stream: number
  readonly #messages: T[] = []
  #lastPosition: number
  #transmissions = 0
  #limit = windowMax

  /** @param lastPosition at least the highest position that the stream has used in this session. */
  constructor(stream: number, lastPosition: number) {
    this.#stream = stream
    this.#lastPosition = lastPosition
  }

  get messages(): readonly T[] {
    return this.#messages
  }

  /** Whether a new message with this id may be added and sent now. */
  admits(clientMsgId: number): boolean {
    const messages = this.#messages
    if (messages.length === 0) return true
    const span = this.#lastPosition + 1 - messages[0]!.position
    if (span >= (clientMsgId < firstKeyId ? windowMax : keyedWindow)) return false
    return messages.length < this.#limit && messages.every(({ phase }) => phase === 'sent')
  }

  add(message: T): void {
    message.position = ++this.#lastPosition
    this.#messages.push(message)
  }

  /** The ordering fields with which the message must be sent now. */
  orderOf(message: T): MessageOrder {
    const messages = this.#messages
    const { position } = message
    const after = messages[messages.lastIndexOf(message) - 1]?.position ?? 0
    return { stream: this.#stream, position, after, window: position - messages[0]!.position + 1 }
  }

  sent(message: T, { after }: MessageOrder): void {
    message.phase = 'sent'
    message.transmission = ++this.#transmissions
    message.after = after
  }

  /** Schedules a retry for a message that was refused or went unanswered. */
  failed(message: T, phase: 'due' | 'backoff'): void {
    message.phase = phase
    this.#limit = restartWindow
  }

  /** Marks all messages for resending on a new connection. */
  restart(): void {
    for (const message of this.#messages) message.phase = 'due'
    this.#limit = windowMax
  }

  /**
   * Returns the next message to retry: either the oldest message, or a message whose predecessor
   * has been resent since its last attempt. Any other message would probably get OUT_OF_ORDER
   * again.
   */
  nextDue(): T | undefined {
    const messages = this.#messages
    const count = Math.min(messages.length, this.#limit)
    for (let i = 0; i < count; i++) {
      const message = messages[i]!
      if (message.phase !== 'due') continue
      if (i === 0) return message
      const { phase, transmission } = messages[i - 1]!
      if (phase === 'sent' && transmission > message.transmission) return message
    }
    return undefined
  }

  /** Removes a completed or abandoned message, so later ones no longer wait for it. */
  remove(message: T, isStored: boolean): void {
    const at = this.#messages.indexOf(message)
    if (at === 0) this.#messages.shift()
    else this.#messages.splice(at, 1)
    if (isStored) this.#limit = Math.min(this.#limit + 1, windowMax)
  }
}
