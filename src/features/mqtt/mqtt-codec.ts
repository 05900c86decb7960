import { RingsetError } from '@ringset/base'
import { generate, type Packet as MqttPacket, parser, writeToStream } from 'mqtt-packet'
import { violation } from './reasons.ts'

// Disable the number cache, or the first packet would allocate a buffer for each of 65,536 numbers.
writeToStream.cacheNumbers = false

/** The maximum size of a Variable Byte Integer (section 1.5.5). */
const lengthBytesMax = 4
/**
 * The maximum packet size, excluding a PUBLISH payload. It has room for the maximum number of
 * maximum-size filters. Properties and filters take much longer to parse than a payload.
 */
const fieldsBytesMax = 20 * 1024
const publishType = 3
const noBytes: Buffer = Buffer.alloc(0)

export interface ReadPacket {
  readonly packet: MqttPacket
  readonly bytes: Buffer
}

/**
 * Reads and writes the MQTT packets of one connection. The `mqtt-packet` parser has no size limit,
 * so it gets only whole packets whose length was checked.
 */
export class MqttCodec {
  /** The maximum size of an incoming packet. */
  limitBytes: number
  /** The protocol version from CONNECT; 4 is MQTT 3.1.1. */
  version = 4
  /** Received data after `#partial`. */
  #unread = noBytes
  /** A packet whose length is known, and whose first `#filledBytes` have arrived. */
  #partial: Buffer | undefined
  #filledBytes = 0

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes
  }

  push(chunk: Buffer): void {
    this.#unread = this.#unread.length === 0 ? chunk : Buffer.concat([this.#unread, chunk])
  }

  /** The data that follows the last packet. */
  takeUnread(): Buffer {
    return this.#take(this.#unread.length)
  }

  /**
   * Returns the next packet, or undefined if it is incomplete. Throws FRAME_TOO_LARGE and
   * BAD_PACKET.
   */
  next(): ReadPacket | undefined {
    if (this.#partial === undefined) {
      const sizeBytes = this.#nextSizeBytes()
      if (sizeBytes === undefined) return undefined
      this.#partial = Buffer.allocUnsafe(sizeBytes)
      this.#filledBytes = 0
    }
    const bytes = this.#partial
    const piece = this.#take(bytes.length - this.#filledBytes)
    this.#filledBytes += piece.copy(bytes, this.#filledBytes)
    if (this.#filledBytes < bytes.length) return undefined
    this.#partial = undefined
    return { packet: this.#parse(bytes), bytes }
  }

  encode(packet: MqttPacket): Buffer {
    return generate(packet, { protocolVersion: this.version })
  }

  #take(sizeBytes: number): Buffer {
    const unread = this.#unread
    this.#unread = sizeBytes < unread.length ? unread.subarray(sizeBytes) : noBytes
    return unread.subarray(0, sizeBytes)
  }

  #nextSizeBytes(): number | undefined {
    const sizeBytes = endOfSized(this.#unread, 1)
    if (sizeBytes === undefined || sizeBytes <= this.limitBytes) return sizeBytes
    throw new RingsetError('FRAME_TOO_LARGE', `a packet must not exceed ${this.limitBytes} bytes`)
  }

  /** Returns the offset of a PUBLISH payload, or the end of any other packet. */
  #endOfFields(bytes: Buffer): number {
    if (bytes[0]! >> 4 !== publishType) return bytes.length
    const topicAt = 1 + bytes.findIndex((byte, at) => at > 0 && byte < 0x80)
    if (topicAt + 2 > bytes.length) throw incomplete()
    const hasPacketId = (bytes[0]! & 0b110) !== 0
    const propertiesAt = topicAt + 2 + bytes.readUInt16BE(topicAt) + (hasPacketId ? 2 : 0)
    const end = this.version === 5 ? endOfSized(bytes, propertiesAt) : propertiesAt
    if (end === undefined || end > bytes.length) throw incomplete()
    return end
  }

  /** Creates a parser for each packet, so that idle connections do not hold one. */
  #parse(bytes: Buffer): MqttPacket {
    const fieldsBytes = this.#endOfFields(bytes)
    if (fieldsBytes > fieldsBytesMax) {
      const text = `a packet must not exceed ${fieldsBytesMax} bytes, excluding its payload`
      throw new RingsetError('FRAME_TOO_LARGE', text)
    }
    let packet: MqttPacket | undefined
    let reason = 'the packet is incomplete'
    try {
      // Without a listener for `error`, the parser throws.
      parser({ protocolVersion: this.version })
        .on('packet', parsed => {
          packet = parsed
        })
        .parse(bytes)
    } catch (error) {
      reason = (error as Error).message
    }
    if (packet !== undefined && hasReplacedBytes(packet, bytes.subarray(0, fieldsBytes))) {
      throw violation('malformedPacket', 'a string is not UTF-8')
    }
    if (packet !== undefined) return packet
    const isVersion = reason === 'Invalid protocol version'
    throw violation(isVersion ? 'unsupportedVersion' : 'malformedPacket', reason)
  }
}

const incomplete = () => violation('malformedPacket', 'the packet is incomplete')

/**
 * The end offset of data that is length-prefixed with a Variable Byte Integer. Undefined while the
 * length is incomplete. Throws BAD_PACKET.
 */
function endOfSized(bytes: Buffer, start: number): number | undefined {
  let length = 0
  for (let i = 0; i < lengthBytesMax; i++) {
    const byte = bytes[start + i]
    if (byte === undefined) return undefined
    length += (byte & 0x7f) * 128 ** i
    if (byte < 0x80) return start + i + 1 + length
  }
  throw violation('malformedPacket', 'a length field exceeds four bytes')
}

/**
 * The parser replaces invalid UTF-8 with U+FFFD (section 1.5.4). Distinct keys or client ids could
 * then collide.
 */
function hasReplacedBytes(value: unknown, fields: Buffer): boolean {
  if (typeof value === 'string') return value.includes('\ufffd') && !fields.includes(value)
  if (typeof value !== 'object' || value instanceof Uint8Array) return false
  return Object.values(value ?? {}).some(part => hasReplacedBytes(part, fields))
}
