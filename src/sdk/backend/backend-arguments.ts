import { RingsetError } from '../../base/errors.ts'
import { parseDialed } from '../../net/address.ts'
import { addresses, type Rule } from '../client/arguments.ts'

const secretBytes = 32

/** Addresses of peer ports, with an optional node name: `node@host:port`. */
export const nodeAddresses: Rule<string[]> = addresses('host:port', parseDialed)

/**
 * A secret of 32 bytes: the bytes, or the 64 hex digits of the secret file as a string or as bytes.
 * The value never appears in the error.
 */
export const secret: Rule<Buffer> = (value, name) => {
  if (value instanceof Uint8Array && value.length === secretBytes) {
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength)
  }
  const digits = value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : value
  if (typeof digits === 'string' && /^\s*[0-9a-fA-F]{64}\s*$/.test(digits)) {
    return Buffer.from(digits.trim(), 'hex')
  }
  const got = value === undefined || value === null ? `, not ${value}` : ''
  const message = `${name} must be ${secretBytes} bytes, or ${secretBytes * 2} hex digits${got}`
  throw new RingsetError('INVALID_ARGUMENT', message, { argument: name })
}
