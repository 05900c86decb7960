import type { RoutingTable } from '@ringset/routing-table'
import { type KeyStamp, rolesScope, scopesOfKey } from '@ringset/routing-table/access'

/**
 * The creator of an invitation, a reset link or a team link, who therefore knows its code. The link
 * works only while they could create it again. Neither field is set if the link was created with an
 * operator's certificate.
 */
export interface LinkCreator {
  /** Set if an administrator created the link. */
  readonly creatorUid?: string | undefined
  /** Set if an API key created the link. */
  readonly keyHash?: string | undefined
  /** Set with `keyHash`, from cluster version 4.1 on. The account inherits it. */
  readonly keyStamp?: KeyStamp | undefined
}

/**
 * Whether the key that has created a link is revoked, has expired, or has lost a required scope.
 * @param grantsRole whether the link grants a role in the console.
 */
export function hasLostKey(
  { keyHash }: LinkCreator,
  table: RoutingTable | undefined,
  wallMs: number,
  grantsRole: boolean
): boolean {
  if (keyHash === undefined) return false
  const scopes = scopesOfKey(table, keyHash, wallMs)
  return !scopes.includes('accounts:write') || (grantsRole && !scopes.includes(rolesScope))
}
