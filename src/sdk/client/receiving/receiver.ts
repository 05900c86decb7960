import type { Clock, Log, RingsetError } from '@ringset/base'
import type { Delivery } from '../api.ts'
import { withTimeout } from '../promises.ts'
import {
  cursorKey,
  markKey,
  type Progress,
  positionKey,
  positionText,
  startKey
} from '../store/device-state.ts'
import type { SavedState } from '../store/saved-state.ts'
import { type Consumer, Deliveries, type DeliveriesOptions } from './deliveries.ts'
import { HighWaterMark, markText } from './high-water-mark.ts'
import { type Deliver, defaultInboxOptions, Inbox } from './inbox.ts'
import { MessageLoop } from './message-loop.ts'

const listenerPatienceMs = 2_000

/** Delivers received messages to the application, and saves each session's position. */
export class Receiver {
  readonly #deliveries: Deliveries
  readonly #saved: SavedState | undefined
  readonly #loops = new Set<MessageLoop>()
  #savedStartMs = 0
  #inbox = this.#newInbox({ cursors: [], position: undefined })
  #end: { readonly error: RingsetError | undefined } | undefined

  constructor(
    log: Log,
    clock: Clock,
    saved: SavedState | undefined,
    onMessage: NonNullable<DeliveriesOptions['onMessage']>
  ) {
    this.#saved = saved
    this.#deliveries = new Deliveries({
      log,
      nowMs: () => clock.nowMs(),
      save: saved && (() => this.flush()),
      onMessage,
      onSettled: session => this.#inbox.settled(session)
    })
  }

  get inbox(): Inbox {
    return this.#inbox
  }

  /** Resumes from these positions. */
  start(progress: Progress): void {
    this.#inbox = this.#newInbox(progress)
  }

  /**
   * Discards positions that belong to another cluster, or to another history of this cluster.
   * @param startMs messages up to this time are skipped. With 0, none are skipped.
   */
  forget(startMs = 0): void {
    this.#deliveries.reset()
    for (const session of this.#inbox.clear()) this.#saved?.set(cursorKey(session), undefined)
    this.#saved?.set(positionKey, undefined)
    this.#saveStartMs(startMs)
    this.#saved?.set(markKey, undefined)
    this.#inbox.position.startMs = startMs
  }

  /** Saves the start point of a device that started at the newest messages. */
  saveStart(): Promise<void> {
    const { startMs } = this.#inbox.position
    if (startMs) this.#saveStartMs(startMs)
    return this.flush()
  }

  #saveStartMs(startMs: number): void {
    this.#savedStartMs = startMs
    this.#saved?.set(startKey, startMs > 0 ? `${startMs}` : undefined)
  }

  /** See `Inbox.continueBefore`. */
  continueBefore(firstNewMsgid: number): void {
    this.#deliveries.reset()
    this.#inbox.continueBefore(firstNewMsgid)
    this.#saved?.set(positionKey, undefined)
    this.saveCursors()
    // Delete the mark: it belongs to the former cluster, and would cause a second reset after a
    // restart.
    this.#saved?.set(markKey, undefined)
  }

  /** Returns a function that removes the consumer. */
  add(consumer: Consumer): () => void {
    // Wrap the consumer, because the same function may be added more than once.
    const own = (message: Delivery): unknown => consumer(message)
    this.#deliveries.add(own)
    return () => this.#deliveries.remove(own)
  }

  loop(): MessageLoop {
    const loop = new MessageLoop(this.#deliveries, () => this.#loops.delete(loop))
    if (this.#end === undefined) this.#loops.add(loop)
    else loop.end(this.#end.error)
    return loop
  }

  tick(): void {
    this.#deliveries.tick()
    this.saveCursors()
  }

  saveCursors(): void {
    if (this.#saved === undefined) return
    const changed = this.#inbox.takeChanged()
    for (const { session, msgid } of changed) this.#saved.set(cursorKey(session), `${msgid}`)
    // The set may replace the start time. The first one is saved by `saveStart`.
    const { startMs = 0 } = this.#inbox.position
    if (this.#savedStartMs > 0 && startMs > this.#savedStartMs) this.#saveStartMs(startMs)
    const position = this.#inbox.takePosition()
    if (position !== undefined) this.#saved.set(positionKey, positionText(position))
    // Save the high-water mark with every change, because it must cover everything that is stored.
    const mark = (changed.length > 0 || position) && this.#inbox.highWaterMark.value
    if (mark) this.#saved.set(markKey, markText(mark))
  }

  async flush(): Promise<void> {
    this.saveCursors()
    await this.#saved?.save()
  }

  /**
   * Ends all loops, including future ones.
   * @param error the error for the loops to throw, or undefined after `close`.
   */
  endLoops(error: RingsetError | undefined): void {
    this.#end ??= { error }
    for (const loop of this.#loops) loop.end(this.#end.error)
  }

  /** Stops delivering, and waits up to 2 s for running listeners. See `endLoops`. */
  async close(error?: RingsetError): Promise<void> {
    this.endLoops(error)
    await withTimeout(this.#deliveries.close(), listenerPatienceMs).catch(() => {})
  }

  #newInbox({ cursors, position, startMs = 0, highWaterMark }: Progress): Inbox {
    const deliver: Deliver = (session, message) => this.#deliveries.offer(session, message)
    const inbox = new Inbox(deliver, cursors, defaultInboxOptions, position)
    inbox.position.startMs = startMs
    this.#savedStartMs = startMs
    inbox.highWaterMark = new HighWaterMark(highWaterMark)
    return inbox
  }
}
