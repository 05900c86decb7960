/*
 * Decides whether a user's credential is still accepted.
 *
 * A signature proves that the cluster or a back end once issued a token. Whether it is still valid
 * depends on what has happened since, and the decision must be the same at every port. So gateways,
 * routers, entry points and the server API all call `credentialRefusal`, each with what it knows.
 *
 * The facts come from two places. The user's set stores bans, sign-outs and the account id
 * (`UserAccess`). The routing table has the rules for many users at once (access-rules.ts): a
 * *closure* keeps users out after a restore, a *cutoff* revokes all sign-ins before some time, and
 * a *suspension* keeps a tenant out until the operator resumes it. The table also lists the leaked
 * API keys (leaked-keys.ts).
 *
 * Invariants:
 * - A credential that ringset has issued for an account is valid only for that account, never for
 *   another one with the same name.
 * - A revocation is reported before an expiry. A device deletes its data after a revocation, but
 *   keeps it after an expiry, because it may have the only copy of lost messages.
 * - A suspension is reported only for a credential that will work again once the suspension ends.
 */

import { RingsetError } from '@ringset/base'
import type { ApiKey } from '../api-keys.ts'
import type { RoutingTable } from '../table.ts'
import { findTenant } from '../tenants.ts'
import { type AccessRules, cutoffsOf, isClosed, isClosedTo, isSuspended } from './access-rules.ts'
import { creationOfStamp, findCreation, isKeyStopped } from './creations.ts'
import { isLeaked, type KeyStamp, keyIdOf } from './leaked-keys.ts'

/** The claims in a token, a renewal secret or a stored sign-in. */
export interface UserCredential {
  readonly uid: string
  /** The wall-clock time when the user was authenticated. It also identifies the sign-in. */
  readonly issuedAtMs: number
  /** Absent if the credential identifies only a uid, like the tokens that back ends sign. */
  readonly accountId?: string | undefined
  /** How the token was obtained, such as `guestOrigin`: see `createToken`. */
  readonly origin?: string | undefined
  /** Set if the credential derives from an API key. */
  readonly keyStamp?: KeyStamp | undefined
}

/** What a user's set knows about that user's credentials. */
export interface UserAccess {
  /** When the user was banned; 0 if the user is not banned. */
  readonly bannedSinceMs: number
  /** True if the user's tenant imposed the ban, and so may lift it. */
  readonly isTenantBan?: boolean | undefined
  /** The state of a guest's access. Undefined for a user who is not a guest. */
  readonly guest?: 'active' | 'expired' | undefined
  /** Credentials issued before this time are revoked. */
  readonly notBeforeMs: number
  /** The `issuedAtMs` of each sign-in that was revoked individually. */
  readonly endedSignIns?: readonly number[] | undefined
  /** The id of the user's account, or `noAccountId`. Missing if it was not read. */
  readonly accountId?: string | undefined
  /** The sign-in of each connection; 0 if it is unknown. */
  readonly routeSignIns?: readonly number[] | undefined
}

/**
 * The account id of a name without an account, and of accounts from before cluster version 3.0.
 * Newer accounts never use this id, so old sign-ins survive the upgrade, but are not valid for a
 * new account with the same name.
 */
export const noAccountId = ''

/** The origin of tokens issued when a guest signs in. */
export const guestOrigin = 'guest'

/** The origin of the tokens that the server API issues. */
export const apiOrigin = 'api'

/** The origin of the tokens that the server API issues for a guest. */
export const issuedGuestOrigin = 'guest-issued'

/** Whether the user was a guest when the token was issued. */
export const isGuestOrigin = (origin: string | undefined): boolean =>
  origin === guestOrigin || origin === issuedGuestOrigin

/**
 * Why a credential is refused. SET_UNAVAILABLE means that access is closed after a restore or a
 * recovery. That code is used because clients of all versions retry after it and keep their data.
 */
export type CredentialRefusal =
  'SET_UNAVAILABLE' | 'BANNED' | 'TOKEN_REVOKED' | 'TOKEN_EXPIRED' | 'TENANT_SUSPENDED'

/**
 * Returns why a credential with a valid signature is refused, or undefined if it is accepted.
 * @param rules the routing table. Code that applies a Raft entry must pass undefined: replicas may
 * have different tables, but must reach the same result.
 * @param access the user's bans and sign-outs. Without it, only the table's rules are checked.
 */
