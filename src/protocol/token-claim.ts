import { platformBytes } from '@ringset/base/encoding'
import { isUid } from './session.ts'

/**
 * First part of each token in this format: `rs1.<uid>.<issued>.<expiry>.<mac>`, with uid and mac in
 * base64url, and times in ms.
 */
export const tokenLayout = 'rs1'

/** Returns a token's unverified uid, or undefined. Also works for later formats (`rs2` …). */
export function claimedUid(token: string): string | undefined {
  const parts = token.split('.')
  return parts.length >= 4 && /^rs\d+$/.test(parts[0]!) ? readUid(parts[1]!) : undefined
}

/** Decodes a base64url uid. Returns undefined if it is invalid. */
export function readUid(part: string): string | undefined {
  let binary: string
  try {
    binary = atob(part.replaceAll('-', '+').replaceAll('_', '/'))
  } catch {
    return undefined
  }
  const bytes = Uint8Array.from(binary, character => character.charCodeAt(0))
  const uid = platformBytes.decode(platformBytes.view(bytes))
  return platformBytes.isUtf8(bytes) && isUid(uid) ? uid : undefined
}
