import { describe, expect, it } from 'vitest'
import { TokenBucket } from './token-bucket.ts'

describe('a token bucket', () => {
  it('gives its first tokens immediately, then `perSecond` per second', () => {
    const bucket = new TokenBucket({ perSecond: 4, capacity: 4 }, 1_000, 1)
    expect(bucket.take(1_000, 10)).toBe(1)
    expect(bucket.take(1_200, 10)).toBe(0)
    expect(bucket.take(1_250, 10)).toBe(1)
    expect(bucket.waitMs).toBe(250)
    expect(bucket.take(1_750, 10)).toBe(2)
    expect(bucket.take(2_250)).toBe(1)
    expect(bucket.take(2_250, 10)).toBe(1)
  })

  it('holds at most its capacity, and repays a debt first', () => {
    const bucket = new TokenBucket({ perSecond: 4, capacity: 4 }, 0)
    expect(bucket.take(60_000, 64)).toBe(4)
    bucket.tokens -= 2
    expect(bucket.take(60_250, 64)).toBe(0)
    expect(bucket.take(60_750, 64)).toBe(1)
  })

  it('has no limit with an infinite rate', () => {
    const bucket = new TokenBucket({ perSecond: Infinity, capacity: Infinity }, 0)
    expect([bucket.take(0, 64), bucket.take(0, 64), bucket.take(1, 64)]).toEqual([64, 64, 64])
  })
})
