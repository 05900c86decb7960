import { createHmac } from 'node:crypto'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { createToken, verifyToken } from './token.ts'

const secret = Buffer.alloc(32, 7)

describe('connect tokens', () => {
  it('contain the uid until they expire', () => {
    const token = createToken(secret, 'zoë/1', 5_000, 1_000)
    expect(verifyToken([secret], token, 4_999)).toEqual({
      uid: 'zoë/1',
      issuedAtMs: 1_000,
      expiresAtMs: 5_000
    })
    expect(verifyToken([secret], token, 5_000)).toBe('TOKEN_EXPIRED')
  })

  it('are rejected with another secret, even when expired', () => {
    const token = createToken(secret, 'ann', 5_000)
    expect(verifyToken([Buffer.alloc(32, 8)], token, 9_000)).toBe('BAD_TOKEN')
  })

  it('are not created for an invalid uid', () => {
    expect(() => createToken(secret, '', 1)).toThrowError()
  })

  it('are rejected when the uid is not valid UTF-8', () => {
    const claim = `rs1.${Buffer.from('zoë', 'latin1').toString('base64url')}.1000.5000`
    const mac = createHmac('sha256', secret).update(`ringset token ${claim}`).digest('base64url')
    expect(verifyToken([secret], `${claim}.${mac}`, 0)).toBe('BAD_TOKEN')
  })

  it('are rejected with a time of issue in the future', () => {
    expect(verifyToken([secret], createToken(secret, 'ann', 90_000, 60_000), 0)).toBe('BAD_TOKEN')
  })

  it.each([undefined, 'oidc'])(
    'of origin %s are rejected after any change of one character',
    async origin => {
      const token = createToken(secret, 'ann', 5_000, 0, origin)
      await fc.assert(
        fc.property(
          fc.nat(token.length - 1),
          fc.constantFrom('A', 'x', '9', '.', '-'),
          (at, to) => {
            fc.pre(token[at] !== to)
            const changed = token.slice(0, at) + to + token.slice(at + 1)
            expect(verifyToken([secret], changed, 0)).toBe('BAD_TOKEN')
          }
        )
      )
    }
  )

  it.each([undefined, 'oidc'])('of origin %s that name a cluster need its family', origin => {
    const token = createToken(secret, 'ann', 5_000, 0, origin, 'restored')
    const inFamily = (...family: string[]) => verifyToken([secret], token, 0, family)
    const claim = { uid: 'ann', issuedAtMs: 0, expiresAtMs: 5_000, origin, clusterId: 'restored' }
    expect(inFamily('original', 'restored')).toEqual(claim)
    expect(inFamily('original', 'restored', 'later')).toEqual(claim)
    expect([inFamily('original'), inFamily('original', 'other'), inFamily()]).toEqual([
      'TOKEN_EXPIRED',
      'TOKEN_EXPIRED',
      'NO_TABLE'
    ])
  })

  it.each(['=', ' ', '\n', '.'])('are rejected with %j after them', end => {
    expect(verifyToken([secret], createToken(secret, 'ann', 5_000, 0) + end, 0)).toBe('BAD_TOKEN')
  })

  it('can be checked for any text', async () => {
    await fc.assert(
      fc.property(fc.string(), text => {
        expect(verifyToken([secret], text, 0)).toBe('BAD_TOKEN')
      })
    )
  })
})
