import { RingsetError } from '../../../base/errors.ts'
import { claimedUid } from '../../../protocol/token-claim.ts'

/**
 * The token, or INVALID_ARGUMENT when it belongs to another user: the gateway would deliver the
 * messages of that user. Tokens in an unknown format are accepted.
 */
export function ownToken(token: string, uid: string): string | RingsetError {
  const claimed = claimedUid(token)
  if (claimed === undefined || claimed === uid) return token
  const message = `the token is for user ${claimed}, but the client is for ${uid}`
  return new RingsetError('INVALID_ARGUMENT', message, { argument: 'token' })
}
