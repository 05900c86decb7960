import { Prng } from '@ringset/base'
import { expect, test } from 'vitest'
import { encodePostings, type NewDocument, Postings } from './postings.ts'

test.each([1, 2, 63, 2_000])('finds the documents with all keys, among %i', count => {
  const random = new Prng(count, 'postings')
  const ranges = [
    { session: 'group/a', from: 1, to: count + 9 },
    { session: 'group/b', from: 2 ** 32, to: 2 ** 32 + count + 9 }
  ]
  const pool = [0, 2 ** 26 - 1, ...Array.from({ length: 3_000 }, () => random.below(2 ** 26))]
  const skewedKey = (): number => pool[Math.floor(pool.length * random.float() ** 6)]!
  const keys: number[] = []
  const documents = Array.from({ length: count }, (_, i): NewDocument => {
    const range = random.below(2)
    const { session, from } = ranges[range]!
    const keysFrom = keys.length
    const keysTo = keys.push(...Array.from({ length: 1 + random.below(9) }, skewedKey))
    const place = { atMs: random.below(2 ** 41), session, msgid: from + i }
    const version = place.msgid + random.below(9)
    return { ...place, version, onlyFor: random.below(3), range, keysFrom, keysTo }
  })
  const steps = encodePostings(documents, keys, ranges)
  let step = steps.next()
  while (!step.done) step = steps.next()
  const { layout, bytes } = step.value
  const postings = new Postings(layout, ranges, (at, length) => bytes.subarray(at, at + length))

  const keysOf = documents.map(({ keysFrom, keysTo }) => new Set(keys.slice(keysFrom, keysTo)))
  for (let i = 0; i < 60; i++) {
    const wanted = Array.from({ length: 1 + (i % 3) }, skewedKey)
    const expected = [...keysOf.keys()].filter(at => wanted.every(key => keysOf[at]!.has(key)))
    expect(postings.withAll(wanted)).toEqual(expected)
  }
  expect(documents).toMatchObject(documents.map((_, number) => postings.document(number)))
})
