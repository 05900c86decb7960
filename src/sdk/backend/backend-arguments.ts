import { RingsetError } from '@ringset/base'
import { parseDialed } from '@ringset/net'
import { addresses, type Rule } from '@ringset/protocol/arguments'

const secretBytes = 32

/** Addresses of peer ports, with an optional node name: `node@host:port`. */
export const nodeAddresses: Rule<string[]> = addresses('host:port', parseDialed)

/**
 * A secret of 32 bytes: the bytes, or the content of the secret file as a string or as bytes. The
 * value never appears in the error.
 */
export const secret: Rule<Buffer> = (value, name) => {
  if (value instanceof Uint8Array && value.length === secretBytes) {
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength)
  }
  const digits = value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : value
  // During a rotation the file has a second line, with a secret that is not used for signing.
  const file = /^\s*([0-9a-fA-F]{64})(?:\s*$|\s+(?:next|previous) )/
  const signing = typeof digits === 'string' ? file.exec(digits)?.[1] : undefined
  if (signing !== undefined) return Buffer.from(signing, 'hex')
  const got = value === undefined || value === null ? `, not ${value}` : ''
  const message = `${name} must be ${secretBytes} bytes, or ${secretBytes * 2} hex digits${got}`
  throw new RingsetError('INVALID_ARGUMENT', message, { argument: name })
}

/** PEM text, as a string or as bytes. The value never appears in the error. */
export const pemText: Rule<string> = (value, name) => {
  if (typeof value === 'string') return value
  if (value instanceof Uint8Array) return Buffer.from(value).toString()
  throw new RingsetError('INVALID_ARGUMENT', `${name} must be PEM text`, { argument: name })
}
