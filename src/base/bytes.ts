import { RingsetError } from './errors.ts'
import { platformBytes } from './platform-bytes.ts'

// The limits are checked once per field or frame, not once per number as Buffer's own methods do.

export function putU16(buffer: Uint8Array, at: number, value: number): void {
  buffer[at] = value >>> 8
  buffer[at + 1] = value
}

export function putU32(buffer: Uint8Array, at: number, value: number): void {
  buffer[at] = value >>> 24
  buffer[at + 1] = value >>> 16
  buffer[at + 2] = value >>> 8
  buffer[at + 3] = value
}

export function putU48(buffer: Uint8Array, at: number, value: number): void {
  const high = Math.floor(value / 0x1_0000_0000)
  putU16(buffer, at, high)
  putU32(buffer, at + 2, value - high * 0x1_0000_0000)
}

export function getU16(buffer: Uint8Array, at: number): number {
  return (buffer[at]! << 8) | buffer[at + 1]!
}

export function getU32(buffer: Uint8Array, at: number): number {
  const low = (buffer[at + 1]! << 16) | (buffer[at + 2]! << 8) | buffer[at + 3]!
  return buffer[at]! * 0x100_0000 + low
}

export function getU48(buffer: Uint8Array, at: number): number {
  return getU16(buffer, at) * 0x1_0000_0000 + getU32(buffer, at + 2)
}

/** Texts of up to this many characters are written by a loop; their length takes one byte. */
const shortText = 48

/**
 * Growing big-endian writer. `finish()` returns a view of the inner buffer. Use a writer once, or
 * call `reset()` after the bytes have been copied or sent.
 */
export class ByteWriter {
  #buffer: Buffer
  #at = 0

  constructor(initialBytes = 256) {
    this.#buffer = platformBytes.allocate(initialBytes)
  }

  get length(): number {
    return this.#at
  }

  reset(): void {
    this.#at = 0
  }

