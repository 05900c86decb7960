import { randomInt } from 'node:crypto'
import { type Clock, type Metrics, RingsetError } from '@ringset/base'
import { isBreak, lastBefore, missedRange, p2pSession } from '@ringset/protocol'
import type { Cursor, LogPosition, Message, Packet, RoomMessage } from '@ringset/protocol/packets'
import { Inbox } from '@ringset/sdk/internal/client'
import { WaitingMessages } from '@ringset/services/foundation'
import type { IPublishPacket } from 'mqtt-packet'
import type { ClientWire } from './client-wire.ts'
import { type Publication, publicationOf, roomPublication } from './payloads.ts'
import type { Match, Subscriptions } from './subscriptions.ts'
import { jsonPrefix } from './topics.ts'

/**
 * The maximum number of messages awaiting a PUBACK, even if the Receive Maximum of the client is
 * higher.
 * @limit MQTT: messages without a PUBACK → further messages wait
 */
const inFlightMax = 64
/** Writing pauses while the client has this much unread data. */
const backlogBytesMax = 64 * 1024
/** A client that accepts none of its messages for this long is disconnected. */
const stalledMs = 60_000
const packetIdMax = 65_535

interface DeliveriesParts {
  readonly uid: string
  readonly deviceId: string
  readonly receiveMaximum: number
  readonly wire: ClientWire
  readonly subscriptions: Subscriptions
  readonly clock: Clock
  readonly metrics: Metrics
}

interface Unsent {
  readonly packet: IPublishPacket
  readonly place: Cursor
  readonly isGap: boolean
}

/**
 * Delivers messages to a client. The inbox orders messages and detects gaps. Its cursors advance
 * when a message is written, whereas the cursors from `takeAcknowledged` stop before the first
 * message that still awaits a PUBACK.
 */
