import { describe, expect, it } from 'vitest'
import { rateOf, TokenBucket, TokenBuckets } from './token-bucket.ts'

describe('a token bucket', () => {
  it('gives its first tokens immediately, then `perSecond` per second', () => {
    const bucket = new TokenBucket(rateOf(4, 1_000), 1_000, 1)
    expect(bucket.take(1_000, 10)).toBe(1)
    expect(bucket.take(1_200, 10)).toBe(0)
    expect(bucket.take(1_250, 10)).toBe(1)
    expect(bucket.waitMs).toBe(250)
    expect(bucket.take(1_750, 10)).toBe(2)
    expect(bucket.take(2_250)).toBe(1)
    expect(bucket.take(2_250, 10)).toBe(1)
  })

  it('holds at most its capacity, and repays a debt first', () => {
    const bucket = new TokenBucket(rateOf(4, 1_000), 0)
    expect(bucket.take(60_000, 64)).toBe(4)
    bucket.tokens -= 2
    expect(bucket.take(60_250, 64)).toBe(0)
    expect(bucket.take(60_750, 64)).toBe(1)
  })

  it('has no limit with a rate of 0', () => {
    const bucket = new TokenBucket(rateOf(0, 1_000), 0)
    expect([bucket.take(0, 64), bucket.take(0, 64), bucket.take(1, 64)]).toEqual([64, 64, 64])
  })
})

it('above `keysMax`, the bucket that was used longest ago is forgotten', () => {
  const buckets = new TokenBuckets(rateOf(1, 1_000), TokenBucket, 2)
  for (const key of ['a', 'b', 'a', 'c']) buckets.of(key, 0)
  expect(['a', 'b', 'c'].filter(key => buckets.find(key))).toEqual(['a', 'c'])
})
