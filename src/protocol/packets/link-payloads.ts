import { ByteWriter } from '../../base/bytes.ts'
import { errorCodeOf, errorCodes } from '../../base/error-codes/error-codes.ts'
import { blob, type Field, optional, struct, text, uint, type ValueOf } from '../../base/fields.ts'
import { leaderHint } from './layouts.ts'

/* Payloads that need more than their fields to be understood by an older version. */

const errorFields = struct({
  code: uint(),
  text: text(1_000),
  retryAfterMs: uint(),
  hint: optional(leaderHint)
})

/**
 * ERROR. On the wire it begins with a general code that has the same outcome and the same rule for
 * retries. A receiver that does not know `code` reads that one instead.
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

export interface SignedField<T> extends Field<T> {
  /** The bytes that `mac` covers: those that were received, including unknown fields. */
  signedBytes(value: T): Buffer
}

const mac = blob(32)

/** The payload of a handshake packet: `mac`, then the fields that it covers. */
export function signed<const S extends Record<string, Field<never> | Field<unknown>>>(shape: S) {
  const fields = struct(shape)
  type Value = ValueOf<typeof fields> & { mac: Buffer }
  // A value that is encoded again lacks the fields that this version does not know.
  const received = new WeakMap<Value, Buffer>()
  const field: SignedField<Value> = {
    minBytes: mac.minBytes + fields.minBytes,
    type: fields.type,
    parts: [`mac: ${mac.type}`, ...fields.parts],
    write: (w, value) => {
      mac.write(w, value.mac)
      fields.write(w, value)
    },
    read: r => {
      const given = mac.read(r)
      const start = r.position
      const value = { ...fields.read(r), mac: given }
      r.skip(r.remaining)
      received.set(value, r.since(start))
      return value
    },
    signedBytes: value => {
      const bytes = received.get(value)
      if (bytes !== undefined) return bytes
      const writer = new ByteWriter(1_024)
      fields.write(writer, value)
      return writer.finish()
    }
  }
  return field
}