export class Deliveries {
  readonly inbox = new Inbox((session, message) => this.#offer(session, message))
  readonly #parts: DeliveriesParts
  #isOpen = false
  readonly #waiting = new WaitingMessages()
  /** The packets of one message that are not written yet. */
  readonly #unsent: Unsent[] = []
  /** Keyed by packet identifier. */
  readonly #inFlight = new Map<number, Cursor>()
  /**
   * Starts at a random value, because some clients resend PUBACKs from their previous connection.
   */
  #packetId = randomInt(packetIdMax)
  /** Conversations with a PUBACK since the last `takeAcknowledged`. */
  readonly #acknowledged = new Set<string>()
  #progressAtMs = 0
  /**
   * Stored cursors lag behind the PUBACKs, so any message that a resumed session finds waiting may
   * have been sent before. It gets the DUP flag.
   */
  #mayRepeat = false

  constructor(parts: DeliveriesParts) {
    this.#parts = parts
  }

  get isIdle(): boolean {
    return this.#inFlight.size === 0 && this.#unsent.length === 0
  }

  /** Whether the client has acknowledged every message that the inbox has. */
  get isDrained(): boolean {
    return this.isIdle && this.#waiting.size === 0
  }

  /** Resumes from a stored session. */
  restore(cursors: Iterable<Cursor>, position: LogPosition | undefined): void {
    this.inbox.position.restart(position)
    if (position !== undefined) this.inbox.position.compared()
    this.inbox.restore(cursors)
    this.inbox.takeChanged()
    this.#mayRepeat = true
  }

  /** Called once the inbox knows all messages that existed when the connection began. */
  caughtUp(): void {
    if (this.#waiting.size === 0) this.#mayRepeat = false
  }

  /** Starts delivery. Messages are written only between `open` and `stop`. */
  open(): void {
    this.#isOpen = true
    this.#progressAtMs = this.#parts.clock.nowMs()
  }

  stop(): void {
    this.#isOpen = false
  }

  /** Calls `pass` for a packet from the gateway, as fast as the client takes messages. */
  admit(received: Packet, pass: () => void): void {
    if (received.kind === 'PUSH') {
      received.payload.pages = this.#waiting.admit(received.payload.pages, this.inbox)
    }
    this.#waiting.pace(received, this.#parts.clock.nowMs(), pass)
  }

  /** Returns false if the packet identifier is not in use. */
  onPuback(packetId: number): boolean {
    const place = this.#inFlight.get(packetId)
    if (place === undefined) return false
    this.#inFlight.delete(packetId)
    this.#acknowledged.add(place.session)
    this.#progressAtMs = this.#parts.clock.nowMs()
    return true
  }

  /** Writes waiting messages while the client has room. */
  flush(): void {
    this.#writeUnsent()
    for (const [session, message] of this.#waiting) {
      if (!this.#hasRoom()) break
      this.#waiting.delete(session)
      this.#write(session, message)
      this.inbox.settled(session)
    }
    this.#waiting.resume(this.#parts.clock.nowMs())
  }

  tick(): void {
    const { clock, wire } = this.#parts
    this.#waiting.resume(clock.nowMs())
    if (this.isDrained) this.#progressAtMs = clock.nowMs()
    else if (this.#isOpen && clock.nowMs() - this.#progressAtMs > stalledMs) {
      wire.fail(new RingsetError('SLOW_CONSUMER'))
    }
  }

  /** The cursors that may have moved since the last call. */
  takeAcknowledged(): Cursor[] {
    const cursors = new Map(this.inbox.takeChanged().map(({ session, msgid }) => [session, msgid]))
    for (const session of this.#acknowledged) cursors.set(session, this.inbox.cursor(session))
    this.#acknowledged.clear()
    const open = [...this.#inFlight.values(), ...this.#unsent.map(({ place }) => place)]
    for (const { session, msgid } of open) {
      const cursor = cursors.get(session)
      if (cursor !== undefined && cursor >= msgid) cursors.set(session, msgid - 1)
    }
    return [...cursors].map(([session, msgid]) => ({ session, msgid }))
  }

  /**
   * A room does not wait for a slow listener. The room's kept messages are sent with the RETAIN
   * flag.
   */
  writeRoom(room: string, messages: readonly RoomMessage[], areKept: boolean): void {
    const { uid, wire, subscriptions, metrics } = this.#parts
    for (const message of messages) {
      if (!this.#isOpen || (!areKept && (wire.backlogBytes > backlogBytesMax || !wire.mayWork()))) {
        metrics.count('room_skipped_total')
        continue
      }
      const publication = roomPublication(room, message)
      for (const match of subscriptions.matches(publication.topic, message.from === uid)) {
        this.#send({ ...packetOf(publication, match), retain: areKept })
      }
      wire.debit(publication.workBytes)
    }
  }

  #offer(session: string, message: Message): 'done' | 'pending' {
    if (this.#matchesOf(session, message).length === 0) return 'done'
    if (this.#waiting.size > 0 || !this.#hasRoom()) {
      this.#waiting.set(session, message)
      return 'pending'
    }
    this.#write(session, message)
    return 'done'
  }

  /** The inbox omits the user's own messages, except notes from another device. */
  #matchesOf(session: string, message: Message): (readonly [Publication, Match])[] {
    const { uid, deviceId, subscriptions } = this.#parts
    const isOwn =
      message.from === uid && (message.deviceId === deviceId || session !== p2pSession(uid, uid))
    const publication = isOwn ? undefined : publicationOf(session, message, uid)
    if (publication === undefined) return []
    return subscriptions.matches(publication.topic, false).map(match => [publication, match])
  }

  #write(session: string, message: Message): void {
    this.#unsent.push(...this.#packetsOf(session, message))
    this.#writeUnsent()
  }

  #packetsOf(session: string, message: Message): Unsent[] {
    // An unacknowledged gap must be reported again from its start.
    const place = { session, msgid: isBreak(message) ? lastBefore(message) + 1 : message.msgid }
    const matches = this.#matchesOf(session, message)
    const packets = matches.map(([publication, match]) => {
      const packet = { ...packetOf(publication, match), dup: this.#mayRepeat && match.qos === 1 }
      return { packet, place, isGap: isBreak(message) }
    })
    this.#parts.wire.debit(matches[0]?.[0].workBytes ?? 0)
    return packets
  }

  #writeUnsent(): void {
    while (this.#unsent.length > 0 && this.#mayWrite()) {
      const { packet, place, isGap } = this.#unsent.shift()!
      if (packet.qos === 1) packet.messageId = this.#nextPacketId()
      const isSent = this.#send(packet)
      if (!isSent && !isGap) {
        const { session, msgid } = place
        this.#unsent.unshift(...this.#packetsOf(session, missedRange(msgid, msgid)))
      }
      if (isSent && packet.qos === 1) this.#inFlight.set(packet.messageId!, place)
      else {
        this.#acknowledged.add(place.session)
        this.#progressAtMs = this.#parts.clock.nowMs()
      }
    }
  }

  /** A packet above the client's Maximum Packet Size counts as delivered (section 3.1.2.11.4). */
  #send(packet: IPublishPacket): boolean {
    const { wire, metrics } = this.#parts
    const isSent = wire.send(packet)
    metrics.count(isSent ? 'mqtt_deliveries_total' : 'mqtt_oversized_total')
    return isSent
  }

  #mayWrite(): boolean {
    const { wire, receiveMaximum } = this.#parts
    const isFull = this.#inFlight.size >= Math.min(receiveMaximum, inFlightMax)
    return this.#isOpen && !isFull && wire.backlogBytes < backlogBytesMax
  }

  #hasRoom(): boolean {
    return this.#unsent.length === 0 && this.#mayWrite() && this.#parts.wire.mayWork()
  }

  #nextPacketId(): number {
    do this.#packetId = (this.#packetId % packetIdMax) + 1
    while (this.#inFlight.has(this.#packetId))
    return this.#packetId
  }
}

function packetOf(publication: Publication, { isJson, qos, ids }: Match): IPublishPacket {
  const { payload, properties } = publication.render(isJson)
  return {
    cmd: 'publish',
    qos,
    dup: false,
    retain: false,
    payload,
    topic: isJson ? jsonPrefix + publication.topic : publication.topic,
    properties: ids.length === 0 ? properties! : { ...properties, subscriptionIdentifier: ids }
  }
}
