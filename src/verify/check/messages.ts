import { getOrInsert } from '@ringset/base/collections'
import { Findings, quote } from './findings.ts'
import type { MessageContent, RecordedContent } from './message-content.ts'
import { RunSet } from './run-set.ts'
import type { Receipt } from './session-log.ts'
import type { Receive, SendRequest } from './values.ts'

/** Marks a clientMsgId that several of the sender's devices used, and so identifies no message. */
const ambiguous = -1

/** A message as it was received or read. */
type Sighting = Omit<Receive, 'uid' | 'device'>

/** A sender and its messages in one session. */
interface Sender {
  readonly uid: string
  readonly deviceId: string
  /** clientMsgId → number of the message. */
  readonly numbers: Map<number, number>
}

interface Message {
  readonly sender: Sender
  readonly clientMsgId: number
  /** The content as sent, if it was recorded. */
  content?: MessageContent
  /** The message's timestamp when it was first received or read. */
  atMs?: number
  sends: number
  /** The number of send attempts that definitely failed. */
  failures: number
  msgid?: number
  /** Line of the first receive. */
  receivedAt?: number
  /** Whether it was received before it was sent. */
  early?: true
}

/** The messages of one session, numbered from 0 in the order of their first appearance. */
export class SessionMessages {
  readonly session: string
  readonly acked = new RunSet()
  /** The msgids that a history page has shown. */
  readonly stored = new RunSet()
  /** The msgids that were known before a read, and that its current page did not reach. */
  readonly denied: { readonly first: number; readonly last: number }[] = []
  /** The msgids of the messages that announce an expiry. */
  readonly expiries = new Set<number>()
  /** Messages before this msgid have expired. */
  first = 1
  /** The senders, by uid and device id. */
  readonly #senders = new Map<string, Map<string, Sender>>()
  readonly #messages: Message[] = []
  readonly #byMsgid = new Map<number, Message>()
  #newest = 0

  constructor(session: string) {
    this.session = session
  }

  /** Highest msgid in any response or receive; 0 if none. */
  get newest(): number {
    return this.#newest
  }

  /** Records that the session has this msgid, according to a response or a receive. */
  sighted(msgid: number): void {
    this.#newest = Math.max(this.#newest, msgid)
  }

  expired(msgid: number, first: number): void {
    this.expiries.add(msgid)
    this.first = Math.max(this.first, first)
    this.sighted(msgid)
  }

  /** The number of the message with this identity. */
  numberOf(uid: string, deviceId: string, clientMsgId: number): number {
    const sender = this.#sender(uid, deviceId)
    const known = sender.numbers.get(clientMsgId)
    if (known !== undefined) return known
    const number = this.#messages.push({ sender, clientMsgId, sends: 0, failures: 0 }) - 1
    sender.numbers.set(clientMsgId, number)
    return number
  }

  /** The number of a received message; −1 if its fields do not identify it. */
  numberOfReceived(receive: Sighting): number {
    const { sender, senderDevice, clientMsgId } = receive
    if (senderDevice !== undefined) return this.numberOf(sender, senderDevice, clientMsgId)
    let found: number | undefined
    for (const { numbers } of this.#senders.get(sender)?.values() ?? []) {
      const number = numbers.get(clientMsgId)
      if (number === undefined) continue
      if (found !== undefined) return ambiguous
      found = number
    }
    return found ?? this.numberOf(sender, '', clientMsgId)
  }

  sent(number: number, { bytes, checksum }: RecordedContent): void {
    const message = this.#messages[number]!
    message.sends++
    if (bytes !== undefined && checksum !== undefined) message.content = { bytes, checksum }
  }

  /** The content that was sent; undefined if not recorded. */
  contentOf(number: number): MessageContent | undefined {
    return this.#messages[number]!.content
  }

  /** The first timestamp observed for the message. */
  firstTime(number: number, atMs: number): number {
    const message = this.#messages[number]!
    message.atMs ??= atMs
    return message.atMs
  }

  /** Whether the other session has a sent message with the same identity. */
  isOf(other: SessionMessages, number: number): boolean {
    const { sender, clientMsgId } = this.#messages[number]!
    const there = other.#senders.get(sender.uid)?.get(sender.deviceId)
    const twin = there?.numbers.get(clientMsgId)
    return twin !== undefined && other.#messages[twin]!.sends > 0
  }

  failed(number: number): void {
    this.#messages[number]!.failures++
  }

  received(number: number, line: number): void {
    const message = this.#messages[number]!
    if (message.receivedAt !== undefined) return
    message.receivedAt = line
    if (message.sends === 0) message.early = true
  }

  /**
   * Message → its msgid and the line of its first receive. Omits messages that were received with
   * the msgid of another.
   */
  receivedAs(): Map<number, Receipt> {
    const receipts = new Map<number, Receipt>()
    for (const [number, { receivedAt: line, msgid }] of this.#messages.entries()) {
      if (line !== undefined && msgid !== undefined) receipts.set(number, { msgid, line })
    }
    return receipts
  }

  /** Received messages in the order of their numbers, with a reason if they are invalid. */
  *receipts(): Generator<{
    readonly number: number
    readonly line: number
    readonly why?: string
  }> {
    for (const [number, message] of this.#messages.entries()) {
      const { receivedAt: line, early, failures, sends } = message
      if (line === undefined) continue
      if (early) yield { number, line, why: 'it was not sent before' }
      else if (failures === sends) yield { number, line, why: 'every send of it failed' }
      else yield { number, line }
    }
  }

