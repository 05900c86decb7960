// A help desk for many organisations (docs/build/marketplace.md). It starts its own cluster of two
// sets, takes one case through its life, and kills a leader on the way. In a built clone:
//
//   RINGSET_PROGRAM=. node docs/examples/help-desk.mjs
import { setTimeout as sleep } from 'node:timers/promises'
import { createApiClient, LogicClient, pagesOf } from 'ringset'
import { createClient } from 'ringset/client'
import { startTestCluster } from 'ringset/testing'

// The back end. All its state is in ringset.

const signUp = (api, tenant) => api.createTenant({ tenant, quotaBytes: 10 * 2 ** 30 })

function openCase(api, { tenant, number, customer, subject }) {
  return api.createGroup({
    group: `${tenant}/case-${number}`,
    owner: `${tenant}/desk`,
    members: [`${tenant}/${customer}`],
    settings: { title: subject, history: 'all' },
    labels: ['queued']
  })
}

async function casesWith(api, tenant, label) {
  const pages = await Array.fromAsync(pagesOf(page => api.listGroups({ ...page, tenant, label })))
  if (pages.some(page => page.isPartial)) throw new Error('a set is down')
  return pages.flatMap(page => page.groups)
}

/** Gives a case to an agent. Returns false if it has changed since it was read. */
async function assign(api, { group, version, settings }, agent) {
  const former = settings.data?.agent
  const change = {
    labels: ['open', `of:${agent}`],
    settings: { data: { agent } },
    add: [agent],
    remove: former ? [former] : []
  }
  try {
    await api.updateGroup({ group, ifVersion: version, ...change })
    return true
  } catch (error) {
    if (error.code === 'GROUP_CHANGED') return false
    throw error
  }
}

async function billOf(api, tenant) {
  const { days } = await api.getStatistics({ tenant, days: 31 })
  return { messages: days.reduce((sum, day) => sum + (day.messages ?? 0), 0) }
}

async function offboard(api, tenant) {
  const archive = await Array.fromAsync(pagesOf(page => api.exportTenant({ ...page, tenant })))
  await api.eraseTenant({ tenant })
  return archive
}

// The cluster. In production, `settings` is part of the configuration file.

const cluster = await startTestCluster({
  settings: {
    cluster: { tenantSeparator: '/' },
    entry: { signIn: 'none' },
    permissions: { namespaces: [{ prefix: 'case-', perTenant: true, allow: ['send', 'react'] }] }
  }
})
const api = createApiClient(cluster.api)

async function signIn(uid) {
  const token = async () => (await api.issueToken({ uid })).token
  const client = createClient({ uid, token, entry: cluster.entry })
  await client.connect()
  return client
}

async function until(read, isDone) {
  for (; ; await sleep(500)) {
    const value = await read()
    if (isDone(value)) return value
  }
}

// Two organisations, and one case in each.

await Promise.all([signUp(api, 'acme'), signUp(api, 'beta')])
await openCase(api, { tenant: 'acme', number: 1, customer: 'ann', subject: 'Broken teapot' })
await openCase(api, { tenant: 'beta', number: 1, customer: 'bob', subject: 'Late delivery' })
const [ann, bob] = await Promise.all([signIn('acme/ann'), signIn('beta/bob')])
const group = 'acme/case-1'
await ann.send({ group }, 'The lid is cracked.')
await bob.send({ group }, 'Hello?').catch(error => console.log('refused:', error.code))

const queue = await casesWith(api, 'acme', 'queued')
console.log('queue of acme:', queue.map(one => one.settings.title).join(', '))
const claims = await Promise.all(['acme/kim', 'acme/lee'].map(uid => assign(api, queue[0], uid)))
console.log(`claims: ${claims.filter(Boolean).length} of ${claims.length} succeeded`)

const logic = new LogicClient(cluster.backend)
await cluster.killLeader((await logic.route(group)).set)
await assign(api, await api.getGroup({ group }), 'acme/max')
const max = await signIn('acme/max')
await max.send({ group }, 'A new lid is on its way.')
const [transferred] = await casesWith(api, 'acme', 'of:acme/max')
console.log(`transferred: ${transferred.group} to ${transferred.settings.data.agent}`)

// The statistics are saved once a minute.
const bill = await until(
  () => billOf(api, 'acme'),
  ({ messages }) => messages >= 2
)
console.log(`bill of acme: ${bill.messages} messages`)

const archive = await offboard(api, 'acme')
console.log('exported:', archive.flatMap(page => page.messages.map(({ text }) => text)).join(' '))
await until(
  () => api.getTenant({ tenant: 'acme' }),
  ({ state }) => state === 'erased'
)
for (const { tenant, state } of (await api.listTenants({})).tenants) {
  const { length } = await casesWith(api, tenant, tenant === 'acme' ? 'open' : 'queued')
  console.log(`${tenant}: ${state}, cases: ${length}`)
}

await Promise.all([ann, bob, max, logic].map(client => client.close()))
await cluster.stop()
