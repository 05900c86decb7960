import type { UserRole } from '@ringset/protocol/records'
import type { KeyStamp } from '@ringset/routing-table/access'
import type { QueuePath } from './guesses/prefix-queue.ts'
import type { UserClaims } from './sign-in-hooks.ts'

export interface Credentials {
  readonly user?: string | undefined
  readonly password?: string | undefined
  /** A JWT, or anything that the operator's service accepts. */
  readonly credential?: string | undefined
  readonly deviceName?: string | undefined
  readonly deviceKey?: string | undefined
}

export interface VerifiedUser {
  readonly uid: string
  /** The role, which applies for the lifetime of this sign-in. */
  readonly role?: UserRole | undefined
  readonly claims?: UserClaims | undefined
  /**
   * When a third party issued the credentials (wall clock). If undefined, they are treated as new.
   */
  readonly issuedAtMs?: number | undefined
  /** When the user must sign in again (wall clock). If undefined, the credentials do not expire. */
  readonly untilMs?: number | undefined
  /** Stored with the sign-in, for the `Recheck` of its method. */
  readonly proof?: string | undefined
  /** Identifies the session at an identity provider. */
  readonly session?: string | undefined
  /** The provider resumed an earlier session of the browser, so the user has proved nothing now. */
  readonly isResumed?: boolean | undefined
  /** Set if the credentials derive from an API key. The sign-in inherits it. */
  readonly keyStamp?: KeyStamp | undefined
  /** Rechecks credentials that can change. Called once the sign-in is in the device list. */
  readonly isStillValid?: (signInId: number) => Promise<boolean>
}

/**
 * Rejects with SIGN_IN_REFUSED, TOKEN_EXPIRED (of a credential), BAD_UID, UNSUPPORTED, or
 * UNREACHABLE and OVERLOADED when the credentials could not be verified.
 * @param path the request's path in the queue, used if it has to wait.
 */
export type VerifyUser = (credentials: Credentials, path: QueuePath) => Promise<VerifiedUser>

/** The standard claims of OpenID Connect (Core 1.0, section 5.1) that describe a user. */
export function userClaims(claims: Readonly<Record<string, unknown>>): UserClaims {
  const text = (value: unknown, limit: number): string | undefined =>
    typeof value === 'string' && value !== '' && value.length <= limit ? value : undefined
  const parts = [claims.given_name, claims.family_name].flatMap(part => text(part, 127) ?? [])
  // These scripts put the family name first, without a space.
  const isEastAsian = /^[\p{sc=Han}\p{sc=Hangul}\p{sc=Hiragana}]+$/u.test(parts.join(''))
  const joined = isEastAsian ? parts.toReversed().join('') : parts.join(' ')
  return {
    name: text(claims.name, 256) ?? text(joined, 256),
    userName: text(claims.preferred_username, 256),
    pictureUrl: text(claims.picture, 1_024)
  }
}

/** The open demo group. Visitors cannot sign in as its owner. */
export const demoGroup = { name: 'general', owner: 'ringset' } as const
