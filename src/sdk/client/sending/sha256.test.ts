import { createHash } from 'node:crypto'
import fc from 'fast-check'
import { expect, it } from 'vitest'
import { sha256 } from './sha256.ts'

it('computes SHA-256', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), message => {
      const wanted = createHash('sha256').update(message).digest('hex')
      expect(Buffer.from(sha256(message)).toString('hex')).toBe(wanted)
    })
  )
})
