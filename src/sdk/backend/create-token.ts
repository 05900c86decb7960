import { createToken as signToken } from '@ringset/net'
import * as rules from '@ringset/protocol/arguments'
import { secret as secretRule } from './backend-arguments.ts'

/** The earliest plausible timestamp (in 2001). It catches callers who pass seconds by mistake. */
const earliestMs = 1e12

/**
 * Creates a connect token for `uid`, valid until `expiresAtMs` (milliseconds since 1970). `secret`
 * is the cluster secret: 32 bytes, or their hex digits. Throws BAD_UID and INVALID_ARGUMENT.
 */
export function createToken(secret: Uint8Array | string, uid: string, expiresAtMs: number): string {
  const key = secretRule(secret, 'createToken.secret')
  const atMs = rules.integer(earliestMs)(expiresAtMs, 'createToken.expiresAtMs')
  return signToken(key, uid, atMs)
}
