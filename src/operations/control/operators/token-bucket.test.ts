import { describe, expect, it } from 'vitest'
import { TokenBucket } from './token-bucket.ts'

describe('a token bucket', () => {
  it('permits one operation immediately, then `perSecond` per second', () => {
    const bucket = new TokenBucket(4, 1_000)
    expect(bucket.pass(10, 1_000)).toBe(1)
    expect(bucket.pass(10, 1_200)).toBe(0)
    expect(bucket.pass(10, 1_250)).toBe(1)
    expect(bucket.pass(10, 1_750)).toBe(2)
    expect(bucket.pass(1, 2_250)).toBe(1)
    expect(bucket.pass(10, 2_250)).toBe(1)
  })

  it('does not accumulate tokens beyond one second', () => {
    const bucket = new TokenBucket(4, 0)
    expect(bucket.pass(0, 60_000)).toBe(0)
    expect(bucket.pass(64, 60_000)).toBe(4)
    expect(bucket.pass(64, 60_249)).toBe(0)
    const slow = new TokenBucket(0.5, 0)
    expect(slow.pass(64, 60_000)).toBe(1)
    expect(slow.pass(64, 61_999)).toBe(0)
    expect(slow.pass(64, 62_000)).toBe(1)
  })

  it('has no limit without `perSecond`', () => {
    expect(new TokenBucket(undefined, 0).pass(64, 0)).toBe(64)
  })
})
