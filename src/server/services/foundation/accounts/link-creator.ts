import type { RoutingTable } from '@ringset/core/protocol/table/table.ts'

/**
 * Who has created an invitation, a reset link or a team link, and so knows its code. The link works
 * only while they could create it again. An operator's certificate has neither field.
 */
export interface LinkCreator {
  /** An administrator. */
  readonly creatorUid?: string | undefined
  /** An API key. */
  readonly keyHash?: string | undefined
}

/** Whether the key that has created a link is revoked, or has lost the scope for that. */
export function hasLostKey({ keyHash }: LinkCreator, table: RoutingTable | undefined): boolean {
  if (keyHash === undefined) return false
  return !table?.apiKeys?.some(key => key.hash === keyHash && key.scopes.includes('accounts:write'))
}
