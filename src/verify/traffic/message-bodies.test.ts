import { Prng } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { contentOf, numberIn } from './api-values.ts'
import { largestBytes, MessageBodies } from './message-bodies.ts'

const limits = { bodyBytes: 65_536, sendBytesPerSecondPerUser: 1_048_576 }
const count = 5_000

function made(largeShare: number, given = limits) {
  const bodies = new MessageBodies(new Prng(1, 'bodies'), largeShare, given)
  return Array.from({ length: count }, (_, i) => bodies.next(i + 1))
}

describe('the bodies of a drill', () => {
  it('are of all types and sizes, mostly small, and each begins with its number', () => {
    const all = made(0.02)
    const sizes = all.map(({ body }) => body.length).sort((a, b) => a - b)
    expect(sizes[0]).toBe(1)
    expect(sizes[count / 2]).toBeLessThan(100)
    expect(sizes.at(-1)).toBeGreaterThan(largestBytes / 2)
    expect(sizes.at(-1)).toBeLessThanOrEqual(largestBytes)
    expect(sizes.filter(bytes => bytes > 1_000).length / count).toBeCloseTo(0.02, 2)
    expect(new Set(all.map(({ type }) => type))).toEqual(new Set(['text', 'bytes', 'url']))
    expect(all.map(numberIn)).toEqual(all.map((_, i) => i + 1))
    const contents = new Set(all.map(({ type, body }) => contentOf({ type, body }).checksum))
    expect(contents.size).toBe(count)
  })

  it('are valid UTF-8 if their type is text', () => {
    const decoder = new TextDecoder('utf-8', { fatal: true })
    for (const { type, body } of made(0.02)) if (type !== 'bytes') decoder.decode(body)
  })

  it('fit the limits of the cluster', () => {
    const longest = (given: typeof limits) =>
      Math.max(...made(0.5, given).map(({ body }) => body.length))
    expect(longest({ ...limits, bodyBytes: 64 })).toBeLessThanOrEqual(64)
    expect(longest({ ...limits, sendBytesPerSecondPerUser: 32_000 })).toBeLessThanOrEqual(8_000)
    const free = longest({ ...limits, sendBytesPerSecondPerUser: 0 })
    expect(free).toBeGreaterThan(largestBytes / 2)
  })
})
