import type { AnyUserChange, UserChange } from '@ringset/protocol/packets/layouts.ts'
import { featureLevels, hasLevel } from '@ringset/routing-table/feature-level.ts'
import type { ServiceContext } from '../context/context.ts'

/** Whether routers record who imposed a ban. They do so only once the upgrade is finalized. */
export const hasTenantBans = ({ table }: ServiceContext): boolean =>
  hasLevel(table().table, featureLevels.tenantControl)

/** Restricts a change to the authority of the user's tenant. */
export function byTenant(context: ServiceContext, change: UserChange): AnyUserChange {
  const isOfBan = change === 'ban' || change === 'unban'
  return isOfBan && hasTenantBans(context) ? `tenant-${change}` : change
}
