import type { RingsetError } from '@ringset/base'
import type { AckableDelivery, Delivery } from '../api.ts'
import type { Deliveries } from './deliveries.ts'

interface Held {
  readonly message: AckableDelivery
  readonly release: () => void
}

type Result = IteratorResult<AckableDelivery>

/** A pending call to `next`. */
interface Waiting {
  readonly resolve: (result: Result) => void
  readonly reject: (error: RingsetError) => void
}

const done: Result = { value: undefined, done: true }

/**
 * Turns deliveries into an async iterator. At most one message of each session is unacknowledged,
 * so the memory is bounded by the number of sessions.
 */
export class MessageLoop implements AsyncIterableIterator<AckableDelivery> {
  readonly #deliveries: Deliveries
  /** Messages that the loop has not taken yet. */
  readonly #arrivedMessages: AckableDelivery[] = []
  readonly #unackedMessages = new Set<Held>()
  readonly #waitingReaders: Waiting[] = []
  readonly #onReturn: () => void
  #ended = false
  #error: RingsetError | undefined

  /** @param onReturn called when the loop has ended and is not needed anymore. */
  constructor(deliveries: Deliveries, onReturn: () => void) {
    this.#deliveries = deliveries
    this.#onReturn = onReturn
    deliveries.add(this.#consume)
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  next(): Promise<Result> {
    const value = this.#arrivedMessages.shift()
    if (value !== undefined) return Promise.resolve({ value, done: false })
    if (this.#error !== undefined) return Promise.reject(this.#error)
    if (this.#ended) return Promise.resolve(done)
    return new Promise((resolve, reject) => this.#waitingReaders.push({ resolve, reject }))
  }

  /** Called at the end of a `for await` loop. Unacknowledged messages are redelivered. */
  return(): Promise<Result> {
    this.end()
    for (const { release } of this.#unackedMessages) release()
    this.#onReturn()
    return Promise.resolve(done)
  }

  /**
   * Stops delivering. Messages that the loop has taken can still be acknowledged.
   * @param error the error for the loop to throw.
   */
  end(error?: RingsetError): void {
    if (this.#ended) return
    this.#ended = true
    this.#error = error
    this.#deliveries.remove(this.#consume)
    for (const message of this.#arrivedMessages.splice(0)) message.nack()
    for (const { resolve, reject } of this.#waitingReaders.splice(0)) {
      if (error === undefined) resolve(done)
      else reject(error)
    }
  }

  readonly #consume = (delivery: Delivery): Promise<void> =>
    new Promise((resolve, reject) => {
      const settle = (end: () => void) => () => {
        this.#unackedMessages.delete(held)
        end()
      }
      const nack = settle(() => reject(new Error('not acknowledged')))
      const message = Object.assign(delivery, { ack: settle(resolve), nack })
      const held: Held = { message, release: nack }
      this.#unackedMessages.add(held)
      const next = this.#waitingReaders.shift()
      if (next !== undefined) next.resolve({ value: message, done: false })
      else this.#arrivedMessages.push(message)
    })
}