  /** The name of a message in examples. */
  nameOf(number: number): string {
    return nameOf(this.#messages[number]!)
  }

  /** The uid of the sender of the message with this msgid, if it is known. */
  senderAt(msgid: number): string | undefined {
    return this.#byMsgid.get(msgid)?.sender.uid
  }

  /** Whether the session has a message from the user. */
  hasFrom(uid: string): boolean {
    return [...this.#byMsgid.values()].some(({ sender }) => sender.uid === uid)
  }

  /** The name of the message with this msgid. */
  nameAt(msgid: number): string | undefined {
    const message = this.#byMsgid.get(msgid)
    return message && nameOf(message)
  }

  /** Records the msgid of a message. Returns the contradiction, if there is one. */
  assign(number: number, msgid: number): string | undefined {
    const message = this.#messages[number]!
    const holder = this.#byMsgid.get(msgid)
    if (holder === undefined) this.#byMsgid.set(msgid, message)
    else if (holder !== message) return `but that msgid was given to ${nameOf(holder)}`
    message.msgid ??= msgid
    return message.msgid === msgid ? undefined : `which had msgid ${message.msgid}`
  }

  #sender(uid: string, deviceId: string): Sender {
    const devices = getOrInsert(this.#senders, uid, () => new Map())
    return getOrInsert(devices, deviceId, () => ({ uid, deviceId, numbers: new Map() }))
  }
}

/**
 * The checks `reassigned` (a msgid identifies one message everywhere), `phantoms` (received
 * messages were sent) and `content` (with the content that was sent, and always the same time).
 */
export class Messages {
  readonly #sessions = new Map<string, SessionMessages>()
  readonly #reassigned = new Findings()
  readonly #phantoms = new Findings()
  readonly #content = new Findings()
  #sends = 0

  session(session: string): SessionMessages {
    return getOrInsert(this.#sessions, session, () => new SessionMessages(session))
  }

  sessions(): Iterable<SessionMessages> {
    return this.#sessions.values()
  }

  /** @returns the message's number in its session. */
  sent(session: string, request: SendRequest): number {
    const messages = this.session(session)
    const number = messages.numberOf(request.uid, request.deviceId, request.clientMsgId)
    messages.sent(number, request)
    this.#sends++
    return number
  }

  failed(session: string, number: number): void {
    this.session(session).failed(number)
  }

  acked(session: string, number: number, msgid: number, line: number): void {
    const messages = this.session(session)
    messages.acked.add(msgid)
    this.#assign(messages, number, msgid, line)
  }

  /** @returns the number of the message in its session; −1 if its fields do not identify it. */
  received(receive: Sighting, line: number): number {
    const messages = this.session(receive.session)
    const number = messages.numberOfReceived(receive)
    if (number === ambiguous) return number
    this.#assign(messages, number, receive.msgid, line)
    messages.received(number, line)
    this.#compare(messages, number, receive, line)
    return number
  }

  reassigned() {
    return this.#reassigned.check('reassigned', 'acknowledged or received messages')
  }

  content() {
    return this.#content.check('content', 'received or read messages')
  }

  /** Call once, after the last line. */
  phantoms() {
    for (const messages of this.#sessions.values()) {
      for (const { number, line, why } of messages.receipts()) {
        this.#phantoms.judged++
        if (this.#sends === 0) this.#phantoms.undecided(() => 'no send is recorded')
        else if (why !== undefined) {
          this.#phantoms.bad(() => {
            const what = `${messages.nameOf(number)} in ${quote(messages.session)}`
            const origin = this.#originOf(messages, number)
            return `line ${line}: ${what} was received, but ${why}${origin}`
          })
        }
      }
    }
    return this.#phantoms.check('phantoms', 'received messages')
  }

  /** The other session in which the message was sent, as text; empty if there is none. */
  #originOf(messages: SessionMessages, number: number): string {
    for (const other of this.#sessions.values()) {
      if (other === messages || !messages.isOf(other, number)) continue
      return `; one of that name was sent in ${quote(other.session)}`
    }
    return ''
  }

  #compare(messages: SessionMessages, number: number, received: Sighting, line: number): void {
    const sent = messages.contentOf(number)
    const { bytes, checksum, atMs } = received
    const hasContent = sent !== undefined && bytes !== undefined && checksum !== undefined
    if (!hasContent && atMs === undefined) return
    this.#content.judged++
    const firstAtMs = atMs === undefined ? undefined : messages.firstTime(number, atMs)
    const bad = (damage: string): void =>
      this.#content.bad(() => {
        return `line ${line}: ${messages.nameOf(number)} in ${quote(messages.session)} has ${damage}`
      })
    if (hasContent && sent.bytes !== bytes) bad(`${bytes} bytes, but was sent with ${sent.bytes}`)
    else if (hasContent && sent.checksum !== checksum) {
      bad(`another type, or other content in its ${sent.bytes} bytes`)
    } else if (atMs !== firstAtMs) bad(`the time ${atMs}, but had ${firstAtMs} before`)
  }

  #assign(messages: SessionMessages, number: number, msgid: number, line: number): void {
    this.#reassigned.judged++
    messages.sighted(msgid)
    const against = messages.assign(number, msgid)
    if (against === undefined) return
    this.#reassigned.bad(() => {
      const what = `msgid ${msgid} of ${quote(messages.session)} for ${messages.nameOf(number)}`
      return `line ${line}: ${what}, ${against}`
    })
  }
}

function nameOf({ sender: { uid, deviceId }, clientMsgId }: Message): string {
  return `message ${clientMsgId} of ${quote(deviceId === '' ? uid : `${uid}/${deviceId}`)}`
}
