import { pbkdf2, randomBytes } from 'node:crypto'
import { inflateSync } from 'node:zlib'
import { until } from '@ringset/test/support/until.ts'
import { expect, it } from 'vitest'
import { MessageCompressor } from './message-compressor.ts'

const text = Buffer.alloc(20_000, 'hello, ')
/** A generous timeout, so that results do not depend on the machine's speed. */
const patientMs = 60_000

function compressed(compressor: MessageCompressor, message: Buffer): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    if (!compressor.start(message, resolve)) reject(new Error('not compressed'))
  })
}

it('compresses large messages, one at a time', async () => {
  const compressor = new MessageCompressor(patientMs)
  const message = Buffer.from(text)
  const first = compressed(compressor, message)
  // The caller may use the buffer again.
  message.fill(0)
  await expect(compressed(compressor, text)).rejects.toThrow('not compressed')
  expect(inflateSync(await first)).toEqual(text)
  await expect(compressed(compressor, text.subarray(0, 5_000))).rejects.toThrow('not compressed')
  expect((await compressed(compressor, text)).length).toBeLessThan(1_000)
})

it('returns what would not become smaller', async () => {
  const random = randomBytes(20_000)
  expect(await compressed(new MessageCompressor(patientMs), random)).toEqual(random)
})

it('returns the message uncompressed on request, and once', async () => {
  const compressor = new MessageCompressor()
  const results: Buffer[] = []
  const skip = compressor.start(text, result => results.push(result))
  skip!()
  skip!()
  await until('the next', () => compressor.start(text, () => {}) !== undefined)
  expect(results).toEqual([text])
})

it('does not wait for threads that are busy, such as those of a slow disk', async () => {
  const threads = 4
  let done = 0
  const work = Array.from(
    { length: threads },
    () =>
      new Promise<void>(resolve =>
        pbkdf2('a', 'b', 400_000, 64, 'sha512', () => {
          done++
          resolve()
        })
      )
  )
  const compressor = new MessageCompressor()
  expect(await compressed(compressor, text)).toEqual(text)
  expect(done).toBe(0)
  await expect(compressed(compressor, text)).rejects.toThrow('not compressed')
  await Promise.all(work)
})
