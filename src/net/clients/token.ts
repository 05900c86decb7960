import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import type { ErrorCode } from '@ringset/base'
import { checkUid, readUid, tokenLayout } from '@ringset/protocol'
import type { KeyStamp } from '@ringset/routing-table/access'
import { apiOrigin } from '@ringset/routing-table/access'

/** `rs2.<uid>.<issued>.<expiry>.<origin>.<mac>`. */
const originLayout = 'rs2'
/** `rs3.<uid>.<issued>.<expiry>.<origin>.<cluster id>.<mac>`. The origin may be empty. */
const clusterLayout = 'rs3'
/** Like `rs3`, with the account id before the MAC. The cluster id may be empty. */
const accountLayout = 'rs4'
/** Like `rs4`, with the key stamp before the MAC. The account id may be empty. */
const stampLayout = 'rs5'
/** The token layouts, keyed by the number of parts before the MAC. */
const layouts: Readonly<Record<number, string>> = {
  4: tokenLayout,
  5: originLayout,
  6: clusterLayout,
  7: accountLayout,
  8: stampLayout
}
/** How far ahead an issuer's clock may be. */
const clockLeadMs = 30_000

/** The origin of tokens issued by the control interface. */
export const operatorOrigin = 'operator'

export { apiOrigin }

export interface VerifiedToken {
  readonly uid: string
  readonly issuedAtMs: number
  readonly expiresAtMs: number
  readonly origin?: string
  /** The restored cluster that issued the token. */
  readonly clusterId?: string
  /** The account for which the token was issued. */
  readonly accountId?: string
  /** Set if the token derives from an API key. */
  readonly keyStamp?: KeyStamp
}

/**
 * Creates a connect token for `uid`, valid until `expiresAtMs` (wall clock). Throws BAD_UID.
 *
 * @param issuedAtMs when the user was authenticated. A later sign-out revokes the token.
 * @param origin the sign-in method, `operatorOrigin` or `apiOrigin`. It must not contain dots. A
 *   back end that signs its own tokens omits it.
 * @param clusterId limits the token to this cluster, and to those that are restored from it.
 * @param accountId limits the token to this account of the uid.
 * @param keyStamp names the API key from which the token derives. It needs cluster version 4.1.
 */
export function createToken(
  secret: Buffer | string,
  uid: string,
  expiresAtMs: number,
  issuedAtMs = Date.now(),
  origin?: string,
  clusterId?: string,
  accountId?: string,
  keyStamp?: KeyStamp
): string {
  checkUid(uid)
  const uidPart = Buffer.from(uid, 'utf8').toString('base64url')
  const parts = [uidPart, Math.floor(issuedAtMs), Math.floor(expiresAtMs)]
  if (keyStamp) parts.push(origin ?? '', clusterId ?? '', accountId ?? '', keyStamp)
  else if (accountId) parts.push(origin ?? '', clusterId ?? '', accountId)
  else if (clusterId) parts.push(origin ?? '', clusterId)
  else if (origin) parts.push(origin)
  const claim = [layouts[parts.length + 1], ...parts].join('.')
  return `${claim}.${mac(secret, claim)}`
}

/**
 * Returns the token's content, or BAD_TOKEN or TOKEN_EXPIRED. It is safe for malicious input and
 * compares in constant time. It does not check revocation, which only the user's set knows about.
 *
 * @param secrets the accepted secrets.
 * @param family the ids of this cluster and its ancestors, or an empty list if they are not known
 *   yet. In that case, a token with a cluster id yields NO_TABLE.
 * @param ignoresExpiry if true, skips the expiry check. The caller must check `expiresAtMs`.
 */
export function verifyToken(
  secrets: readonly (Buffer | string)[],
  token: string,
  nowMs: number,
  family: readonly string[] = [],
  ignoresExpiry = false
): VerifiedToken | ErrorCode {
  if (token.length > 1_024) return 'BAD_TOKEN'
  const parts = token.split('.')
  const macPart = parts.pop()!
  const [layout, uidPart = '', issuedPart = '', expiryPart = '', ...optionalParts] = parts
  const [origin, clusterId, accountId, keyStamp] = optionalParts
  if (layout === undefined || layout !== layouts[parts.length]) return 'BAD_TOKEN'
  if (!/^\d{1,15}$/.test(issuedPart) || !/^\d{1,16}$/.test(expiryPart)) return 'BAD_TOKEN'
  // Compare as strings: several encodings decode to the same bytes, but only one is valid.
  const given = Buffer.from(macPart)
  const isSignedWith = (secret: Buffer | string): boolean => {
    const wanted = Buffer.from(mac(secret, parts.join('.')))
    return given.length === wanted.length && timingSafeEqual(given, wanted)
  }
  if (!secrets.some(isSignedWith)) return 'BAD_TOKEN'
  const uid = readUid(uidPart)
  if (uid === undefined) return 'BAD_TOKEN'
  const issuedAtMs = Number(issuedPart)
  const expiresAtMs = Number(expiryPart)
  if (nowMs >= expiresAtMs && !ignoresExpiry) return 'TOKEN_EXPIRED'
  // A sign-out revokes tokens by issue time, so a token dated in the future would escape it.
  if (issuedAtMs > nowMs + clockLeadMs) return 'BAD_TOKEN'
  // Report another cluster's token as expired, so that the client renews it or signs in again.
  if (clusterId && !family.includes(clusterId))
    return family.length > 0 ? 'TOKEN_EXPIRED' : 'NO_TABLE'
  return {
    uid,
    issuedAtMs,
    expiresAtMs,
    ...(origin && { origin }),
    ...(clusterId && { clusterId }),
    ...(accountId && { accountId }),
    ...(keyStamp && { keyStamp })
  }
}

function mac(secret: Buffer | string, claim: string): string {
  return createHmac('sha256', secret).update(`ringset token ${claim}`).digest('base64url')
}

/** The secret that unlocks the console in demo mode. */
export function consoleSecret(clusterSecret: Buffer): string {
  return createHmac('sha256', clusterSecret).update('ringset console').digest('hex').slice(0, 32)
}

/** Creates a server API key. Its prefix lets secret scanners recognize it. */
export function createApiKey(): string {
  return `rsk_${randomBytes(32).toString('base64url')}`
}

/** Hashes an API key. A key has 256 random bits, so a fast hash is sufficient. */
export function hashOfApiKey(key: string): string {
  return createHash('sha256').update(key).digest('hex')
}
