import * as fc from 'fast-check'
import { Packr } from 'msgpackr'
import { expect, it } from 'vitest'
import { unpack } from './bounded-pack.ts'
import { pack } from './pack-values.ts'

const packr = new Packr({ useRecords: false, mapsAsObjects: true })
const limits = { depth: 20, values: 1_000_000 }
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

const edges = [4, 5, 7, 8, 15, 16, 31, 32, 53].flatMap(bits => [-1, 0, 1].map(n => 2 ** bits + n))
const lengths = [0, 15, 16, 31, 32, 255, 256, 65_535, 65_536]
const samples = [
  ...edges.flatMap(edge => [edge, -edge]),
  ...lengths.flatMap(length => [
    'a'.repeat(length),
    'é'.repeat(length >> 1),
    Buffer.alloc(length, 7),
    Array(length).fill(null),
    new Map(Array.from({ length }, (_, i) => [`${i}`, true]))
  ])
]

const { value: values } = fc.letrec(tie => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(null, true, false, -0),
    fc.maxSafeInteger(),
    fc.integer(),
    fc.double({ noNaN: true, noDefaultInfinity: true }),
    fc.string({ unit: 'binary', maxLength: 100, size: 'max' }),
    fc.uint8Array(),
    fc.array(tie('value')),
    fc.map(fc.stringMatching(/^[a-z]+$/), tie('value'))
  )
}))

function compare(value: unknown): void {
  const bytes = Buffer.from(pack(value))
  expect(hex(bytes)).toBe(hex(packr.pack(value)))
  expect(JSON.stringify(unpack(bytes, limits))).toBe(JSON.stringify(packr.unpack(bytes)))
}

it('writes and reads each value as msgpackr does', async () => {
  for (const sample of samples) compare(sample)
  await fc.assert(fc.property(values, compare), { numRuns: 500 })
})

it.each([
  ['ca3fc00000', 1.5],
  ['d005', 5],
  ['cf001fffffffffffff', 2 ** 53 - 1],
  ['d3ffe0000000000001', 1 - 2 ** 53],
  ['d3ffffffffffffffff', -1],
  ['cf0020000000000000', undefined],
  ['d3ffe0000000000000', undefined],
  ['d38000000000000000', undefined],
  ['cb00', undefined]
])('reads %s, which other libraries write, as %s', (text, value) => {
  expect(unpack(Buffer.from(text, 'hex'), limits)).toBe(value)
})
