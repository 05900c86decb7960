import { type Clock, isFinalRefusal, RingsetError } from '@ringset/base'
import { checkRoomMessage } from '@ringset/protocol'
import { contentHeader, type Encoded } from '@ringset/protocol/content'
import type { MessageHeader } from '@ringset/protocol/packets'
import {
  type ClientCore,
  encodeAmendment,
  freshKeyId,
  idOfKey,
  type Outbox,
  Outgoing
} from '@ringset/sdk/internal/client'
import type { IPublishPacket } from 'mqtt-packet'
import type { ClientWire } from './client-wire.ts'
import { bodyOf, encodedOf } from './payloads.ts'
import { reasonOf, reasons, violation } from './reasons.ts'
import { targetOf } from './topics.ts'

/**
 * Limits on pending publishes. Above them, reading from the connection pauses.
 * @limit MQTT: pending publishes → one more is accepted, then reads from the connection are paused
 */
export const receiveMaximum = 64
/** Total size of pending publishes. At the limit: reads from the connection are paused. */
const openBytesMax = 1024 * 1024
/** Temporary errors are retried for this long. */
const publishDeadlineMs = 30_000
/** The bytes of topic and properties that are included in the charge for a SEND. */
const envelopeBytes = 256

interface Publish {
  /** Undefined for QoS 0. */
  readonly packetId: number | undefined
  readonly sizeBytes: number
  result?: RingsetError | 'stored'
}

interface PublishesParts {
  readonly uid: string
  readonly wire: ClientWire
  readonly core: ClientCore
  readonly outbox: Outbox
  readonly clock: Clock
}

/**
 * The messages that a client publishes. Each gets its PUBACK after its commit, in arrival order
 * (MQTT 5, section 4.6).
 */
export class Publishes {
  readonly #parts: PublishesParts
  readonly #open: Publish[] = []
  #openBytes = 0
  /** The server does not order room messages, so they are sent one at a time. */
  readonly #roomSends: (() => void)[] = []

  constructor(parts: PublishesParts) {
    this.#parts = parts
  }

  get isIdle(): boolean {
    return this.#open.length === 0
  }

  /**
   * Whether reading may continue. This is still true at exactly the Receive Maximum, so that a
   * compliant client can send other packets.
   */
  get hasRoom(): boolean {
    return this.#open.length <= receiveMaximum && this.#openBytes < openBytesMax
  }

  /**
   * Throws if the packet must close the connection.
   * @returns how many of the packet's bytes the gateway will charge when it receives the message.
   */
  add(packet: IPublishPacket, sizeBytes: number): number {
    refuseFeatures(packet)
    const packetId = packet.qos === 1 ? packet.messageId : undefined
    if (packetId !== undefined && this.#open.some(open => open.packetId === packetId)) {
      if (!packet.dup) throw violation('protocolError', 'the packet identifier is in use')
      // The PUBACK for the first transmission also acknowledges this retransmission.
      return 0
    }
    const publish: Publish = { packetId, sizeBytes }
    this.#open.push(publish)
    this.#openBytes += sizeBytes
    const done = (result: unknown): void => {
      publish.result = result instanceof RingsetError ? result : 'stored'
      this.#acknowledge()
    }
    try {
      return this.#start(packet, done).body.length + envelopeBytes
    } catch (error) {
      if (!(error instanceof RingsetError)) throw error
      done(error)
      return 0
    }
  }

  /** Throws if the topic or payload is invalid. */
  #start(packet: IPublishPacket, done: (result: unknown) => void): Encoded {
    const { uid, core, outbox, clock } = this.#parts
    const [keyProperty] = [packet.properties?.userProperties?.key].flat()
    const target = targetOf(packet.topic, uid, keyProperty)
    const key = 'key' in target ? target.key : keyProperty
    // A packet identifier cannot be an idempotency key: clients reuse it for other, possibly
    // identical messages.
    const id = key === undefined ? freshKeyId() : idOfKey(key)
    if (target.action === 'room') {
      const message = { room: target.room, nonce: id % 2 ** 48, ...encodedOf(packet) }
      checkRoomMessage(message)
      const send = (): void =>
        void core.request('ROOM_SEND', message, publishDeadlineMs, result => {
          done(result)
          this.#roomSends.shift()
          this.#roomSends[0]?.()
        })
      if (this.#roomSends.push(send) === 1) send()
      return message
    }
    const { action, session } = target
    const message: Encoded & { header?: MessageHeader } =
      action === 'send'
        ? encodedOf(packet)
        : encodeAmendment(action, session, target.msgid, bodyOf(packet))
    const { type, body, header = contentHeader(session, message) } = message
    if (body.length > outbox.bodyLimitBytes) throw new RingsetError('BODY_TOO_LARGE')
    const deadlineAtMs = clock.nowMs() + publishDeadlineMs
    outbox.add(new Outgoing(session, type, body, deadlineAtMs, done, id, { header, key }))
    core.pump()
    return message
  }

  /**
   * Acknowledges the completed publishes. Only MQTT 5 can refuse a message, and only with QoS 1. A
   * client does not retry a refused message, so a temporary error or an unknown outcome also closes
   * the connection.
   */
  #acknowledge(): void {
    const { wire } = this.#parts
    while (this.#open[0]?.result !== undefined) {
      const { packetId, sizeBytes, result } = this.#open.shift()!
      this.#openBytes -= sizeBytes
      const error = result instanceof RingsetError ? result : undefined
      const canRefuse = wire.hasReasons && packetId !== undefined && isFinalRefusal(result)
      if (error !== undefined && !canRefuse) {
        wire.fail(error)
      } else if (packetId !== undefined) {
        const reasonCode = reasons[error === undefined ? 'success' : reasonOf(error, 'puback')]
        wire.answer({ cmd: 'puback', messageId: packetId, reasonCode }, error)
      }
    }
  }
}

/** Rejects unsupported features. An MQTT 5 client has already been told about them in CONNACK. */
function refuseFeatures({ qos, retain, messageId, properties }: IPublishPacket): void {
  if (qos === 2) throw violation('qosUnsupported', 'use QoS 1 with a key instead of QoS 2')
  if (retain) throw violation('retainUnsupported', 'messages cannot be retained')
  if (properties?.topicAlias !== undefined) {
    throw violation('badTopicAlias', 'topic aliases are not supported')
  }
  if (qos === 1 && !(messageId! > 0)) {
    throw violation('malformedPacket', 'the packet identifier is missing')
  }
}
