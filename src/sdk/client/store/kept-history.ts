import { assert } from '@ringset/base'
import { platformBytes } from '@ringset/base/encoding'
import { isBreak } from '@ringset/protocol'
import {
  disappearanceIn,
  expiryIn,
  isContent,
  message as layout,
  type Message,
  plainHeader
} from '@ringset/protocol/packets'
import { amended, statusOf, withReply } from '../conversations/amendments.ts'
import { endOfLifeMs } from '../conversations/retention.ts'
import { isItem } from '../live/is-item.ts'
import { fromWireText, wireText } from './wire-text.ts'

/**
 * One conversation's limits: the `messages` in its complete range, and the `threads` that have a
 * range of their own.
 */
export const historyLimits = {
  /**
   * @limit SDK and chat page: messages of one conversation that a device keeps for reading offline
   * → the oldest are deleted
   */
  messages: 500,
  /**
   * Older threads that a device keeps per conversation. At the limit: the least recently read
   * thread is deleted.
   */
  threads: 50
} as const

/** The msgids from `from` to `to` of a thread, or of the whole conversation if `root` is 0. */
export interface Span {
  readonly root: number
  readonly from: number
  readonly to: number
}

interface Row {
  readonly message: Message
  readonly json: string
  readonly sizeBytes: number
}

function rowOf(text: string): Row {
  const json = JSON.stringify(text)
  // Keep a decoded copy, because the original pins the frame in which the message arrived.
  const message = fromWireText(layout, text)
  return { message, json, sizeBytes: platformBytes.encodedLength(json) + 1 }
}

const rootOf = ({ header, msgid }: Message): number => header?.thread?.root ?? msgid

const covers = ({ root, from, to }: Span, message: Message): boolean =>
  from <= message.msgid && message.msgid <= to && (root === 0 || rootOf(message) === root)

/**
 * The stored messages of one conversation, and the ranges in which they are complete. Each range
 * ends at `to`. Amendments are applied to their targets and are not stored, so an earlier version
 * of a text does not remain.
 */
export class KeptHistory {
  /** The messages include the effects of all messages up to this one. */
  to: number
  /** When the conversation was last read or received a message, in ms since 1970. */
  usedAtMs = 0
  /** Whether a page has extended the complete range. */
  hasPage = false
  /** No message expires before this time. */
  #nextExpiryMs = 0
  #from: number
  /**
   * The first msgid of each thread that was read further back. The thread read last is at the end.
   */
  #threads = new Map<number, number>()
  /** Pages that are not adjacent to a range yet, such as those around the first unread message. */
  #detached: Span | undefined
  readonly #rows = new Map<number, Row>()

  constructor(to: number) {
    this.to = to
    this.#from = to + 1
  }

  /** Parses the output of `encode`. Throws if the text is corrupt. */
  static decode(text: string): KeptHistory {
    const { to, from, usedAtMs, hasPage, threads, messages } = JSON.parse(text)
    assert([to, from, usedAtMs, ...threads.flat()].every(Number.isSafeInteger), 'no number')
    const history = Object.assign(new KeptHistory(to), { usedAtMs, hasPage })
    history.#from = from
    history.#threads = new Map(threads)
    for (const row of (messages as string[]).map(rowOf)) history.#rows.set(row.message.msgid, row)
    return history
  }

  get isEmpty(): boolean {
    return this.#rows.size === 0
  }

  /** All messages, oldest first. */
  all(): Message[] {
    return this.#sorted().map(({ message }) => message)
  }

