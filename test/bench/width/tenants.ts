/* The same work for one tenant, among few tenants and among many. The rows should be alike. */

import { timeUnits } from '@ringset/base'
import { pagesOf, pause } from '@ringset/base/async'
import { encodeTable } from '@ringset/routing-table/codec'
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
  await pMap(range(to).slice(from), add, { concurrency: 48 })
}

const few = (world: World) => addTenants(world, 0, 10)

/** 10,000 tenants from the size 100,000 on. */
async function many(world: World): Promise<void> {
  await world.once(few)
  await addTenants(world, 10, Math.min(10_000, Math.ceil(world.size / 10)))
  // The tenants become idle once their statistics have been saved.
  await pause(timeUnits.min)
}

async function countGroups(world: World, filter: { label?: string }): Promise<void> {
  const read = pagesOf(page => world.api.HTTP.listGroups({ ...page, tenant, ...filter }))
  exactly(1, (await Array.fromAsync(read)).flatMap(({ groups }) => groups).length)
}

async function scrape(world: World): Promise<string> {
  return await (await fetch(`http://127.0.0.1:${world.ports.monitorPort}/metrics`)).text()
}

const readStatus = (world: World) => world.cli('status', '--json')
const readTable = async (world: World) => (await world.cluster.control.sample()).table!
const idleSeconds = 15

const call = (
  name: string,
  via: Operation['via'],
  work: (world: World, fresh: string) => Promise<unknown>,
  isSlow?: boolean
): Operation => repeated(name, via, async (world, fresh) => () => work(world, fresh), isSlow)

const operations: Operation[] = [
  call('send', 'HTTP', world =>
    world.api.HTTP.sendMessage({ from: uid, group: `${tenant}/case`, text: 'Hi' })
  ),
  call('sign in', 'SDK', async world => await (await world.device(uid)).close()),
  call("list a tenant's groups", 'HTTP', world => countGroups(world, {}), true),
  call("list a tenant's queue", 'HTTP', world => countGroups(world, { label })),
  {
    ...call('status', 'CLI', readStatus),
    sizeBytes: async world => (await readStatus(world)).length
  },
  { ...call('metrics', 'HTTP', scrape), sizeBytes: async world => (await scrape(world)).length },
  // No other packet describes the whole cluster.
  {
    ...call('read the routing table', 'gRPC', readTable),
    sizeBytes: async world => encodeTable(await readTable(world)).length
  },
  {
    name: 'idle',
    via: 'HTTP',
    unit: 'second',
    prepare: async () => () => pause(1_000 * idleSeconds).then(() => idleSeconds)
  },
  call('add a tenant', 'HTTP', (world, tenant) => world.api.HTTP.createTenant({ tenant }), true)
]

export const amongFew = ', among 10 tenants'
export const amongMany = ', among many tenants'

// A bystander's sends would add to the CPU time of whatever waits longer.
const among = (suffix: string, shape: (world: World) => Promise<void>): Operation[] =>
  operations.map(operation => ({
    ...operation,
    name: operation.name + suffix,
    needsNoTeam: true,
    bystander: false,
    prepare: world => world.once(shape).then(() => operation.prepare(world))
  }))

export const fewTenantOperations = among(amongFew, few)
export const manyTenantOperations = among(amongMany, many)
