import { isUtf8 } from 'node:buffer'
import { RingsetError, reasonOf } from '@ringset/base'
import { parseExactJson } from '@ringset/base/input'
import { isBreak, lastBefore } from '@ringset/protocol'
import {
  type Decoded,
  decodeShown,
  type Encoded,
  encodeBody,
  messageTypes,
  packLimits,
  workOfDecoding
} from '@ringset/protocol/content'
import { admitJson, isContent, type Message, type RoomMessage } from '@ringset/protocol/packets'
import { amendmentKind, statusOf } from '@ringset/sdk/internal/client'
import type { IPublishPacket } from 'mqtt-packet'
import { escapeLevel, inboxTopic, roomTopic } from './topics.ts'

const binaryType = 'application/octet-stream'
/** The fields of the SDK's `Content` as JSON. */
const structuredType = 'application/vnd.ringset.content+json'

/** Delivering a new message is free for readers, up to its size plus this much work. */
const freeWorkBytes = 1024

/** Converts a PUBLISH payload to an SDK message body. Throws BAD_PACKET and REQUEST_TOO_LARGE. */
export function bodyOf({ payload, properties }: IPublishPacket): unknown {
  const bytes = payload as Buffer
  const isText = isUtf8(bytes)
  const isStructured = properties?.contentType === structuredType
  if (!isText && (isStructured || properties?.payloadFormatIndicator === true)) {
    throw new RingsetError('BAD_PACKET', 'the payload is not UTF-8')
  }
  if (!isStructured) {
    return isText && properties?.contentType !== binaryType ? bytes.toString() : bytes
  }
  const json = bytes.toString()
  admitJson(json, { values: packLimits.values, depth: 2 * packLimits.depth })
  try {
    return parseExactJson(json)
  } catch (error) {
    throw new RingsetError(
      'BAD_PACKET',
      `the payload cannot be parsed as JSON without loss: ${reasonOf(error)}`
    )
  }
}

/** Throws the same errors as `bodyOf` and `encodeBody`. */
export function encodedOf(publish: IPublishPacket): Encoded {
  return encodeBody(bodyOf(publish), 'payload')
}

/** An amendment, or a range of messages that cannot be delivered. */
type Update =
  | { readonly kind: string; readonly target: number }
  | { readonly kind: 'gap'; readonly firstMsgid: number; readonly lastMsgid: number }

/** A message, an update or a room message, as subscribers get it. */
export class Publication {
  /** The topic, without `jsonPrefix`. */
  readonly topic: string
  readonly #message: Encoded & { readonly from: string; readonly atMs: number }
  readonly #id: number
  #workBytes = 0
  readonly #update: Update | undefined

  constructor(topic: string, message: Message | RoomMessage, update?: Update) {
    this.topic = topic
    this.#message = message
    this.#id = 'msgid' in message ? message.msgid : message.id
    this.#update = update
  }

  /** The chargeable work that `render` has done so far. */
  get workBytes(): number {
    return Math.max(this.#workBytes - this.#message.body.length - freeWorkBytes, 0)
  }

  /** The payload, and the properties for MQTT 5. Amendments are always JSON. */
  render(asJson: boolean): Pick<IPublishPacket, 'payload' | 'properties'> {
    const { from, atMs, type, body } = this.#message
    const userProperties = { from: escapeLevel(from), msgid: `${this.#id}`, atMs: `${atMs}` }
    const text = { payloadFormatIndicator: true, userProperties }
    if (asJson || this.#update !== undefined) {
      const fields = { msgid: this.#id, from, atMs, ...this.#update, ...this.#content() }
      const payload = JSON.stringify(fields, bytesAsBase64)
      this.#workBytes += payload.length
      return { payload, properties: { ...text, contentType: 'application/json' } }
    }
    if (type === messageTypes.structured) {
      return { payload: this.#decode().content.text, properties: text }
    }
    const isText = type === messageTypes.text || type === messageTypes.url
    return {
      payload: body,
      properties: isText ? text : { contentType: binaryType, userProperties }
    }
  }

  #decode(): Decoded {
    this.#workBytes += workOfDecoding(this.#message)
    return decodeShown(this.#message)
  }

  #content(): object {
    const { body } = this.#message
    const kind = this.#update?.kind ?? 'edit'
    if (kind === 'gap') return {}
    if (kind !== 'edit') return body.length === 0 ? {} : { emoji: body.toString() }
    const { type, content } = this.#decode()
    return type === 'bytes' || type === 'other' ? { type, body } : { type, ...content }
  }
}

function bytesAsBase64(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const own = this[name]
  return own instanceof Uint8Array ? Buffer.from(own).toString('base64') : value
}

/**
 * Converts a message to a publication. Returns undefined if MQTT does not expose it, as with a
 * membership change.
 */
export function publicationOf(
  session: string,
  message: Message,
  uid: string
): Publication | undefined {
  if (isBreak(message)) {
    const range = { firstMsgid: lastBefore(message) + 1, lastMsgid: message.msgid }
    return new Publication(inboxTopic(session, uid, 'updates'), message, { kind: 'gap', ...range })
  }
  const kind = amendmentKind(message)
  if (kind !== undefined) {
    const update = { kind, target: message.header!.target }
    return new Publication(inboxTopic(session, uid, 'updates'), message, update)
  }
  const isShown = isContent(message) && statusOf(message).recalledAtMs === 0
  return isShown ? new Publication(inboxTopic(session, uid, 'messages'), message) : undefined
}

export function roomPublication(room: string, message: RoomMessage): Publication {
  return new Publication(roomTopic(room), message)
}
