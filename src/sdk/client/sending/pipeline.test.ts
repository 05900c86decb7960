import { PassThrough } from 'node:stream'
import { expect, it } from 'vitest'
import { pipeline } from './pipeline.ts'

const echo = async <T>(item: T): Promise<T> => item

it('reads at most 1,000 items ahead, and closes the source when its reader leaves', async () => {
  let read = 0
  let isClosed = false
  function* endless() {
    try {
      for (;;) yield read++
    } finally {
      isClosed = true
    }
  }
  const slow = (item: number) => new Promise(resolve => setImmediate(resolve, item))
  let taken = 0
  let ahead = 0
  for await (const item of pipeline('items', endless(), slow, [])) {
    ahead = Math.max(ahead, read - taken)
    if (item !== taken || ++taken === 5_000) break
  }
  expect([taken, ahead]).toEqual([5_000, 1_000])
  await expect.poll(() => isClosed).toBe(true)
})

it('yields results and notices an abort while the source is idle', async () => {
  const queue = new PassThrough({ objectMode: true })
  const stop = new AbortController()
  const results = pipeline('items', queue, echo, [stop.signal])
  queue.write('first')
  expect(await results.next()).toMatchObject({ value: 'first' })
  const next = results.next()
  stop.abort()
  await expect(next).rejects.toMatchObject({ code: 'CANCELLED' })
})

it('yields the results of sent items before an error of the source', async () => {
  function* broken() {
    yield 1
    throw new Error('broken')
  }
  const results = pipeline('items', broken(), echo, [])
  expect(await results.next()).toMatchObject({ value: 1 })
  await expect(results.next()).rejects.toThrow('broken')
})
