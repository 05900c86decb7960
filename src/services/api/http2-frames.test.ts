import { pieceLimits } from '@ringset/net/server'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { Http2Frames } from './http2-frames.ts'

const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')

function frame(type: number, sizeBytes: number): Buffer {
  const bytes = Buffer.alloc(9 + sizeBytes)
  bytes.writeUIntBE(sizeBytes, 0, 3)
  bytes[3] = type
  return bytes
}

it('counts the data of any frames, however the bytes are divided', async () => {
  const frames = fc.array(fc.tuple(fc.nat(3), fc.nat(300)))
  await fc.assert(
    fc.property(frames, fc.integer({ min: 1, max: 500 }), (sent, chunkBytes) => {
      const bytes = Buffer.concat([preface, ...sent.map(([type, size]) => frame(type, size))])
      const reader = new Http2Frames()
      let dataBytes = 0
      for (let at = 0; at < bytes.length; at += chunkBytes) {
        dataBytes += reader.take(bytes.subarray(at, at + chunkBytes))
      }
      expect(dataBytes).toBe(sent.reduce((sum, [type, size]) => sum + (type === 0 ? size : 0), 0))
    })
  )
})

it('accepts any number of small calls, but no message in tiny frames', () => {
  const call = Buffer.concat([frame(1, 10), frame(0, 5), frame(0, 0)])
  const calls = new Http2Frames()
  calls.take(Buffer.concat([preface, ...Array(10_000).fill(call)]))
  const tiny = new Http2Frames()
  tiny.take(Buffer.concat([preface, ...Array(2 * pieceLimits.free).fill(frame(0, 1))]))
  expect([calls.isFragmented, tiny.isFragmented]).toEqual([false, true])
})
