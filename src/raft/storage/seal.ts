import { crc32 } from 'node:zlib'
import { RingsetError } from '@ringset/base'
import { pack } from 'msgpackr/pack'

const sealBytes = 4

/**
 * Returns `body` followed by a CRC-32 over key and body. `unseal` rejects a value that is damaged
 * or stored under another key.
 */
export function seal(key: Buffer, body: Buffer): Buffer {
  const value = Buffer.allocUnsafe(body.length + sealBytes)
  value.set(body)
  value.writeUInt32BE(crc32(body, crc32(key)), body.length)
  return value
}

/** Serializes and seals a small record. */
export function sealRecord(key: Buffer, record: object): Buffer {
  return seal(key, pack(record))
}

/** The body of a sealed value as a view; undefined when the checksum is wrong. */
export function unseal(key: Buffer, value: Buffer): Buffer | undefined {
  const end = value.length - sealBytes
  if (end < 0) return undefined
  const body = value.subarray(0, end)
  return crc32(body, crc32(key)) === value.readUInt32BE(end) ? body : undefined
}

export function rowDamaged(key: string): RingsetError {
  return new RingsetError('DATA_DAMAGED', 'a database row fails its checksum', { key })
}
