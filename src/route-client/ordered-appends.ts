import { isFinalRefusal, RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { parseSession } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import { answerAfterRetries, forwardedRefusal } from './message-refusal.ts'
import type { RouteClient } from './route-client.ts'
import type { RequestOptions, RouteEnv, RouteResult } from './route-types.ts'
import { OrderedMessage, SendWindow } from './send-window.ts'

/** A message sent by a back end. */
export interface BackendMessage extends Omit<PayloadOf<'APPEND'>, 'order'> {
  /** Minimum number of message ids that the router must remember. */
  readonly minWindow?: number
}

class Append extends OrderedMessage {
  readonly message: BackendMessage
  readonly deadlineAtMs: number
  readonly onDone: (result: RouteResult<'APPEND'>) => void
  /** The options that the route client gets with each attempt. */
  options: Pick<RequestOptions<'APPEND'>, 'signal' | 'waitsForSet' | 'isCrowded'> = {}
  /** Whether an earlier attempt went unanswered, so that the message may still be stored. */
  maybeDone = false
  /** The next call in the queue for the send window. */
  next: Append | undefined

  constructor(message: BackendMessage, deadlineAtMs: number, onDone: Append['onDone']) {
    super()
    this.message = message
    this.deadlineAtMs = deadlineAtMs
    this.onDone = onDone
  }
}

interface SessionQueue {
  readonly session: string
  readonly routingKey: string
  readonly window: SendWindow<Append>
  /** The calls that are waiting for space in the send window, as a linked list. */
  first: Append | undefined
  last: Append | undefined
  pumping: boolean
}

/**
 * Orders a back end's appends. Appends to one session are stored in the order of the calls,
 * regardless of sender. The route client does the retries, except after OUT_OF_ORDER. There is no
 * timer: a call waits only for earlier ones, and finishes late if they have a later deadline.
 */
export class OrderedAppends {
  readonly #env: RouteEnv
  readonly #route: RouteClient
  #stream: number
  readonly #queues = new Map<string, SessionQueue>()
  #highestPosition = 0
  #closed = false

  constructor(env: RouteEnv, route: RouteClient, stream = env.random.id48()) {
    this.#env = env
    this.#route = route
    this.#stream = stream
  }

  /** Queues a message behind earlier ones of its session. Needs a table. Throws BAD_SESSION. */
  append(message: BackendMessage, options: RequestOptions<'APPEND'>): void {
    const { deadlineMs, signal, waitsForSet, isCrowded, onDone } = options
    const queue = this.#queueOf(message.session)
    const append = new Append(message, this.#env.nowMs() + deadlineMs, onDone)
    append.options = { signal, waitsForSet, isCrowded }
    if (queue.first === undefined) queue.first = append
    else queue.last!.next = append
    queue.last = append
    this.#pump(queue)
  }

  /** Starts a new stream. Sessions with pending calls keep the old stream to preserve ordering. */
  renew(stream: number): void {
    this.#stream = stream
  }

  /** Stops sending. All calls end when the route client cancels its requests. */
  close(): void {
    this.#closed = true
  }

  #queueOf(session: string): SessionQueue {
    return getOrInsert(this.#queues, session, () => {
      const { routingKey } = parseSession(session)
      const window = new SendWindow<Append>(this.#stream, this.#highestPosition)
      return { session, routingKey, window, first: undefined, last: undefined, pumping: false }
    })
  }

  #pump(queue: SessionQueue): void {
    // Guard against reentry: a request that fails at once calls `#pump` from its `onDone`.
    if (queue.pumping) return
    queue.pumping = true
    for (let next = this.#takeNext(queue); next !== undefined; next = this.#takeNext(queue)) {
      this.#send(queue, next)
    }
    queue.pumping = false
    if (queue.window.messages.length === 0) this.#queues.delete(queue.session)
  }

  #takeNext(queue: SessionQueue): Append | undefined {
    const { window, first } = queue
    if (first === undefined || !window.admits(first.message.clientMsgId)) return window.nextDue()
    queue.first = first.next
    first.next = undefined
    window.add(first)
    this.#highestPosition = Math.max(this.#highestPosition, first.position)
    return first
  }

  #send(queue: SessionQueue, append: Append): void {
    const deadlineMs = append.deadlineAtMs - this.#env.nowMs()
    if (this.#closed || deadlineMs <= 0) {
      const error = this.#closed ? new RingsetError('CANCELLED') : this.#expired(queue, append)
      this.#finish(queue, append, error)
      return
    }
    const isRetry = append.transmission > 0
    const order = queue.window.orderOf(append)
    queue.window.sent(append, order)
    const { minWindow = 0, ...message } = append.message
    const window = Math.max(order.window, minWindow)
    const payload = { ...message, order: { ...order, window, connSeq: 0 } }
    this.#route.request({ key: queue.routingKey }, 'APPEND', payload, {
      ...append.options,
      deadlineMs,
      onDone: result => {
        if (!(result instanceof RingsetError)) {
          this.#finish(queue, append, answerAfterRetries(result, append.maybeDone))
        } else if (result.code === 'OUT_OF_ORDER') {
          append.maybeDone ||= result.facts.doubtful === true
          queue.window.failed(append, 'due')
        } else {
          const maybeDone = isFinalRefusal(result) ? append.maybeDone : isRetry
          this.#finish(queue, append, forwardedRefusal(result, maybeDone))
        }
        this.#pump(queue)
      }
    })
  }

  #finish(queue: SessionQueue, append: Append, result: RouteResult<'APPEND'>): void {
    queue.window.remove(append, !(result instanceof RingsetError))
    append.onDone(result)
  }

  #expired({ routingKey }: SessionQueue, { transmission }: Append): RingsetError {
    const text = 'the call timed out waiting for earlier messages in its session'
    if (transmission > 0) return new RingsetError('TIMEOUT', text)
    const view = this.#env.table()
    return new RingsetError(
      this.#route.reasonForQueue(view.owner(view.slotOf(routingKey))?.setId),
      text
    )
  }
}
