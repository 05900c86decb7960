import type { AnyUserChange, UserChange } from '@ringset/protocol/packets'

/** Restricts a change to the authority of the user's tenant. */
export function byTenant(change: UserChange): AnyUserChange {
  const isOfBan = change === 'ban' || change === 'unban'
  return isOfBan ? `tenant-${change}` : change
}
