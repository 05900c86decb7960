import { RingsetError } from '@ringset/base'
import type { TenantName } from '@ringset/routing-table'
import { scanNames } from '../foundation/tenants/name-scan.ts'
import { TenantStore } from '../foundation/tenants/tenant-store.ts'
import type { Call } from './method.ts'
import { pageCursorOf, pageTokenOf } from './page-token.ts'

/**
 * The tenant that a request names, or else that of the caller's key. Rejects with OUTSIDE_TENANT
 * and TENANT_UNKNOWN.
 */
export async function tenantFor(
  call: Call,
  id: string | undefined
): Promise<TenantName | undefined> {
  const { key, tenant } = call.caller
  if (!key?.tenant) return id === undefined ? undefined : await new TenantStore(call).known(id)
  if (tenant !== undefined && (id ?? tenant.id) === tenant.id) return tenant
  throw new RingsetError('OUTSIDE_TENANT', 'the key may name only its own tenant')
}

/**
 * A page of the users or groups that the caller owns. `isPartial` means that the slots of an
 * unavailable set were skipped.
 */
export async function namePage(
  call: Call,
  of: 'users' | 'groups',
  request: { readonly pageToken?: string | undefined; readonly tenant?: string | undefined }
): Promise<{ names: string[]; nextPageToken: string | undefined; isPartial: boolean }> {
  const tenant = await tenantFor(call, request.tenant)
  const cursor = pageCursorOf(call, request.pageToken, `${of} ${tenant?.id ?? ''}`)
  const page = await scanNames(call, { of, tenant, allowsPartial: true }, cursor)
  return {
    names: page.names.filter(name => call.caller.owns(name)),
    isPartial: page.isPartial,
    nextPageToken: page.next && pageTokenOf(call, page.next, `${of} ${tenant?.id ?? ''}`)
  }
}
