import type { Clock, ErrorCode } from '@ringset/base'
import { familyOf, type TableView } from '@ringset/routing-table'
import {
  anyKey,
  isGuestOrigin,
  issuedGuestOrigin,
  type KeyStamp,
  keyStampOf,
  noAccountId
} from '@ringset/routing-table/access'
import { apiOrigin, createToken, type VerifiedToken, verifyToken } from './token.ts'

/** What a node needs to issue and verify the tokens of its cluster. */
export interface TokenCluster {
  /** The accepted secrets. New tokens are signed with the first. */
  readonly tokenKeys: { readonly value: readonly Buffer[] }
  /**
   * True if no back end signs with these secrets. In that case, even a token without an origin must
   * have been issued by a cluster.
   */
  readonly isOnlyIssuer?: boolean
  /**
   * If true, the caller of `readToken` must check `expiresAtMs` itself. That value is 0 for a token
   * from an abandoned history.
   */
  readonly ignoresExpiry?: boolean
  readonly clock: Pick<Clock, 'wallMs'>
  table(): TableView
}

/** The content of a new token: see `createToken`. */
interface NewToken {
  readonly uid: string
  readonly expiresAtMs: number
  readonly issuedAtMs?: number
  readonly origin?: string | undefined
  readonly accountId?: string | undefined
  readonly keyStamp?: KeyStamp | undefined
}

/**
 * Signs a token for this cluster. A restored cluster shares its secret with the original, but has
 * older passwords, bans and links. Its tokens therefore include its cluster id, so that the
 * original refuses them (ADR 411). Throws BAD_UID.
 */
export function signToken(cluster: TokenCluster, token: NewToken): string {
  const { uid, expiresAtMs, issuedAtMs, origin, accountId, keyStamp } = token
  const { table } = cluster.table()
  const clusterId = table?.origin === undefined ? undefined : table.clusterId
  return createToken(
    cluster.tokenKeys.value[0]!,
    uid,
    expiresAtMs,
    issuedAtMs,
    origin,
    clusterId,
    accountId,
    keyStamp
  )
}

/**
 * Returns the token's content if this cluster accepts it, or BAD_TOKEN, TOKEN_EXPIRED or NO_TABLE.
 * An ancestor cluster that is still running does not know about later passwords, links or keys. So
 * a sign-in there is accepted only if it precedes the backup. `credentialRefusal` decides whether
 * the token is still valid.
 */
export function readToken(cluster: TokenCluster, token: string): VerifiedToken | ErrorCode {
  const { table } = cluster.table()
  const family = table === undefined ? [] : familyOf(table)
  const verified = verifyToken(
    cluster.tokenKeys.value,
    token,
    cluster.clock.wallMs(),
    family,
    cluster.ignoresExpiry
  )
  if (typeof verified === 'string') return verified
  const claim = withDefaults(verified)
  if (table?.replacedAtMs === undefined) return claim
  const { origin, clusterId, issuedAtMs } = claim
  const isOfBackEnd = (origin ?? clusterId) === undefined && !cluster.isOnlyIssuer
  // The oldest ancestor was never restored, so its tokens carry no cluster id.
  const replacedAtMs = table.replacedAtMs[clusterId === undefined ? 0 : family.indexOf(clusterId)]
  if (isOfBackEnd || issuedAtMs <= (replacedAtMs ?? Infinity)) return claim
  return cluster.ignoresExpiry ? { ...claim, expiresAtMs: 0 } : 'TOKEN_EXPIRED'
}

/** Adds the claims that tokens from earlier cluster versions lack. */
function withDefaults(token: VerifiedToken): VerifiedToken {
  const { origin, issuedAtMs } = token
  // A token for a built-in account is always bound to that account, even if it has no id.
  const isOfAccount = origin === 'accounts' || isGuestOrigin(origin)
  const isOfApi = origin === apiOrigin || origin === issuedGuestOrigin
  return {
    ...(isOfAccount && { accountId: noAccountId }),
    ...(isOfApi && { keyStamp: keyStampOf(anyKey, issuedAtMs) }),
    ...token
  }
}
