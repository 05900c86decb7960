import { assert, backoffMs, withJitter } from '@ringset/base'
import { windowBytesMin } from '@ringset/limits'
import { messageKinds, type PayloadOf } from '@ringset/protocol/packets'
import type { RouterLimits } from '#kernel/limits.ts'
import type { OutboxItem } from '#kernel/state/channels.ts'
import { eventWorkFactor, introductionOf } from '#kernel/state/sessions/group-copies.ts'
import { emptyState, outboxMessage } from '#kernel/state/sessions/session-state.ts'
import { kindOf, timelineKey } from '#kernel/state/sessions/timelines.ts'
import type { SetCall } from '../set-calls.ts'
import type { KernelTerm } from '../term.ts'

type ChannelItem = PayloadOf<'CHANNEL'>['items'][number]

interface Flight {
  readonly call: SetCall
  /** The position of the batch's last item. */
  readonly last: number
  readonly sizeBytes: number
}

/**
 * The maximum number of new outbox items cached in memory, so that an open channel need not read
 * them back from storage.
 */
const freshMax = 2_048
/** Messages below this size name few users, so they are not decoded to estimate their cost. */
const smallEventBytes = 256
/**
 * The round-trip time that adds one step to the window for small batches. Otherwise messages to a
 * distant set would wait for the acknowledgements of earlier ones.
 */
const windowStepMs = 20
const windowStepsMax = 8
const firstBackoffMs = 50
const backoffMaxMs = 2_000

/**
 * The sending side of one channel, on the leader. A window limits the items in flight. All other
 * items stay in the outbox rows, so an unavailable set costs only outbox space (I-5).
 */
export class OutgoingChannel {
  readonly targetSet: string
  readonly #term: KernelTerm
  readonly #limits: RouterLimits
  /** The highest position that the target has acknowledged. The outbox is trimmed later. */
  acked: number
  /** Everything up to this position is in flight or acknowledged. */
  sent: number
  flights: Flight[] = []
  /** Positions of items that were redirected because their members have left the target set. */
  readonly redirected = new Set<number>()
  /** Whether items are currently being redirected to other sets. */
  redirecting = false
  #retryAtMs = 0
  #failures = 0
  /** The size of the last result of `nextBatch`. */
  #batchBytes = 0
  /** Set after a failure. The channel then sends one small batch at a time until it gets an ack. */
  #probing = false
  #fresh: ChannelItem[] = []
  #freshFirst = 0
  #block: { first: number; items: readonly OutboxItem[] } | undefined

  constructor(term: KernelTerm, limits: RouterLimits, targetSet: string) {
    this.#term = term
    this.#limits = limits
    this.targetSet = targetSet
    this.acked = term.machine.channels.outbox(term.rows, targetSet).acked
    this.sent = this.acked
  }

  /** Called when an item is added to the outbox at `position`. */
  queued(position: number, session: string, message: Buffer): void {
    const fresh = this.#fresh
    if (fresh.length === 0) {
      if (position !== this.sent + 1) return
      this.#freshFirst = position
    } else if (position !== this.#freshFirst + fresh.length) {
      return
    }
    if (fresh.length < freshMax) fresh.push({ session, message })
  }

  /** Whether every item is in flight or acknowledged. */
  get isSent(): boolean {
    return this.sent >= this.#term.machine.channels.outbox(this.#term.rows, this.targetSet).last
  }

