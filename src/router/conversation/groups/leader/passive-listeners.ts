import { getOrInsert } from '@ringset/base/collections'
import type { Message, Page } from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import type { GroupRef } from '../state/groups.ts'
import { endless, lastInterval } from '../state/member.ts'
import { Digest } from './digest.ts'
import { type Listener, PageViews, pausePerConnectionMs } from './page-views.ts'
import { digestPage } from './summary-pages.ts'

/** How long a digest waits for further messages. */
export const delaysMs = { shown: 1_000, hidden: 3_000 } as const
/** The maximum number of listeners served per turn. */
const listenersPerTurn = 2_048

export interface PassiveOutput {
  send(views: PageViews): void
  /** Whether the user has a connection with any interest. */
  isListener(uid: string): boolean
  /** Whether a slot's users may now receive the messages up to `msgid`. */
  isServed(userSlot: number, msgid: number): boolean
}

/** A digest being sent to all listeners. */
interface Round {
  readonly digest: Digest
  readonly listeners: Iterator<Listener>
  connections: number
}

/**
 * The pages built from one digest in one turn. Listeners who get the same part of the digest share
 * a page.
 */
type Batch = Map<string, PageViews | undefined>

/**
 * A large group's passive devices that share one interest, `shown` or `hidden`. They receive
 * digests, except that messages concerning their own user are sent immediately.
 */
export class PassiveListeners {
  readonly listeners = new Map<string, Listener>()
  /** The time at which the pause after the last round ends. */
  pausedUntilMs = 0
  readonly #host: Host
  readonly #group: GroupRef
  readonly #interest: 'shown' | 'hidden'
  readonly #output: PassiveOutput
  #digest: Digest
  #round: Round | undefined
  #delayedUntilMs = Number.POSITIVE_INFINITY

  constructor(host: Host, group: GroupRef, interest: 'shown' | 'hidden', output: PassiveOutput) {
    this.#host = host
    this.#group = group
    this.#interest = interest
    this.#output = output
    this.#digest = this.#newDigest()
  }

  /** The time at which `flush` is next due, or Infinity if there is nothing to send. */
  get dueAtMs(): number {
    if (this.#round !== undefined) return 0
    if (this.#digest.isFull) return 0
    return Math.max(this.#digest.urgency === 'now' ? 0 : this.#delayedUntilMs, this.pausedUntilMs)
  }

  /** Whether the next page must wait until the digest is sent, which bounds the digest's size. */
  get isFull(): boolean {
    return this.#digest.isFull || (this.#digest.isShown && this.#digest.urgency === 'now')
  }

  /** Whether all messages so far are in digests that were sent. */
  get isEmpty(): boolean {
    return this.#digest.last === 0
  }

  /**
   * Adds messages that an earlier leader may not have sent. They do not trigger a digest, but are
   * included in the next digest that is sent.
   */
  begin(earlier: readonly Message[]): void {
    for (const [uid, msgids] of this.#take(earlier)) this.#digest.sentTo.set(uid, msgids.at(-1)!)
    this.#digest.urgency = 'never'
  }

  add({ messages }: Page, nowMs: number): void {
    const personal = this.#take(messages)
    const digest = this.#digest
    if (digest.urgency !== 'never')
      this.#delayedUntilMs = Math.min(this.#delayedUntilMs, nowMs + delaysMs[this.#interest])
    const earlier: Batch = new Map()
    const batch: Batch = new Map()
    for (const [uid, msgids] of personal) {
      const listener = this.listeners.get(uid)
      // First send the listener its part of the current round. If the personal page arrived
      // earlier, the device would see a gap and fetch the messages.
      if (listener && this.#round) this.#addTo(earlier, this.#round.digest, listener)
      if (listener) this.#addTo(batch, digest, listener, msgids)
      digest.sentTo.set(uid, listener ? digest.last : msgids.at(-1)!)
    }
    this.#send(earlier)
    this.#send(batch)
  }

  /**
   * Starts or continues a round. The round must be due, and the listeners must be up to date.
   * @returns the number of listeners visited.
   */
  flush(nowMs: number): number {
    if (this.#round === undefined) {
      this.#round = { digest: this.#digest, listeners: this.listeners.values(), connections: 0 }
      this.#digest = this.#newDigest()
      this.#delayedUntilMs = Number.POSITIVE_INFINITY
    }
    const round = this.#round
    const batch: Batch = new Map()
    let visited = 0
    for (; visited < listenersPerTurn && this.#round; visited++) {
      const { done, value } = round.listeners.next()
      if (done) this.#round = undefined
      else round.connections += this.#addTo(batch, round.digest, value)
    }
    this.#send(batch)
    this.pausedUntilMs = nowMs + round.connections * pausePerConnectionMs
    return visited
  }

  /**
   * Adds messages to the digest, and returns those addressed to individual users. A digest must be
   * contiguous, so it restarts after a gap. Devices then fetch the missing messages.
   */
  #take(messages: readonly Message[]): Map<string, number[]> {
    const { machine, rows } = this.#host
    const { slot, session } = this.#group
    const start = messages.findLastIndex(
      ({ msgid }, i) => i === 0 || msgid > messages[i - 1]!.msgid + 1
    )
    if (start < 0) return new Map()
    if (!this.#digest.isContinuedBy(messages[start]!)) this.#digest = this.#newDigest()
    const { preview } = machine.sessions.get(rows, slot, session).state
    return this.#digest.add(messages.slice(start), preview)
  }

  #newDigest(): Digest {
    return new Digest(this.#interest === 'shown', this.#output.isListener)
  }

  /**
   * Adds a listener to the page with its part of a digest.
   * @param own additional msgids that this user receives in full.
   * @returns the number of connections that will receive messages.
   */
  #addTo(batch: Batch, digest: Digest, listener: Listener, own?: readonly number[]): number {
    const { slot, member, routes } = listener
    const period = lastInterval(member)
    const from = Math.max((digest.sentTo.get(member.uid) ?? digest.after) + 1, period.from)
    const to = Math.min(digest.last, period.to)
    if (from > to || !this.#output.isServed(slot, digest.last)) return 0
    const isPresent = period.to === endless
    const isAdmin = digest.isShown && member.role !== 'member'
    const joins = from === period.from
    const isUsual = from === digest.after + 1 && isPresent && !(isAdmin || joins || own)
    const key = isUsual ? '' : `${from} ${to} ${joins} ${isPresent} ${isAdmin} ${own}`
    const views = getOrInsert(batch, key, () => {
      // The reader's own join and leave events are always sent in full, never summarized.
      const kept = [...digest.kept(isAdmin), ...(own ?? []), period.from, period.to]
      const page = digestPage(this.#host, this.#group, digest, { from, to, kept, isPresent })
      return page && new PageViews(page)
    })
    return views?.add(member, routes) ?? 0
  }

  #send(batch: Batch): void {
    for (const views of batch.values()) if (views !== undefined) this.#output.send(views)
  }
}
