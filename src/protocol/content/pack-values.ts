/*
 * Writes and reads the plain values of MessagePack: https://msgpack.org. A library for that would
 * be a tenth of the browser client, for extensions that messages must not contain.
 *
 * A value must always get the same bytes, because a retry with an idempotency key is compared with
 * the stored message. The tests therefore compare them with msgpackr's.
 */

import { assert } from '@ringset/base'
import { platformBytes } from '@ringset/base/encoding'

/** @param value JSON values, bytes and maps. */
export function pack(value: unknown): Uint8Array {
  const parts: ArrayLike<number>[] = []
  write(parts, value)
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const part of parts) {
    bytes.set(part, at)
    at += part.length
  }
  return bytes
}

function write(parts: ArrayLike<number>[], value: unknown): void {
  if (value === null) parts.push([0xc0])
  else if (typeof value === 'boolean') parts.push([0xc2 + +value])
  else if (typeof value === 'number') parts.push(numberBytes(value))
  else if (typeof value === 'string') {
    const text = platformBytes.encode(value)
    parts.push(text.length < 32 ? [0xa0 + text.length] : unsigned(0xd9, text.length), text)
  } else if (ArrayBuffer.isView(value))
    parts.push(unsigned(0xc4, value.byteLength), value as Uint8Array)
  else if (Array.isArray(value)) {
    parts.push(value.length < 16 ? [0x90 + value.length] : unsigned(0xdb, value.length, 1))
    for (const item of value) write(parts, item)
  } else {
    assert(typeof value === 'object', 'only plain values are packed')
    const pairs = value instanceof Map ? [...value] : Object.entries(value)
    parts.push(pairs.length < 16 ? [0x80 + pairs.length] : unsigned(0xdd, pairs.length, 1))
    for (const item of pairs.flat()) write(parts, item)
  }
}

/** A type byte, and an integer of `2 ** width` bytes. Consecutive types have doubling widths. */
function sized(firstType: number, width: number, value: number): number[] {
  const bytes = [value >> 24, value >> 16, value >> 8, value]
  return [firstType + width, ...bytes.slice(-(1 << width))]
}

function unsigned(firstType: number, value: number, leastWidth = 0): number[] {
  return sized(firstType, value > 0xffff ? 2 : value > 0xff ? 1 : leastWidth, value)
}

function numberBytes(value: number): ArrayLike<number> {
  if (value >>> 0 === value) return value < 0x80 ? [value] : unsigned(0xcc, value)
  if (value >> 0 === value)
    return value >= -32 ? [value] : sized(0xd0, value < -0x8000 ? 2 : value < -0x80 ? 1 : 0, value)
  const bytes = Uint8Array.of(0xcb, 0, 0, 0, 0, 0, 0, 0, 0)
  new DataView(bytes.buffer).setFloat64(1, value)
  return bytes
}

/**
 * Decodes one complete token of the kind `scalar`. Throws RangeError for an integer that does not
 * fit in a double.
 */
export function scalarOf(bytes: Uint8Array): unknown {
  const type = bytes[0]!
  if (type < 0x80) return type
  if (type >= 0xe0) return type - 0x100
  if (type < 0xc4) return type === 0xc0 ? null : type === 0xc3
  if (type < 0xc7) return bytes.subarray(1 + (1 << (type - 0xc4)))
  if (type < 0xcc) {
    const view = new DataView(bytes.buffer, bytes.byteOffset + 1)
    return type === 0xca ? view.getFloat32(0) : view.getFloat64(0)
  }
  let value = type >= 0xd0 && bytes[1]! >= 0x80 ? -1 : 0
  for (const byte of bytes.subarray(1)) value = value * 256 + byte
  if (!Number.isSafeInteger(value)) throw new RangeError()
  return value
}
