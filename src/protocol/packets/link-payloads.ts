import { errorCodeOf, errorCodes } from '@ringset/base'
import { type Field, optional, struct, text, uint, type ValueOf } from '@ringset/base/encoding'
import { leaderHint } from './layouts.ts'

/* Payloads that need special encoding for compatibility with older versions. */

const errorFields = struct({
  code: uint(),
  text: text(1_000),
  retryAfterMs: uint(),
  hint: optional(leaderHint)
})

/**
 * The ERROR payload. On the wire, it starts with a generic fallback code that has the same outcome
 * and retry rule. A receiver that does not know `code` uses the fallback.
 */
export const errorPayload: Field<ValueOf<typeof errorFields>> = {
  ...errorFields,
  minBytes: 1 + errorFields.minBytes,
  parts: ['fallback: uint', ...errorFields.parts],
  write: (w, error) => {
    w.varint(fallbackOf(error.code))
    errorFields.write(w, error)
  },
  read: r => {
    const fallback = r.varint()
    const error = errorFields.read(r)
    const isKnown = errorCodes[errorCodeOf(error.code)].number === error.code
    return isKnown ? error : { ...error, code: fallback }
  }
}

function fallbackOf(number: number): number {
  const { outcome, retry } = errorCodes[errorCodeOf(number)]
  if (outcome === 'unknown') return errorCodes[retry ? 'TIMEOUT' : 'INTERNAL'].number
  return errorCodes[retry ? 'OVERLOADED' : 'UNSUPPORTED'].number
}