export function credentialRefusal(
  credential: UserCredential,
  rules: AccessRules | undefined,
  access?: UserAccess
): CredentialRefusal | undefined {
  const { uid, issuedAtMs } = credential
  if (isClosedTo(rules, uid)) return 'SET_UNAVAILABLE'
  if (access !== undefined) {
    if (access.bannedSinceMs > 0 || access.guest === 'expired') return 'BANNED'
    if (isSignedOut(access, issuedAtMs)) return 'TOKEN_REVOKED'
  }
  const cutoffs = cutoffsOf(rules, uid, issuedAtMs)
  const isRevokedByCutoff = cutoffs.some(({ isVoid }) => !isVoid)
  if (isRevokedByCutoff) return 'TOKEN_REVOKED'
  if (cutoffs.length > 0) return 'TOKEN_EXPIRED'
  // Most holders of such a token are real users, who keep their data and ask for a new token.
  if (isTokenDisabled(credential, rules)) return 'TOKEN_EXPIRED'
  if (access !== undefined && isOfOtherAccount(credential, access)) return 'TOKEN_EXPIRED'
  return isSuspended(rules, uid) ? 'TENANT_SUSPENDED' : undefined
}

/**
 * Whether a token derives from a leaked key, or was issued by a suspended one. A person whom a
 * suspended key has only invited keeps the account.
 */
export function isTokenDisabled(
  { origin, keyStamp }: Pick<UserCredential, 'origin' | 'keyStamp'>,
  rules: AccessRules | undefined
): boolean {
  if (isLeaked(rules, keyStamp)) return true
  const isIssued = origin === apiOrigin || origin === issuedGuestOrigin
  return isIssued && isKeyStopped(creationOfStamp(rules, keyStamp))
}

/** Like `credentialRefusal`, for an API key that is in the table. */
export function keyRefusal(
  { hash, expiresAtMs, tenant }: ApiKey,
  table: RoutingTable,
  wallMs: number
): 'API_KEY_EXPIRED' | 'API_KEY_SUSPENDED' | 'TENANT_SUSPENDED' | undefined {
  if (expiresAtMs !== 0 && wallMs >= expiresAtMs) return 'API_KEY_EXPIRED'
  if (isKeyStopped(findCreation(table, 'key', keyIdOf(hash)))) return 'API_KEY_SUSPENDED'
  const prefix = findTenant(table, tenant)?.prefix ?? ''
  return isSuspended(table, prefix) ? 'TENANT_SUSPENDED' : undefined
}

/** Whether the user, or the one sign-in with this issue time, was signed out. */
export function isSignedOut(
  access: Pick<UserAccess, 'notBeforeMs' | 'endedSignIns'>,
  issuedAtMs: number
): boolean {
  return issuedAtMs < access.notBeforeMs || access.endedSignIns?.includes(issuedAtMs) === true
}

/** Whether a user has a ban that the user's tenant can neither lift nor bypass. */
export const hasOperatorBan = (
  access: Pick<UserAccess, 'bannedSinceMs' | 'isTenantBan'>
): boolean => access.bannedSinceMs > 0 && !access.isTenantBan

function isOfOtherAccount({ accountId, origin }: UserCredential, access: UserAccess): boolean {
  const areKnown = accountId !== undefined && access.accountId !== undefined
  if (areKnown && accountId !== access.accountId) return true
  // Without an account id, only one mismatch can be detected: a guest's token for a name that is
  // not a guest. After a restore, that name may belong to a full member.
  const hasId = accountId !== undefined && accountId !== noAccountId
  return !hasId && isGuestOrigin(origin) && access.guest === undefined
}

/** The error for a result of `credentialRefusal`. */
export function refusalError(code: CredentialRefusal): RingsetError {
  if (code !== 'SET_UNAVAILABLE') return new RingsetError(code)
  const text = 'access is blocked until the restore or recovery finishes'
  return new RingsetError(code, text)
}

/** Like `credentialRefusal`, but it throws the refusal. */
export function requireCredential(...facts: Parameters<typeof credentialRefusal>): void {
  const code = credentialRefusal(...facts)
  const [, , access] = facts
  if (code === 'BANNED' && access?.guest === 'expired') {
    throw new RingsetError(code, 'guest access has expired')
  }
  if (code !== undefined) throw refusalError(code)
}

/**
 * Throws SET_UNAVAILABLE while a stored secret, such as a key or a link, may be outdated, and
 * TENANT_SUSPENDED while the tenant of its owner is suspended.
 * @param owner the name whose slot stores the secret. Omit it for secrets in the routing table.
 */
export function requireOpen(rules: AccessRules | undefined, owner?: string): void {
  if (owner === undefined ? isClosed(rules) : isClosedTo(rules, owner)) {
    throw refusalError('SET_UNAVAILABLE')
  }
  if (owner !== undefined && isSuspended(rules, owner)) throw refusalError('TENANT_SUSPENDED')
}
