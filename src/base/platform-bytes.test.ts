import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { platformBytes, webBytes } from './platform-bytes.ts'

const text = fc.string({ unit: 'binary', maxLength: 60 })

it('encodes and decodes texts in browsers as in Node', async () => {
  expect(platformBytes).not.toBe(webBytes)
  await fc.assert(
    fc.property(text, given => {
      const bytes = platformBytes.encode(given)
      expect([...webBytes.encode(given)]).toEqual([...bytes])
      expect(webBytes.encodedLength(given)).toBe(bytes.length)
      expect(webBytes.decode(bytes)).toBe(platformBytes.decode(bytes))
      const target = webBytes.allocate(bytes.length + 2)
      webBytes.write(target, given, 1, bytes.length)
      expect([...target]).toEqual([0, ...bytes, 0])
    })
  )
})

it('recognises and replaces invalid UTF-8 in browsers as in Node', async () => {
  const pieces = [0xef, 0xbb, 0xbf, 0xc3, 0x28, 0xe2, 0x82, 0xac, 0xed, 0xa0, 0x80, 0x41]
  const some = fc.array(fc.constantFrom(...pieces), { maxLength: 12 })
  await fc.assert(
    fc.property(some, given => {
      const bytes = Buffer.from(given)
      expect(webBytes.isUtf8(bytes)).toBe(platformBytes.isUtf8(bytes))
      expect(webBytes.decode(bytes)).toBe(platformBytes.decode(bytes))
    })
  )
})

it.each([platformBytes, webBytes])('own() does not share memory', bytes => {
  const pooled = Buffer.from('hello')
  const own = bytes.own(pooled)
  pooled.fill(0)
  expect(bytes.decode(own)).toBe('hello')
  expect(own.buffer.byteLength).toBe(5)
})
