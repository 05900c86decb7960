import { shortTextIn } from './collections/recent-texts.ts'
import { RingsetError } from './errors.ts'
import { platformBytes } from './platform-bytes.ts'

// These functions trust their callers, which check bounds once per field or frame.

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
  const low = value | 0
  buffer[at] = high >> 8
  buffer[at + 1] = high
  buffer[at + 2] = low >> 24
  buffer[at + 3] = low >> 16
  buffer[at + 4] = low >> 8
  buffer[at + 5] = low
}

export function getU16(buffer: Uint8Array, at: number): number {
  return (buffer[at]! << 8) | buffer[at + 1]!
}

export function getU32(buffer: Uint8Array, at: number): number {
  const low = (buffer[at + 1]! << 16) | (buffer[at + 2]! << 8) | buffer[at + 3]!
  return buffer[at]! * 0x100_0000 + low
}

export function getU48(buffer: Uint8Array, at: number): number {
  const high = (buffer[at]! << 16) | (buffer[at + 1]! << 8) | buffer[at + 2]!
  const low = (buffer[at + 3]! << 16) | (buffer[at + 4]! << 8) | buffer[at + 5]!
  return high * 0x100_0000 + low
}

/** Maximum length of a varint: 53 bits, 7 per byte. */
export const varintBytesMax = 8

/** Strings up to this length are written with a loop, and need only a one-byte length prefix. */
const shortText = 48

/**
 * A growable big-endian writer. `finish()` returns a view of the inner buffer. Use a writer once,
 * or call `reset()` after the bytes have been copied or sent. The fixed-width methods throw
 * BAD_PACKET for a number that does not fit.
 */
export class ByteWriter {
  #target: Buffer
  #length = 0

  constructor(initialBytes = 256) {
    this.#target = platformBytes.allocate(initialBytes)
  }

  /** The inner buffer; valid until the next write. */
  get target(): Buffer {
    return this.#target
  }

  /** Number of written bytes. */
  get length(): number {
    return this.#length
  }

  reset(): void {
    this.#length = 0
  }

