/*
 * Whoever can write to a repository can delete backups, but must not be able to change, add, rename
 * or recombine them unnoticed. So each backup is authenticated from the top down:
 *
 *   signature  HMAC-SHA-256 of the backup's name (its time and cluster) and its `position` object
 *   position   has the checksum of the index
 *   index      has the checksum of each stored part, and a digest of each attachment
 *
 * Backups share their attachments, and a repair or a concurrent run encrypts one anew. Its digest
 * therefore covers the plaintext. The digest is keyed, because the index is not encrypted, and a
 * plain hash would confirm a guess of the content.
 */

import { createHash, createHmac, type Hmac, timingSafeEqual } from 'node:crypto'
import type { SigningKey } from '#deploy/signing-keys.ts'

/**
 * - `valid`: signed with one of the reader's keys.
 * - `retired`: signed with such a key, and dated before a break-in restore retired that key.
 * - `invalid`: claims to be signed with such a key, but was changed or renamed.
 * - `unknown`: signed only with keys that the reader lacks, or with a key after it was retired.
 * - `none`: not signed.
 */
export const signatureStates = ['valid', 'retired', 'invalid', 'unknown', 'none'] as const
export type SignatureState = (typeof signatureStates)[number]

export const isSigned = ({ signature }: { readonly signature?: SignatureState }): boolean =>
  signature === 'valid' || signature === 'retired'

/** 128 bits resist a second preimage, and keep an index of millions of attachments small. */
const digestBytes = 16

const macOf = ({ secret }: SigningKey, name: string, fields: object): string =>
  createHmac('sha256', secret)
    .update(`backup\n${name}\n${JSON.stringify(fields)}`)
    .digest('base64url')

/** Returns `fields` with a signature for each key. */
export function signed(name: string, fields: object, keys: readonly SigningKey[]): object {
  if (keys.length === 0) return fields
  const signatures = keys.map(key => [key.recipient, macOf(key, name, fields)])
  return { ...fields, signatures: Object.fromEntries(signatures) }
}

/** Checks a parsed result of `signed`. It covers all fields, even those of later versions. */
export function signatureOf(
  { name, atMs }: { readonly name: string; readonly atMs: number },
  json: unknown,
  keys: readonly SigningKey[]
): SignatureState {
  const { signatures, ...fields } = Object(json) as { signatures?: Record<string, unknown> }
  if (!signatures) return 'none'
  const states = keys.map(key => {
    const claimed = signatures[key.recipient]
    if (typeof claimed !== 'string') return 'unknown'
    const [found, expected] = [Buffer.from(claimed), Buffer.from(macOf(key, name, fields))]
    if (found.length !== expected.length || !timingSafeEqual(found, expected)) return 'invalid'
    if (key.retiredAtMs === undefined) return 'valid'
    return atMs <= key.retiredAtMs ? 'retired' : 'unknown'
  })
  return signatureStates.find(state => states.some(one => one === state)) ?? 'unknown'
}

/** The key for attachment digests. A backup stores it encrypted, for all its recipients. */
export const digestKeyOf = ({ secret }: SigningKey): Buffer =>
  createHmac('sha256', secret).update('attachments\n').digest()

/** Starts the digest of an attachment's content. */
export const startDigest = (digestKey: Uint8Array, id: string): Hmac =>
  createHmac('sha256', digestKey).update(`${id}\n`)

export const finishDigest = (digest: Pick<Hmac, 'digest'>): string =>
  digest.digest().toString('base64url', 0, digestBytes)

/** Combines the checksums of an attachment's stored parts. */
export const combinedSum = (partSums: readonly string[]): string =>
  finishDigest(createHash('sha256').update(partSums.join()))
