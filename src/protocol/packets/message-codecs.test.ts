import { Prng } from '@ringset/base'
import { ByteReader, ByteWriter, type Codec, type Field } from '@ringset/base/encoding'
import { describe, expect, it } from 'vitest'
import { appendOrderRecord, orderRecord } from '../message-order.ts'
import { kinds } from './kinds.ts'
import { cursor, message, page, storedMessage } from './layouts.ts'
import * as handwritten from './message-codecs.ts'

/** Generates sample values for a layout by decoding from a fake reader that returns random data. */
function valuesOf<T>(layout: Codec<T>): T[] {
  const random = new Prng(1)
  const number = () => 1 + random.below(20)
  const source: Partial<ByteReader> = {
    remaining: Number.MAX_SAFE_INTEGER,
    u8: () => random.below(2),
    u16: number,
    u32: number,
    u48: number,
    varint: number,
    string: () => `text ${number()}`,
    bytes: () => Buffer.alloc(number(), 7),
    // A valid message header of any length.
    raw: length =>
      Buffer.alloc(
        length,
        Buffer.from([1, 2, 3, 0, 1, 0, 1, 1, 0, 0, 0, 0, 1, 1, 0, 0, 0, 1, 1, 0])
      ),
    beginSized: () => 0,
    endSized() {}
  }
  return Array.from({ length: 100 }, () => layout.read(source as ByteReader))
}

function encoded<T>(codec: Codec<T>, value: T): Buffer {
  const writer = new ByteWriter()
  codec.write(writer, value)
  return writer.copy()
}

const payloads = Object.entries(kinds).map(([name, { payload }]) => [name, payload] as const)
const all: Record<string, Field<unknown>> = {
  ...Object.fromEntries(payloads),
  message,
  page: page.body,
  cursor: cursor.body,
  order: orderRecord.body,
  appendOrder: appendOrderRecord.body
}
const layouts = Object.entries(all).filter(([, layout]) => layout.derived !== undefined)

describe('handwritten codecs', () => {
  it.each(layouts)('agree with the declared fields: %s', (_, layout) => {
    const derived = layout.derived!
    for (const value of valuesOf(derived)) {
      const bytes = encoded(derived, value)
      expect(encoded(layout, value).toString('hex')).toBe(bytes.toString('hex'))
      expect(layout.read(new ByteReader(bytes))).toEqual(value)
    }
  })

  it('find the end of a stored message', () => {
    for (const value of valuesOf(message.derived!)) {
      const bytes = encoded(message.derived!, value)
      expect(storedMessage.read(new ByteReader(Buffer.concat([bytes, bytes])))).toEqual(bytes)
    }
  })

  it('are all tested here', () => {
    const tested = new Set([...layouts.map(([, { read }]) => read), storedMessage.read])
    // Two more handwritten codecs are in message-order.ts.
    expect(tested.size).toBe(Object.keys(handwritten).length + 2)
  })
})
