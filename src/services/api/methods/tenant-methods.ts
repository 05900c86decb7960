import { RingsetError } from '@ringset/base'
import type { ApiRequest } from '@ringset/net/rpc'
import { retentionLimits } from '@ringset/protocol/packets'
import { isSuspended } from '@ringset/routing-table/access'
import {
  type TenantLimits,
  type TenantState,
  TenantStore
} from '../../foundation/tenants/tenant-store.ts'
import { changeSuspension, endAccess } from '../../team/tenant-tasks.ts'
import { emptyExample, type Given } from '../example.ts'
import { type Call, inRange, type Methods, requireScope } from '../method.ts'
import { tenantFor } from '../name-pages.ts'
import { listPage, pageCursorOf, pageTokenOf } from '../page-token.ts'
import { exportPage } from './tenant-export.ts'

function shown(call: Call, tenant: TenantState) {
  const { id, prefix, createdAtMs, quotaBytes, retention, grace, erasure } = tenant
  const open = isSuspended(call.table().table, prefix) ? 'suspended' : 'active'
  return {
    tenant: id,
    prefix,
    state: erasure === undefined ? open : erasure.step === 'finished' ? 'erased' : 'erasing',
    createdAtMs: createdAtMs || undefined,
    quotaBytes,
    retention,
    retentionFromMs: grace?.untilMs,
    storedBytes: undefined,
    erasedUsers: erasure?.users,
    deletedGroups: erasure?.groups
  }
}

/** Throws BAD_REQUEST. */
function limitsOf({ quotaBytes, retention }: ApiRequest<'updateTenant'>): TenantLimits {
  const { maxAgeMs = 0, maxCount = 0 } = retention ?? {}
  if (maxAgeMs > 0)
    inRange('maxAgeMs', maxAgeMs, retentionLimits.minAgeMs, retentionLimits.maxAgeMs)
  return { quotaBytes, retention: retention && { maxAgeMs, maxCount } }
}

/**
 * The rules of the methods about one tenant. Those that a tenant's key may call use `tenantFor`.
 */
const onTenant = {
  callers: [],
  reveals: 'anything',
  names: { tenant: 'text' },
  paging: 'none',
  example: { after: 'createTenant', request: ({ name }: Given) => ({ tenant: name }) }
} as const

function suspending(change: 'suspend' | 'resume', verb: string): Methods['suspendTenant'] {
  return {
    ...onTenant,
    retry: change === 'suspend' ? 'revokes' : 'stored',
    audit: { of: 'all', title: ({ tenant }) => `${verb} tenant ${tenant}` },
    async run({ tenant: id }, call) {
      const tenant = await new TenantStore(call).get(id)
      if (tenant.erasure !== undefined) throw new RingsetError('TENANT_ERASED')
      await changeSuspension(call, tenant, change)
      return shown(call, tenant)
    }
  }
}

export const tenantMethods = {
  createTenant: {
    ...onTenant,
    retry: 'stored',
    example: { request: ({ name }) => ({ tenant: name }) },
    audit: { of: 'all', title: ({ tenant }) => `Add tenant ${tenant}` },
    async run(request, call) {
      const { tenant, adopt = false } = request
      return shown(call, await new TenantStore(call).create(tenant, limitsOf(request), adopt))
    }
  },
  getTenant: {
    ...onTenant,
    retry: 'safe',
    async run({ tenant: id }, call) {
      const store = new TenantStore(call)
      if (call.caller.key?.tenant) await tenantFor(call, id)
      const tenant = await store.get(id)
      const { storedBytes, isPartial } = await store.storedBytes(tenant)
      return { ...shown(call, tenant), storedBytes: isPartial ? undefined : storedBytes }
    }
  },
  listTenants: {
    callers: [],
    reveals: 'anything',
    names: {},
    retry: 'safe',
    paging: { items: 'tenants' },
    example: emptyExample,
    async run({ pageToken }, call) {
      if (call.caller.key?.tenant)
        throw new RingsetError('SCOPE_MISSING', 'ListTenants needs a key without a tenant')
      const page = await listPage(call, 'tenants', pageToken, after =>
        new TenantStore(call).list(after)
      )
      return { ...page, tenants: page.tenants.map(tenant => shown(call, tenant)) }
    }
  },
  updateTenant: {
    ...onTenant,
    retry: 'stored',
    example: {
      after: 'createTenant',
      request: ({ name }) => ({ tenant: name, quotaBytes: 2 ** 30 })
    },
    audit: { of: 'all', title: ({ tenant }) => `Change the limits of tenant ${tenant}` },
    run: async (request, call) =>
      shown(call, await new TenantStore(call).update(request.tenant, limitsOf(request)))
  },
  suspendTenant: suspending('suspend', 'Suspend'),
  resumeTenant: suspending('resume', 'Resume'),
  exportTenant: {
    ...onTenant,
    retry: 'safe',
    paging: { items: 'messages' },
    audit: {
      of: 'all',
      title: ({ tenant, pageToken }) => (pageToken ? undefined : `Export tenant ${tenant}`)
    },
    async run({ tenant: id, pageToken }, call) {
      requireScope(call, 'messages:read', 'exporting a tenant')
      const tenant = (await tenantFor(call, id))!
      // Only the first page is audited, so the token must not work for another tenant.
      const list = `export tenant ${id}`
      const { next, ...page } = await exportPage(call, tenant, pageCursorOf(call, pageToken, list))
      return { ...page, nextPageToken: next && pageTokenOf(call, next, list) }
    }
  },
  eraseTenant: {
    ...onTenant,
    retry: 'revokes',
    audit: { of: 'all', title: ({ tenant }) => `Erase tenant ${tenant}` },
    async run({ tenant: id }, call) {
      const store = new TenantStore(call)
      await store.get(id)
      const tenant = await store.beginErasure(id)
      // The sets that respond refuse the tenant already. If the arbiters are down, the task ends
      // its connections and keys later, and this call fails so that the caller knows.
      if (tenant.erasure!.step === 'access') await endAccess(call, tenant)
      return shown(call, tenant)
    }
  }
} satisfies Partial<Methods>