  /** Removes everything written after `length`. */
  truncate(length: number): void {
    if (length < this.#length) this.#length = length
  }

  #grow(bytes: number): void {
    const grown = platformBytes.allocate(Math.max(this.#length + bytes, this.#target.length * 2))
    grown.set(this.finish())
    this.#target = grown
  }

  /**
   * Reserves `bytes` bytes and returns their offset in `target`; the caller must write all of them
   * immediately.
   */
  claim(bytes: number): number {
    const at = this.#length
    if (at + bytes > this.#target.length) this.#grow(bytes)
    this.#length = at + bytes
    return at
  }

  u8(value: number): void {
    atMost(value, 0xff)
    const at = this.claim(1)
    this.#target[at] = value
  }

  u16(value: number): void {
    atMost(value, 0xffff)
    const at = this.claim(2)
    putU16(this.#target, at, value)
  }

  u32(value: number): void {
    atMost(value, 0xffff_ffff)
    const at = this.claim(4)
    putU32(this.#target, at, value)
  }

  /** 48-bit unsigned integer. */
  u48(value: number): void {
    atMost(value, 2 ** 48 - 1)
    const at = this.claim(6)
    putU48(this.#target, at, value)
  }

  /** Unsigned LEB128 of a safe integer: 7 bits per byte, low bits first. */
  varint(value: number): void {
    if (this.#length + varintBytesMax > this.#target.length) this.#grow(varintBytesMax)
    const target = this.#target
    let at = this.#length
    let rest = value
    while (rest >= 0x80) {
      target[at++] = rest | 0x80
      rest = rest > 0x3fff_ffff ? Math.floor(rest / 0x80) : rest >> 7
    }
    target[at] = rest
    this.#length = at + 1
  }

  /** Writes bytes without a length prefix. */
  raw(bytes: Uint8Array): void {
    const at = this.claim(bytes.length)
    this.#target.set(bytes, at)
  }

  /** Writes a varint length, followed by the bytes. */
  bytes(bytes: Uint8Array): void {
    this.varint(bytes.length)
    this.raw(bytes)
  }

  /** Starts a length-prefixed section. Pass the result to `endSized`. */
  beginSized(): number {
    return this.claim(1)
  }

  endSized(start: number): void {
    const length = this.#length - start - 1
    let extraBytes = 0
    for (let rest = length >> 7; rest > 0; rest >>= 7) extraBytes++
    if (extraBytes > 0) {
      const end = this.claim(extraBytes)
      this.#target.copyWithin(start + 1 + extraBytes, start + 1, end)
    }
    for (let i = 0; i < extraBytes; i++) this.#target[start + i] = (length >> (7 * i)) | 0x80
    this.#target[start + extraBytes] = length >> (7 * extraBytes)
  }

  /** Writes the byte length as a varint, followed by the UTF-8 bytes. */
  string(text: string): void {
    // Encode short strings in a loop, which is faster than calling native code.
    if (text.length <= shortText) {
      if (this.#length + text.length >= this.#target.length) this.#grow(text.length + 1)
      const target = this.#target
      const start = this.#length
      let i = 0
      for (; i < text.length && text.charCodeAt(i) < 0x80; i++) {
        target[start + 1 + i] = text.charCodeAt(i)
      }
      if (i === text.length) {
        target[start] = i
        this.#length = start + 1 + i
        return
      }
    }
    const length = platformBytes.encodedLength(text)
    this.varint(length)
    const at = this.claim(length)
    platformBytes.write(this.#target, text, at, length)
  }

  /** Writes one byte per character, without a length prefix. Character codes must be below 256. */
  latin1(text: string): void {
    const at = this.claim(text.length)
    const { target } = this
    for (let i = 0; i < text.length; i++) target[at + i] = text.charCodeAt(i)
  }

  /** The written bytes, as a view: valid until the next write after `reset()`. */
  finish(): Buffer {
    return platformBytes.slice(this.#target, 0, this.#length)
  }

  /** Returns a copy of the written bytes. */
  copy(): Buffer {
    return platformBytes.copyOf(this.#target, 0, this.#length)
  }
}

/** A bounds-checked big-endian reader. Truncated or out-of-range input throws BAD_PACKET. */
export class ByteReader {
  #position: number
  #buffer: Buffer
  #end: number
  #copyBelowBytes: number

  /** @param copyBelowBytes byte fields shorter than this are returned as copies, not views. */
  constructor(buffer: Buffer, start = 0, end = buffer.length, copyBelowBytes = 0) {
    this.#buffer = buffer
    this.#position = start
    this.#end = end
    this.#copyBelowBytes = copyBelowBytes
  }

  /** Offset of the next byte. */
  get position(): number {
    return this.#position
  }

  /** Points the reader at a new buffer, so that hot paths can reuse one reader. */
  over(buffer: Buffer, start: number, end: number, copyBelowBytes = 0): this {
    this.#buffer = buffer
    this.#position = start
    this.#end = end
    this.#copyBelowBytes = copyBelowBytes
    return this
  }

  get remaining(): number {
    return this.#end - this.#position
  }

  /** Skips `length` bytes, and returns the offset at which they start. */
  skip(length: number): number {
    const at = this.#position
    if (length > this.#end - at) throw pastEnd()
    this.#position = at + length
    return at
  }

  u8(): number {
    return this.#buffer[this.skip(1)]!
  }

  u16(): number {
    return getU16(this.#buffer, this.skip(2))
  }

  u32(): number {
    return getU32(this.#buffer, this.skip(4))
  }

  u48(): number {
    return getU48(this.#buffer, this.skip(6))
  }

  varint(): number {
    // Accumulate in two 28-bit halves, because V8 heap-allocates larger intermediate values.
    let low = 0
    let high = 0
    for (let shift = 0; shift < 7 * varintBytesMax; shift += 7) {
      if (this.#position >= this.#end) throw pastEnd()
      const byte = this.#buffer[this.#position++]!
      if (shift < 28) low |= (byte & 0x7f) << shift
      else high |= (byte & 0x7f) << (shift - 28)
      if (byte >= 0x80) continue
      if (high === 0) return low
      if (high < 0x200_0000) return high * 0x1000_0000 + low
      break
    }
    throw new RingsetError('BAD_PACKET', 'a number exceeds 53 bits')
  }

  /** Reads a varint length, and limits the reader to that many bytes until `endSized(result)`. */
  beginSized(): number {
    const outerEnd = this.#end
    const length = this.varint()
    if (length > outerEnd - this.#position) throw pastEnd()
    this.#end = this.#position + length
    return outerEnd
  }

  /** Skips the bytes that were not read since `beginSized`. */
  endSized(outerEnd: number): void {
    this.#position = this.#end
    this.#end = outerEnd
  }

  /** Skips a varint length and that many bytes. */
  skipSized(): void {
    this.skip(this.varint())
  }

  /** A view of the next bytes; copy it before storing it. */
  raw(length: number): Buffer {
    const at = this.skip(length)
    return length < this.#copyBelowBytes
      ? platformBytes.copyOf(this.#buffer, at, at + length)
      : platformBytes.slice(this.#buffer, at, at + length)
  }

  /** A view of the bytes read since `position` was `start`; copy it before storing it. */
  since(start: number): Buffer {
    const length = this.#position - start
    this.#position = start
    return this.raw(length)
  }

  /**
   * Reads a varint length, and returns a view of that many bytes.
   * @param limitBytes the maximum length. A longer value throws BAD_PACKET.
   */
  bytes(limitBytes: number): Buffer {
    return this.raw(this.#length(limitBytes))
  }

  /**
   * Reads a length-prefixed UTF-8 string. Invalid UTF-8 is refused, because re-encoding it could
   * push it over its limit and make it unreadable.
   * @param limitBytes the maximum length. A longer value throws BAD_PACKET.
   */
  string(limitBytes: number): string {
    const length = this.#length(limitBytes)
    const at = this.skip(length)
    const short = shortTextIn(this.#buffer, at, at + length)
    if (short !== undefined) return short
    const text = platformBytes.decode(this.#buffer, at, at + length)
    // The decoder replaces invalid bytes with U+FFFD, but valid text may contain it too.
    if (text.includes('\ufffd') && !platformBytes.isUtf8(this.#buffer.subarray(at, at + length))) {
      throw new RingsetError('BAD_PACKET', 'a string is not valid UTF-8')
    }
    return text
  }

  #length(limitBytes: number): number {
    const length = this.varint()
    if (length <= limitBytes) return length
    throw new RingsetError('BAD_PACKET', 'a field exceeds its limit', { length, limitBytes })
  }

  /** Throws if bytes are left over. */
  end(): void {
    if (this.#position !== this.#end)
      throw new RingsetError('BAD_PACKET', 'unexpected trailing bytes')
  }
}

/** Returns `value`. Throws BAD_PACKET unless it is a whole number from 0 to `limit`. */
export function atMost(value: number, limit: number): number {
  if (Number.isInteger(value) && value >= 0 && value <= limit) return value
  throw new RingsetError('BAD_PACKET', 'a number exceeds its limit')
}

function pastEnd(): RingsetError {
  return new RingsetError('BAD_PACKET', 'a field is truncated')
}
