import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { isInShare, shareAfter, wholeShare } from './share.ts'

const share = fc.integer({ min: wholeShare, max: 2 ** 30 - 1 })

describe('shares of the sessions', () => {
  it('each is what its two halves are', async () => {
    await fc.assert(
      fc.property(share, fc.string(), (whole, session) => {
        const halves = [2 * whole, 2 * whole + 1].filter(half => isInShare(half, session))
        expect(halves).toHaveLength(isInShare(whole, session) ? 1 : 0)
      })
    )
    expect(isInShare(wholeShare, 'p2p/ann/bob')).toBe(true)
  })

  it('a client that goes from one to the next, and splits some, covers each session once', async () => {
    await fc.assert(
      fc.property(fc.string(), fc.iterator(fc.boolean()), (session, halve) => {
        let met = 0
        let at: number = wholeShare
        do {
          while (at < 64 && halve.next().value) at *= 2
          met += isInShare(at, session) ? 1 : 0
          at = shareAfter(at)
        } while (at !== wholeShare)
        expect(met).toBe(1)
      })
    )
  })
})
