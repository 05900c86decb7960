/*
 * The background work for tenants: copying their rules to the sets, and erasing them.
 *
 * An erasure is a list of steps, whose position is saved in the tenant's record after each page. So
 * any node can continue it, and a step that runs twice does no harm. It uses the ordinary deletion
 * of groups and erasure of users, which reach copies, archives, files and the revocation log.
 *
 * Invariant: the tenant is suspended in the routing table from the first step to the last, and
 * every set refuses writes for it before anything is listed. So no name appears behind the scan.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { ignoring, RingsetError } from '@ringset/base'
import { type StoredTenant, tenantErasureSteps, tenantRecords } from '@ringset/protocol/records'
import { isSuspended } from '@ringset/routing-table/access'
import type { ServiceContext } from '../foundation/context/context.ts'
import { taskTimeoutMs } from '../foundation/records/records.ts'
import { type NameQuery, scanNames } from '../foundation/tenants/name-scan.ts'
import { type TenantState, TenantStore } from '../foundation/tenants/tenant-store.ts'
import { Creations } from '../foundation/users/creations.ts'
import { TeamLinks } from './team-links.ts'

type Erasure = NonNullable<StoredTenant['erasure']>
/** What one page of a step has done. The step ends if `next` is undefined. */
type Progress = { next?: string | undefined } & Partial<Pick<Erasure, 'users' | 'groups'>>
type Step = (
  context: ServiceContext,
  tenant: TenantState,
  position: string,
  signal: AbortSignal,
  isCounted: boolean
) => Promise<Progress>

/**
 * Precedes a position whose page has been counted. The count is saved before the page is deleted,
 * because a run that continues after a failover no longer finds the deleted names.
 */
const counted = '\n'

/** The names of one page, and how many of them are deleted concurrently. */
const pageNames = 16
const namesAtOnce = 8
const pollMs = 200
/** A task begins no further page after this long, and continues in a new run. */
const runMs = taskTimeoutMs / 3

/** Registers the handlers. Returns the collection of their tasks. */
export function handleTenantTasks(context: ServiceContext): { readonly name: string } {
  const { clock, records } = context
  const store = new TenantStore(context)
  records.onLayout(sets => store.informNewSets(sets))
  records.onDue(records.collection(tenantRecords.change), async ({ key: id }, signal) => {
    let tenant = await store.endGrace(id).catch(ignoring('TENANT_UNKNOWN'))
    if (!tenant) return
    if (tenant.erasure?.step === 'access') await endAccess(context, tenant)
    if (!(await store.inform([tenant]))) throw new RingsetError('SET_UNAVAILABLE')
    if (tenant.erasure === undefined) {
      if (tenant.grace !== undefined) await store.schedule(id, tenant.grace.untilMs)
      return
    }
    const endMs = clock.nowMs() + runMs
    while (tenant.erasure!.step !== 'finished') {
      if (clock.nowMs() > endMs) return await store.schedule(id)
      tenant = await store.saveErasure(tenant, await erasePage(context, tenant, signal))
    }
  })
  return tenantRecords.change
}

/** Suspends or resumes a tenant. Resolves once the nodes that respond have the change. */
export async function changeSuspension(
  context: ServiceContext,
  { id }: Pick<TenantState, 'id'>,
  change: 'suspend' | 'resume'
): Promise<void> {
  await context.changeTable(calls => calls.changeAccess({ change, tenant: id, sets: [] }))
}

/** Closes a tenant's connections, refuses its credentials, and revokes its keys. */
export async function endAccess(context: ServiceContext, tenant: TenantState): Promise<void> {
  const { table } = context.table()
  if (!isSuspended(table, tenant.prefix)) await changeSuspension(context, tenant, 'suspend')
  for (const key of table?.apiKeys ?? [])
    if (key.tenant === tenant.id) await context.changeTable(calls => calls.revokeApiKey(key))
}

