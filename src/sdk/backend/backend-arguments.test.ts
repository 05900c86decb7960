import { verifyToken } from '@ringset/net/testing'
import { describe, expect, it } from 'vitest'
import { secret } from './backend-arguments.ts'
import { createToken } from './create-token.ts'

const argument = { code: 'INVALID_ARGUMENT', outcome: 'not-done' }

describe('createToken', () => {
  const hex = 'ab'.repeat(32)
  const laterMs = Date.now() + 60_000

  it('accepts all forms of the secret', () => {
    const token = createToken(Buffer.from(hex, 'hex'), 'ann', laterMs)
    for (const one of [token, createToken(hex, 'ann', laterMs)]) {
      expect(verifyToken([Buffer.from(hex, 'hex')], one, Date.now())).toMatchObject({ uid: 'ann' })
    }
  })

  it.each([
    [undefined, 'ann', laterMs, 'INVALID_ARGUMENT'],
    ['secret', 'ann', laterMs, 'INVALID_ARGUMENT'],
    [hex, undefined, laterMs, 'BAD_UID'],
    [hex, 'ann', undefined, 'INVALID_ARGUMENT'],
    [hex, 'ann', Number.NaN, 'INVALID_ARGUMENT'],
    [hex, 'ann', Math.floor(laterMs / 1_000), 'INVALID_ARGUMENT']
  ] as [string, string, number, string][])('refuses %s, %s, %s', (secret, uid, atMs, code) => {
    expect(() => createToken(secret, uid, atMs)).toThrow(expect.objectContaining({ code }))
  })
})

describe('a secret', () => {
  it('never appears in an error', () => {
    expect(() => secret('hunter2', 'secret')).toThrow(/^(?!.*hunter2)/)
  })

  it('may be given as bytes, as hex, and as the content of its file', () => {
    const bytes = Buffer.from([...Array(32).keys()])
    const hex = bytes.toString('hex')
    for (const given of [bytes, new Uint8Array(bytes), hex, `${hex}\n`, Buffer.from(`${hex}\n`)]) {
      expect(secret(given, 'secret')).toEqual(bytes)
    }
    for (const given of [undefined, null, '', hex.slice(1), Buffer.alloc(31), 5, {}]) {
      expect(() => secret(given, 'secret')).toThrow(expect.objectContaining(argument))
    }
  })
})
