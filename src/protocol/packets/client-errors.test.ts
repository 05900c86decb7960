import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { clientError, clientErrorCodes } from './client-errors.ts'

const codes = Object.keys(errorCodes) as ErrorCode[]

describe('clientError', () => {
  it('gives only codes that clients know, and never a better outcome', () => {
    for (const code of codes) {
      const error = new RingsetError(code)
      const shown = clientError(error)
      expect(clientErrorCodes.has(shown.code), code).toBe(true)
      expect(shown.outcome, code).toBe(error.outcome)
    }
  })

  it('keeps the text of mistakes of the client, and no other', () => {
    const text = 'node n1 at 10.0.0.1:7101'
    expect(clientError(new RingsetError('BAD_SESSION', text)).message).toBe(text)
    for (const code of ['NO_LEADER', 'UNREACHABLE', 'INTERNAL', 'OVERLOADED'] as const) {
      expect(clientError(new RingsetError(code, text)).message).not.toContain('n1')
    }
  })

  it('keeps when to retry', () => {
    const error = new RingsetError('NO_LEADER', undefined, { retryAfterMs: 200 })
    expect(clientError(error).facts.retryAfterMs).toBe(200)
  })
})