  /** Removes everything written after `length`. */
  truncate(length: number): void {
    if (length < this.#at) this.#at = length
  }

  #room(bytes: number): number {
    const at = this.#at
    const end = at + bytes
    if (end > this.#buffer.length) {
      const grown = platformBytes.allocate(Math.max(end, this.#buffer.length * 2))
      grown.set(this.#buffer.subarray(0, at))
      this.#buffer = grown
    }
    this.#at = end
    return at
  }

  u8(value: number): void {
    const at = this.#room(1)
    this.#buffer[at] = value
  }

  u16(value: number): void {
    const at = this.#room(2)
    putU16(this.#buffer, at, value)
  }

  u32(value: number): void {
    const at = this.#room(4)
    putU32(this.#buffer, at, value)
  }

  /** 48-bit unsigned integer. */
  u48(value: number): void {
    const at = this.#room(6)
    putU48(this.#buffer, at, value)
  }

  /** Unsigned LEB128 of a safe integer: 7 bits a byte, low bits first. */
  varint(value: number): void {
    let rest = value
    while (rest >= 0x80) {
      this.u8((rest % 0x80) | 0x80)
      rest = Math.floor(rest / 0x80)
    }
    this.u8(rest)
  }

  /** Bytes without a length. */
  raw(bytes: Uint8Array): void {
    const at = this.#room(bytes.length)
    this.#buffer.set(bytes, at)
  }

  /** varint length, then the bytes. */
  bytes(bytes: Uint8Array): void {
    this.varint(bytes.length)
    this.raw(bytes)
  }

  /** Begins bytes whose varint length precedes them. Pass the result to `endSized`. */
  beginSized(): number {
    return this.#room(1)
  }

  endSized(start: number): void {
    const length = this.#at - start - 1
    if (length < 0x80) {
      this.#buffer[start] = length
      return
    }
    let extraBytes = 0
    for (let rest = length >>> 7; rest > 0; rest >>>= 7) extraBytes++
    const end = this.#room(extraBytes)
    this.#buffer.copyWithin(start + 1 + extraBytes, start + 1, end)
    this.#at = start
    this.varint(length)
    this.#at = end + extraBytes
  }

  /** varint byte length, then UTF-8. */
  string(text: string): void {
    if (text.length <= shortText && this.#ascii(text)) return
    const length = platformBytes.encodedLength(text)
    this.varint(length)
    const at = this.#room(length)
    platformBytes.write(this.#buffer, text, at, length)
  }

  /**
   * For short texts a loop is faster than a call into native code. Writes nothing and returns false
   * for a text that is not ASCII.
   */
  #ascii(text: string): boolean {
    const length = text.length
    const at = this.#room(length + 1)
    const buffer = this.#buffer
    buffer[at] = length
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i)
      if (code > 0x7f) {
        this.#at = at
        return false
      }
      buffer[at + 1 + i] = code
    }
    return true
  }

  /**
   * Reserves `bytes` bytes and returns their offset in `target`; the caller must write all of them
   * immediately.
   */
  claim(bytes: number): number {
    return this.#room(bytes)
  }

  /** The inner buffer; valid until the next write. */
  get target(): Buffer {
    return this.#buffer
  }

  /** Overwrites a u32 written earlier (length prefixes). */
  patchU32(at: number, value: number): void {
    putU32(this.#buffer, at, value)
  }

  /** The written bytes, as a view: valid until the next write after `reset()`. */
  finish(): Buffer {
    return this.#buffer.subarray(0, this.#at)
  }

  /** The written bytes, copied out. */
  copy(): Buffer {
    const length = this.#at
    const copy = platformBytes.allocate(length)
    if (length > shortText) copy.set(this.finish())
    else for (let i = 0; i < length; i++) copy[i] = this.#buffer[i]!
    return copy
  }
}

/** Bounds-checked big-endian reader; anything short or out of range throws BAD_PACKET. */
export class ByteReader {
  readonly #buffer: Buffer
  #at: number
  #end: number

  constructor(buffer: Buffer, start = 0, end = buffer.length) {
    this.#buffer = buffer
    this.#at = start
    this.#end = end
  }

  get position(): number {
    return this.#at
  }

  get remaining(): number {
    return this.#end - this.#at
  }

  #take(bytes: number): number {
    const at = this.#at
    if (bytes > this.#end - at) throw new RingsetError('BAD_PACKET', 'a field runs past the end')
    this.#at = at + bytes
    return at
  }

  u8(): number {
    return this.#buffer[this.#take(1)]!
  }

  u16(): number {
    return getU16(this.#buffer, this.#take(2))
  }

  u32(): number {
    return getU32(this.#buffer, this.#take(4))
  }

  u48(): number {
    return getU48(this.#buffer, this.#take(6))
  }

  varint(): number {
    let value = 0
    let scale = 1
    for (let i = 0; i < 8; i++) {
      const byte = this.u8()
      value += (byte & 0x7f) * scale
      if (byte < 0x80) {
        if (value > Number.MAX_SAFE_INTEGER) break
        return value
      }
      scale *= 0x80
    }
    throw new RingsetError('BAD_PACKET', 'a number is over 53 bits')
  }

  /** Reads a varint length, and limits the reader to that many bytes until `endSized(result)`. */
  beginSized(): number {
    const outerEnd = this.#end
    const length = this.varint()
    this.#at = this.#take(length)
    this.#end = this.#at + length
    return outerEnd
  }

  /** Skips the bytes that were not read since `beginSized`. */
  endSized(outerEnd: number): void {
    this.#at = this.#end
    this.#end = outerEnd
  }

  /** Skips bytes. */
  skip(length: number): void {
    this.#take(length)
  }

  /** A view of the next bytes; copy it before storing it. */
  raw(length: number): Buffer {
    const at = this.#take(length)
    return this.#buffer.subarray(at, at + length)
  }

  /** A view of the bytes read since `position` was `start`; copy it before storing it. */
  since(start: number): Buffer {
    const length = this.#at - start
    this.#at = start
    return this.raw(length)
  }

  /** varint length and a view of the bytes. @param limitBytes longer is BAD_PACKET. */
  bytes(limitBytes: number): Buffer {
    const length = this.varint()
    if (length > limitBytes) {
      throw new RingsetError('BAD_PACKET', 'a byte field is over its limit', { length, limitBytes })
    }
    return this.raw(length)
  }

  /**
   * varint length and UTF-8. Invalid UTF-8 is refused: it would change when it is written again,
   * could exceed its limit, and would then be unreadable.
   * @param limitBytes longer is BAD_PACKET.
   */
  string(limitBytes: number): string {
    const length = this.varint()
    if (length > limitBytes) {
      throw new RingsetError('BAD_PACKET', 'a string is over its limit', { length, limitBytes })
    }
    const at = this.#take(length)
    const text = platformBytes.decode(this.#buffer, at, at + length)
    // The decoder replaces invalid bytes by this character, which may also be part of a valid text.
    if (text.includes('\ufffd') && !platformBytes.isUtf8(this.#buffer.subarray(at, at + length))) {
      throw new RingsetError('BAD_PACKET', 'a text is not UTF-8')
    }
    return text
  }

  /** Throws if bytes are left over. */
  end(): void {
    if (this.#at !== this.#end) throw new RingsetError('BAD_PACKET', 'bytes left over')
  }
}
