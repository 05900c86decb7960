import { RingsetError } from '@ringset/base'
import { tenantOf } from './slot-of.ts'
import type { RoutingTable, Tenant } from './table.ts'
import { tableLimits } from './table-rules.ts'

type Tenants = Pick<RoutingTable, 'tenants'>

/** The rules for names and prefixes, as the error messages state them. */
export const tenantRules = `a tenant or set name must be 1 to ${tableLimits.idBytes} characters from A-Z a-z 0-9 . _ -, and a prefix must be 1 to ${tableLimits.tenantPrefixBytes} bytes`

/** Stands for the users without a tenant, as in `@ann@none`. A new tenant cannot have this name. */
export const noTenant = 'none'

/** Returns the tenant with this id. Throws TENANT_UNKNOWN. */
export function tenantNamed(table: Tenants, id: string): Tenant {
  const tenant = table.tenants.find(tenant => tenant.id === id)
  if (tenant === undefined) throw tenantUnknown(table, id)
  return tenant
}

/** The tenant that has exactly this prefix. Throws TENANT_UNKNOWN. */
export function tenantOfPrefix(table: Tenants, prefix: string): Tenant {
  const tenant = table.tenants.find(tenant => tenant.prefix === prefix)
  if (tenant !== undefined) return tenant
  const text = `no tenant has the prefix "${prefix}"; users without a tenant have no slots of their own`
  throw new RingsetError('TENANT_UNKNOWN', `${text}; ${knownText(table)}`, { prefix })
}

/** Whether two uids, groups or rooms belong to one tenant, or both to none. */
export function sameTenant({ tenants }: Tenants, a: string, b: string): boolean {
  return tenantOf(a, tenants) === tenantOf(b, tenants)
}

export function tenantUnknown(table: Tenants, id: string): RingsetError {
  const text = `there is no tenant ${id}; ${knownText(table)}`
  return new RingsetError('TENANT_UNKNOWN', text, { tenant: id })
}

function knownText({ tenants }: Tenants): string {
  const known = tenants.map(({ id, prefix }) => `${id} ("${prefix}")`).join(', ')
  return known === '' ? 'the cluster has no tenants' : `the tenants are ${known}`
}