  encode(): string {
    const { to, usedAtMs, hasPage } = this
    const head = { to, from: this.#from, usedAtMs, hasPage, threads: [...this.#threads] }
    const rows = this.#sorted().filter(({ message }) => this.#isInRange(message))
    return `${JSON.stringify(head).slice(0, -1)},"messages":[${rows.map(({ json }) => json)}]}`
  }

  find(msgid: number): Message | undefined {
    return this.#rows.get(msgid)?.message
  }

  /** The lowest msgid from which the conversation (0) or a thread is complete. */
  completeFrom(root: number): number {
    return Math.min(this.#from, this.#threads.get(root) ?? this.#from)
  }

  /** Returns the items in the complete range of a thread or the main timeline (0), oldest first. */
  view(root: number): Message[] {
    const from = this.completeFrom(root)
    return this.#sorted().flatMap(({ message }) =>
      message.msgid >= from && isItem(message, root) ? message : []
    )
  }

  /** Appends a message. The caller has checked that the message comes directly after `to`. */
  append(message: Message, uid: string): void {
    this.to = message.msgid
    this.#put(message)
    this.applyEffect(message, uid)
  }

  /** Applies a message's effect to the messages that it targets. Idempotent. */
  applyEffect(message: Message, uid: string): void {
    const target = this.find(message.header?.target ?? 0)
    if (target) this.#put(amended(target, message, uid))
    const root = this.find(message.header?.thread?.root ?? 0)
    if (root) this.#put(withReply(root, message))
    const expiry = expiryIn(message)
    if (expiry && expiry.outcome !== 'archived') this.deleteThrough(expiry.first - 1)
    const gone = disappearanceIn(message)
    if (gone === undefined) return
    const span = { root: 0, from: gone.first, to: gone.last }
    this.#detached = undefined
    this.#deleteWhere(one => covers(span, one) && isContent(one) && !isBreak(one))
    this.#recountReplies(gone.first, message.msgid)
  }

  /** Deletes the messages whose timers have expired. Returns whether there were any. */
  expire(wallMs: number): boolean {
    if (wallMs < this.#nextExpiryMs) return false
    const { size } = this.#rows
    this.#deleteWhere(message => endOfLifeMs(message) <= wallMs)
    this.#nextExpiryMs = [...this.#rows.values()].reduce(
      (first, { message }) => Math.min(first, endOfLifeMs(message)),
      Number.POSITIVE_INFINITY
    )
    return this.#rows.size < size
  }

  /** Deletes the messages up to `msgid`, which the user can no longer read. */
  deleteThrough(msgid: number): void {
    this.#deleteWhere(message => message.msgid <= msgid)
    if (this.#from <= msgid + 1) this.#from = 0
    for (const [root, from] of this.#threads) if (from <= msgid + 1) this.#threads.set(root, 0)
  }

  /** Replaces the messages of a span. Those after `to` are left to `append`. */
  addPage({ root, from, to: end }: Span, messages: readonly Message[]): void {
    let span = { root, from, to: Math.min(end, this.to) }
    if (span.from > span.to + 1) return
    this.#deleteWhere(message => covers(span, message))
    for (const message of messages) if (covers(span, message)) this.#put(message)
    const other = this.#detached
    if (other?.root === root && other.from <= span.to + 1 && span.from <= other.to + 1) {
      span = { root, from: Math.min(from, other.from), to: Math.max(span.to, other.to) }
      this.#detached = undefined
    }
    const before = this.completeFrom(root)
    if (span.to + 1 < before) this.#detached = span
    else if (root === 0) {
      this.#from = Math.min(before, span.from)
      this.hasPage = true
    } else {
      this.#threads.delete(root)
      this.#threads.set(root, Math.min(before, span.from))
    }
  }

  /**
   * Trims the history to the size limit. Detached pages are dropped first, then old threads, then
   * the oldest rows.
   */
  trim(limitBytes: number): void {
    const main = this.#sorted().filter(({ message }) => message.msgid >= this.#from)
    let start = main.length
    for (
      let room = limitBytes;
      start > 0 && main.length - start < historyLimits.messages;
      start--
    ) {
      room -= main[start - 1]!.sizeBytes
      if (room < 0) break
    }
    if (start > 0) this.#from = main[start - 1]!.message.msgid + 1
    for (;;) {
      const detached = this.#detached
      this.#deleteWhere(one => !this.#isInRange(one) && !(detached && covers(detached, one)))
      const sizeBytes = [...this.#rows.values()].reduce((sum, row) => sum + row.sizeBytes, 0)
      if (sizeBytes <= limitBytes && this.#threads.size <= historyLimits.threads) return
      if (detached) this.#detached = undefined
      else this.#threads.delete(this.#threads.keys().next().value!)
    }
  }

  /**
   * Recounts replies, because a notice does not say which threads it affects. The range that
   * contains a root also contains all of its remaining replies.
   */
  #recountReplies(before: number, asOf: number): void {
    const all = this.all()
    for (const root of all) {
      if (root.msgid >= before || (root.header?.replies?.asOf ?? asOf) >= asOf) continue
      const bare: Message = { ...root, header: { ...root.header!, replies: undefined } }
      const counted = all
        .filter(one => one.header?.thread?.root === root.msgid && one.msgid < asOf)
        .filter(reply => statusOf(reply).recalledAtMs === 0)
        .reduce(withReply, bare)
      const replies = { count: 0, uids: [], ...counted.header?.replies, asOf }
      this.#put({ ...root, header: { ...plainHeader, ...root.header, replies } })
    }
  }

  #isInRange(message: Message): boolean {
    return message.msgid >= this.completeFrom(rootOf(message))
  }

  #put(message: Message): void {
    if (message === this.find(message.msgid) || !(isContent(message) || isItem(message))) return
    this.#nextExpiryMs = Math.min(this.#nextExpiryMs, endOfLifeMs(message))
    this.#rows.set(message.msgid, rowOf(wireText(layout, message)))
  }

  #deleteWhere(test: (message: Message) => boolean): void {
    for (const [msgid, { message }] of this.#rows) if (test(message)) this.#rows.delete(msgid)
  }

  #sorted(): Row[] {
    return [...this.#rows.values()].sort((a, b) => a.message.msgid - b.message.msgid)
  }
}