async function erasePage(
  context: ServiceContext,
  tenant: TenantState,
  signal: AbortSignal
): Promise<Erasure> {
  const { step, position, users, groups } = tenant.erasure!
  const isCounted = position.startsWith(counted)
  const at = isCounted ? position.slice(counted.length) : position
  const done = await steps[step](context, tenant, at, signal, isCounted)
  return {
    step:
      done.next === undefined ? tenantErasureSteps[tenantErasureSteps.indexOf(step) + 1]! : step,
    position: done.next ?? '',
    users: users + (done.users ?? 0),
    groups: groups + (done.groups ?? 0)
  }
}

async function inBatches(names: string[], visit: (name: string) => Promise<unknown>) {
  for (let i = 0; i < names.length; i += namesAtOnce)
    await Promise.all(names.slice(i, i + namesAtOnce).map(visit))
}

const pageOf = (context: ServiceContext, tenant: TenantState, of: NameQuery['of'], at: string) =>
  scanNames(context, { of, tenant, enough: pageNames }, at)

/** The number of users who are not erased yet. */
async function countUsers(context: ServiceContext, uids: string[]): Promise<number> {
  let count = 0
  await inBatches([...new Set(uids)], async uid => {
    if ((await context.asBackend().erasure(uid)).state !== 'finished') count++
  })
  return count
}

/** Resolves when the users are erased. */
async function eraseUsers(
  context: ServiceContext,
  tenant: TenantState,
  uids: string[],
  signal: AbortSignal
) {
  const hasSharedBots = context.config.cluster.sharedBots.length > 0
  const backend = context.asBackend()
  await inBatches([...new Set(uids)], async uid => {
    let erasure = await backend.erasure(uid)
    if (erasure.state === 'none')
      await new Creations(context).around(uid, true, () => backend.eraseUser(uid))
    // An erasure before the tenant's has kept the messages of shared bots. `version` is a time.
    else if (
      hasSharedBots &&
      erasure.state === 'finished' &&
      erasure.finishedAtMs! < tenant.version
    ) {
      await backend.eraseUser(uid)
      erasure = await backend.erasure(uid)
    }
    while (erasure.state !== 'finished' || erasure.isPartial) {
      await sleep(pollMs, undefined, { signal })
      erasure = await backend.erasure(uid)
    }
  })
}

const steps: Record<Erasure['step'], Step> = {
  access: async () => ({}),
  // Groups come first, because erasing their owners would pass them on.
  async groups(context, tenant, position, _, isCounted) {
    const { names, next } = await pageOf(context, tenant, 'groups', position)
    if (!isCounted && names.length > 0) return { next: counted + position, groups: names.length }
    await inBatches(names, name =>
      context.asBackend().group(name).delete().catch(ignoring('GROUP_NOT_FOUND'))
    )
    return { next }
  },
  async rooms(context, tenant, position) {
    const { names, next } = await pageOf(context, tenant, 'rooms', position)
    await inBatches(names, name => context.asBackend().configureRoom(name, { keep: 0 }))
    return { next }
  },
  // An invited person has an account, and perhaps nothing else.
  async accounts(context, tenant, position, signal, isCounted) {
    const page = await context.accounts.list(position || undefined, tenant.prefix)
    if (page.isPartial) throw new RingsetError('SET_UNAVAILABLE')
    const uids = page.accounts.map(({ uid }) => uid)
    const users = isCounted ? 0 : await countUsers(context, uids)
    if (users > 0) return { next: counted + position, users }
    await eraseUsers(context, tenant, uids, signal)
    return { next: page.next }
  },
  async users(context, tenant, position, signal, isCounted) {
    const { names, next } = await pageOf(context, tenant, 'owners', position)
    const users = isCounted ? 0 : await countUsers(context, names)
    if (users > 0) return { next: counted + position, users }
    await eraseUsers(context, tenant, names, signal)
    return { next }
  },
  links: async (context, { prefix }, position) => ({
    next: await new TeamLinks(context).deleteOlder(prefix, Infinity, position || undefined)
  }),
  // From here on the sets refuse the tenant's names, so it leaves the routing table.
  async reopen(context, tenant) {
    await endAccess(context, tenant)
    await changeSuspension(context, tenant, 'resume')
    return {}
  },
  finished: async () => ({})
}
