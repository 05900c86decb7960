import * as z from 'zod'
import { collection } from './declaration.ts'

const policy = z.object({ maxAgeMs: z.number(), maxCount: z.number() })

/** The steps of a tenant's erasure, in order. */
export const tenantErasureSteps = [
  'access',
  'groups',
  'rooms',
  'accounts',
  'users',
  'links',
  'reopen',
  'finished'
] as const

const storedTenant = z.object({
  prefix: z.string(),
  /** 0 for a tenant that was added with slots of its own. */
  createdAtMs: z.number(),
  /** Grows with each change of what the sets must know. 0 if they need to know nothing. */
  version: z.number(),
  /** 0 = no quota. */
  quotaBytes: z.number(),
  /** The policy that was asked for. */
  retention: policy,
  /** Set during the grace period of a stricter `retention`: the policy until it ends. */
  grace: policy.extend({ untilMs: z.number() }).optional(),
  erasure: z
    .object({
      step: z.enum(tenantErasureSteps),
      /** Where the step continues; empty at its beginning. */
      position: z.string(),
      users: z.number(),
      groups: z.number()
    })
    .optional()
})
export type StoredTenant = z.output<typeof storedTenant>

const tenantRules = policy.extend({
  version: z.number(),
  quotaBytes: z.number(),
  isErased: z.boolean()
})
/** What each set knows about a tenant. */
export type TenantRules = z.output<typeof tenantRules>

/** The owner of a tenant's records. It does not belong to the tenant, and outlives its erasure. */
export const tenantOwner = (id: string): string => `#tenant/${id}`

const rules = { grantsAccess: false, erasure: 'kept', export: 'operational' } as const

/** The collections for tenants: see docs/internals/tenants.md. */
export const tenantRecords = {
  /** A tenant, keyed by its id. Its owner is `tenantOwner`. */
  tenant: collection({
    ...rules,
    name: 'local-tenant',
    schema: storedTenant,
    holds: 'numbers',
    grantsAccess: true
  }),
  /** The task that copies a tenant's rules to the sets, and erases it. Keyed like `tenant`. */
  change: collection({
    ...rules,
    name: 'tenant-change',
    schema: z.object({}),
    holds: 'internal',
    hasTasks: true
  }),
  /** Writing this record stores the rules in the owner's set. Keyed by the tenant's prefix. */
  notice: collection({ ...rules, name: 'tenant-notice', schema: tenantRules, holds: 'internal' }),
  /** Marks a set that has received the rules of all tenants. */
  informedSet: collection({
    ...rules,
    name: 'tenant-informed-set',
    schema: z.object({}),
    holds: 'internal'
  })
}
