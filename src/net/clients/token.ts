import { createHmac, timingSafeEqual } from 'node:crypto'
import type { ErrorCode } from '../../base/error-codes/error-codes.ts'
import { checkUid } from '../../protocol/session.ts'
import { readUid, tokenLayout } from '../../protocol/token-claim.ts'

/** A connect token for `uid`, valid until `expiresAtMs` (wall clock). Throws BAD_UID. */
export function createToken(secret: Buffer | string, uid: string, expiresAtMs: number): string {
  checkUid(uid)
  const claim = `${tokenLayout}.${Buffer.from(uid, 'utf8').toString('base64url')}.${Math.floor(expiresAtMs)}`
  return `${claim}.${mac(secret, claim)}`
}

/**
 * The uid and expiry of a token, or BAD_TOKEN / TOKEN_EXPIRED. Accepts malicious input and compares
 * in constant time.
 */
export function verifyToken(
  secret: Buffer | string,
  token: string,
  nowMs: number
): { readonly uid: string; readonly expiresAtMs: number } | ErrorCode {
  if (token.length > 1_024) return 'BAD_TOKEN'
  const parts = token.split('.')
  const [word, uidPart, expiryPart, macPart] = parts
  if (parts.length !== 4 || word !== tokenLayout || !/^\d{1,16}$/.test(expiryPart!))
    return 'BAD_TOKEN'
  // As text: several texts decode to the same bytes, and only one of them is valid.
  const given = Buffer.from(macPart!)
  const wanted = Buffer.from(mac(secret, `${tokenLayout}.${uidPart}.${expiryPart}`))
  if (given.length !== wanted.length || !timingSafeEqual(given, wanted)) return 'BAD_TOKEN'
  const uid = readUid(uidPart!)
  if (uid === undefined) return 'BAD_TOKEN'
  const expiresAtMs = Number(expiryPart)
  return nowMs >= expiresAtMs ? 'TOKEN_EXPIRED' : { uid, expiresAtMs }
}

function mac(secret: Buffer | string, claim: string): string {
  return createHmac('sha256', secret).update(`ringset token ${claim}`).digest('base64url')
}
