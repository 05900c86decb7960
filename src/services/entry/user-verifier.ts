import { RingsetError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import type { ClusterConfig } from '../../config/schema/schema.ts'
import { jwtVerifier } from './jwt-verifier.ts'
import { webhookVerifier } from './webhook-verifier.ts'

export interface Credentials {
  readonly user?: string | undefined
  readonly password?: string | undefined
  /** A JWT, or anything that the service of the operator accepts. */
  readonly credential?: string | undefined
}

export interface VerifiedUser {
  readonly uid: string
  /** Wall clock: the user must sign in again then. Undefined: the credentials do not expire. */
  readonly untilMs?: number | undefined
}

/**
 * Rejects with SIGN_IN_REFUSED, TOKEN_EXPIRED (of a credential), UNSUPPORTED, or UNREACHABLE and
 * OVERLOADED when the credentials could not be verified.
 */
export type VerifyUser = (credentials: Credentials) => Promise<VerifiedUser>

/** Verifies users as configured. Throws CONFIG_INVALID when a key cannot be read. */
export function userVerifier(settings: ClusterConfig['entry'], clock: Clock): VerifyUser {
  switch (settings.signIn) {
    case 'jwt':
      return jwtVerifier(settings.jwt, clock)
    case 'webhook':
      return webhookVerifier(settings.webhook)
    case 'demo':
      return async ({ user = '' }) => ({ uid: user })
    case 'none':
      return async () => {
        const text = 'sign-in is disabled: `entry.signIn` is `none`'
        throw new RingsetError('UNSUPPORTED', text)
      }
  }
}
