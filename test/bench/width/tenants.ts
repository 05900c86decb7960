/* The same work for one tenant, among few tenants and among many. The rows should be alike. */

import { pagesOf } from '@ringset/base/async'
import pMap from 'p-map'
import { exactly, type Operation, range, repeated } from './operation.ts'
import type { World } from './world.ts'

const tenant = 'org0'
const uid = `${tenant}/ann`
const label = 'queued'

/** Each tenant has a quota, a user and one group with a message. */
async function addTenants(world: World, from: number, to: number): Promise<void> {
  const { HTTP: api } = world.api
  const add = async (i: number): Promise<void> => {
    const [group, owner] = [`org${i}/case`, `org${i}/ann`]
    await api.createTenant({ tenant: `org${i}`, adopt: true, quotaBytes: 2 ** 30 })
    await api.createGroup({ group, owner, labels: [label], exact: true })
    await api.sendMessage({ from: owner, group, text: 'Hello' })
  }
  await pMap(range(to).slice(from), add, { concurrency: 16 })
}

const few = (world: World) => addTenants(world, 0, 10)

/** 10,000 tenants from the size 100,000 on. */
async function many(world: World): Promise<void> {
  await world.once(few)
  await addTenants(world, 10, Math.min(10_000, Math.ceil(world.size / 10)))
}

async function countGroups(world: World, filter: { label?: string }): Promise<void> {
  const read = pagesOf(page => world.api.HTTP.listGroups({ ...page, tenant, ...filter }))
  exactly(1, (await Array.fromAsync(read)).flatMap(({ groups }) => groups).length)
}

const calls: [string, Operation['via'], (world: World, fresh: string) => Promise<unknown>][] = [
  [
    'send',
    'HTTP',
    world => world.api.HTTP.sendMessage({ from: uid, group: `${tenant}/case`, text: 'Hi' })
  ],
  ['sign in', 'SDK', async world => await (await world.device(uid)).close()],
  ["list a tenant's groups", 'HTTP', world => countGroups(world, {})],
  ["list a tenant's queue", 'HTTP', world => countGroups(world, { label })],
  ['status', 'CLI', world => world.cli('status', '--json')],
  ['add a tenant', 'HTTP', (world, fresh) => world.api.HTTP.createTenant({ tenant: fresh })]
]

const among = (name: string, shape: (world: World) => Promise<void>): Operation[] =>
  calls.map(([what, via, call]) => ({
    ...repeated(`${what}, among ${name} tenants`, via, async (world, fresh) => {
      await world.once(shape)
      return () => call(world, fresh)
    }),
    needsNoTeam: true
  }))

export const fewTenantOperations = among('10', few)
export const manyTenantOperations = among('many', many)