  /** The next batch to send now, or undefined. It counts as in flight after `launched`. */
  nextBatch(nowMs: number): { firstPosition: number; items: ChannelItem[] } | undefined {
    const { channelItems } = this.#limits
    const { last } = this.#term.machine.channels.outbox(this.#term.rows, this.targetSet)
    if (this.sent >= last || nowMs < this.#retryAtMs) return undefined
    if (this.flights.length >= (this.#probing ? 1 : this.#window())) return undefined
    const roomBytes = this.#term.calls.windowBytes(this.targetSet) - this.#flightBytes()
    if (roomBytes <= 0) return undefined
    const count = Math.min(last - this.sent, this.#probing ? 64 : channelItems)
    const firstPosition = this.sent + 1
    const limitBytes = Math.min(this.#limits.channelBytes, roomBytes)
    return { firstPosition, items: this.#collect(firstPosition, count, limitBytes) }
  }

  #flightBytes(): number {
    return this.flights.reduce((sum, flight) => sum + flight.sizeBytes, 0)
  }

  /**
   * The number of batches that may be in flight. It grows with the round trip: between sites, a
   * fixed window would make messages wait for earlier acknowledgements.
   */
  #window(): number {
    const { channelWindow, channelBytes } = this.#limits
    if (this.flights.length < channelWindow) return channelWindow
    const steps = Math.min(
      Math.ceil(this.#term.replica.roundTripMs() / windowStepMs),
      windowStepsMax
    )
    if (steps <= 1) return channelWindow
    return this.#flightBytes() < channelBytes ? steps * channelWindow : channelWindow
  }

  /** Whether a late response to the next batch could delay further items. */
  get needsAnswer(): boolean {
    if (this.#probing || this.flights.length >= this.#limits.channelWindow / 2) return true
    return this.#flightBytes() + this.#batchBytes >= windowBytesMin / 2
  }

  launched(call: SetCall, items: number): void {
    this.sent += items
    const used = this.sent + 1 - this.#freshFirst
    if (this.#fresh.length > 0 && used > 0) {
      this.#fresh.splice(0, used)
      this.#freshFirst += used
    }
    this.flights.push({ call, last: this.sent, sizeBytes: this.#batchBytes })
  }

  /** Handles the response to `call`, which acknowledges everything up to `position`. */
  answered(call: SetCall | undefined, position: number, nowMs: number): void {
    const flight = this.flights.find(flight => flight.call === call)
    const progress = position > this.acked
    this.acked = Math.max(this.acked, position)
    for (const known of this.redirected) if (known <= position) this.redirected.delete(known)
    if (progress) this.#failures = 0
    if (flight !== undefined && position < flight.last) {
      // An earlier batch was lost: continue from the target's position.
      this.rewind(progress ? nowMs : nowMs + this.#nextBackoff())
      return
    }
    if (flight !== undefined) this.#probing = false
    while (this.flights.length > 0 && this.flights[0]!.last <= position) {
      this.#term.calls.cancel(this.flights.shift()!.call)
    }
    this.sent = Math.max(this.sent, this.acked)
  }

  /** Handles a target that is unreachable or does not answer. */
  failed(nowMs: number): void {
    this.#probing = true
    this.rewind(nowMs + this.#nextBackoff())
  }

  /**
   * Discards in-flight batches and resumes after the acknowledged position, not before `retryAtMs`.
   */
  rewind(retryAtMs: number): void {
    for (const { call } of this.flights) this.#term.calls.cancel(call)
    this.flights = []
    this.sent = this.acked
    this.#retryAtMs = retryAtMs
    this.#fresh = []
    this.#block = undefined
  }

  #nextBackoff(): number {
    const waitMs = backoffMs(this.#failures++, firstBackoffMs, backoffMaxMs)
    return withJitter(waitMs, this.#term.env.random.float())
  }

  #collect(first: number, count: number, limitBytes: number): ChannelItem[] {
    const items: ChannelItem[] = []
    let bytes = 0
    for (let position = first; position < first + count; position++) {
      const item = this.#at(position)
      const { length } = item.message
      const isEvent = length > smallEventBytes && kindOf(item.message) === messageKinds.membership
      bytes += item.session.length + (isEvent ? eventWorkFactor * length : length)
      if (items.length > 0 && bytes > limitBytes) break
      items.push(item)
      this.#batchBytes = bytes
    }
    return items
  }

  #at(position: number): ChannelItem {
    const fresh = this.#fresh[position - this.#freshFirst]
    if (fresh !== undefined) return fresh
    const { machine, rows } = this.#term
    const { slot, session, msgid } = this.#item(position)
    if (introductionOf(session) !== undefined) return { session, message: emptyState }
    const message = outboxMessage(rows, machine.sessions.get(rows, slot, session), msgid)
    // This copy may have been dropped, if the session moved to a set that was later resumed.
    if (message === undefined && this.#term.env.table().table?.resumptions) {
      return { session, message: emptyState }
    }
    assert(message !== undefined, 'an outbox item names a kept message', {
      key: timelineKey(slot, session, msgid)
    })
    assert(machine.channels.outbox(rows, this.targetSet).last >= position, 'items exist')
    return { session, message }
  }

  #item(position: number): OutboxItem {
    const { machine, rows } = this.#term
    const { channels } = machine
    let block = this.#block
    const { firstBlock: first } = channels.outbox(rows, this.targetSet)
    // Walk the blocks in sequence. Start at the oldest block if the cached block has been trimmed.
    if (block === undefined || position < block.first || block.first < first) {
      block = { first, items: channels.block(rows, this.targetSet, first) }
    }
    while (position >= block.first + block.items.length) {
      const first: number = block.first + block.items.length
      block = { first, items: channels.block(rows, this.targetSet, first) }
    }
    this.#block = block
    return block.items[position - block.first]!
  }
}
