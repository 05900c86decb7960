/*
 * Which tenant a name belongs to. A *tenant* is all uids, groups and rooms with some prefix.
 *
 * Every process must answer this without a request, and the table must not grow with the number of
 * tenants. So a cluster declares a *separator*, and the tenant is part of the name: with `/`,
 * `acme/ann` belongs to `acme`, whether or not such a tenant was created. The table lists only the
 * few tenants that have slots of their own. Their prefixes can be arbitrary, and take precedence.
 *
 * Invariant: two tenants never have the same id, and no tenant's prefix begins with another's.
 */

import { RingsetError } from '@ringset/base'
import { rangeOf } from './slot-of.ts'
import type { RoutingTable, Tenant } from './table.ts'
import { tableLimits } from './table-rules.ts'

/** The part of the routing table that assigns names to tenants. */
export type Tenants = Pick<RoutingTable, 'tenants' | 'tenantSeparator'>

/** A tenant, with or without slots of its own. */
export type TenantName = Pick<Tenant, 'id' | 'prefix'>

/** The separators that a cluster can declare. Names of built-in accounts allow `.` and `=`. */
export const tenantSeparators = ['/', '|', '.', '='] as const

/** Names that begin with `ringset-` are the cluster's own. */
const separatedId = /^(?!none$|ringset-)[a-z0-9][a-z0-9_-]{0,30}$/

/** The rule for the ids that can precede a separator, as the error messages state it. */
export const separatedIdRule =
  'a tenant id must be 1 to 31 characters from a-z 0-9 _ -, and cannot be "none" or begin with "ringset-"'

/** The beginning of a name up to its first separator; empty unless that is a valid tenant id. */
export function separatedPrefixOf(name: string, separator: string | undefined): string {
  const at = separator ? name.indexOf(separator) : -1
  return at > 0 && separatedId.test(name.slice(0, at)) ? name.slice(0, at + 1) : ''
}

/** The tenant of a uid, a group, a room or a prefix. */
export function tenantOf(name: string, table: Tenants | undefined): TenantName | undefined {
  if (table === undefined) return undefined
  const listed = rangeOf(name, table.tenants)
  if (listed !== undefined) return listed
  const prefix = separatedPrefixOf(name, table.tenantSeparator)
  if (prefix === '') return undefined
  const id = prefix.slice(0, -1)
  return table.tenants.some(other => other.id === id) ? undefined : { id, prefix }
}

/** The tenant that this id stands for. Only a record tells whether one without slots exists. */
export function findTenant(table: Tenants | undefined, id: string): TenantName | undefined {
  const listed = table?.tenants.find(tenant => tenant.id === id)
  if (listed !== undefined || table?.tenantSeparator === undefined) return listed
  const named = tenantOf(id + table.tenantSeparator, table)
  return named?.id === id ? named : undefined
}

/** Whether a tenant's prefix is its id and the separator. It then remains without slots. */
export const isSeparatedTenant = (table: Tenants, { id, prefix }: TenantName): boolean =>
  table.tenantSeparator !== undefined && prefix === id + table.tenantSeparator

/** Whether any name can belong to a tenant. */
export const hasTenants = ({ tenants, tenantSeparator }: Tenants): boolean =>
  tenants.length > 0 || tenantSeparator !== undefined

/** The rules for names and prefixes, as the error messages state them. */
export const tenantRules = `a tenant or set name must be 1 to ${tableLimits.idBytes} characters from A-Z a-z 0-9 . _ -, and a prefix must be 1 to ${tableLimits.tenantPrefixBytes} bytes`

/** Stands for the users without a tenant, as in `@ann@none`. A new tenant cannot have this name. */
export const noTenant = 'none'

/** Returns the tenant with this id, which must have slots of its own. Throws TENANT_UNKNOWN. */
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
export function sameTenant(table: Tenants, a: string, b: string): boolean {
  return tenantOf(a, table)?.prefix === tenantOf(b, table)?.prefix
}

/**
 * Whether a user is one of `cluster.sharedBots`, which isolation exempts. A bot with a tenant never
 * is, because that tenant's key controls it. Do not pass a group's name: any user could choose it.
 */
export function isSharedBot(table: Tenants, sharedBots: readonly string[], uid: string): boolean {
  return sharedBots.includes(uid) && tenantOf(uid, table) === undefined
}

export function tenantUnknown(table: Tenants, id: string): RingsetError {
  const which = table.tenantSeparator === undefined ? '' : ' with slots'
  const text = `there is no tenant ${id}${which}; ${knownText(table)}`
  return new RingsetError('TENANT_UNKNOWN', text, { tenant: id })
}

function knownText({ tenants, tenantSeparator }: Tenants): string {
  if (tenantSeparator !== undefined) return '`ringset tenant move` gives a tenant slots of its own'
  const known = tenants.map(({ id, prefix }) => `${id} ("${prefix}")`).join(', ')
  return known === '' ? 'the cluster has no tenants' : `the tenants are ${known}`
}
