import { Bots } from '@ringset/sdk/internal/client'
import { expect, it, onTestFinished } from 'vitest'
import { entryPointsOf } from '../../../src/operations/cli/im-session.ts'
import { smallNodes, TestCluster, withEntryPoint } from '../../support/test-cluster.ts'

const statusOf = async (url: string, body: object = { text: 'alert' }) => {
  const headers = { 'content-type': 'application/json' }
  const answer = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })
  return answer.status < 500 ? answer.status : await answer.text()
}

it('webhooks and new team links work while the other set is down', async () => {
  const layout = await withEntryPoint(['s1', 's2'])
  const tenants = [{ id: 'far', prefix: 'far.', slots: 1 }]
  const test = await TestCluster.start({
    nodes: smallNodes(layout),
    entry: { signIn: 'accounts' },
    cluster: { name: 'alerts', slotCount: 64, tenants, isolateTenants: false }
  })
  onTestFinished(() => test.close())
  const { api } = test.cluster.control
  const entry = (await entryPointsOf(test.cluster.control))!
  const down = await test.setOf('far.ann')
  const up = down === 's1' ? 's2' : 's1'
  const [admin, group] = (await test.usersOf(up, 2)) as [string, string]
  const botsOf = async (uid: string) => {
    const client = test.client(uid, { entry, addresses: test.gateways(up) })
    await client.connect()
    return new Bots(client)
  }
  const checkNewLink = async (prefix = '') => {
    const { code } = await api.createTeamLink({ limit: 1, prefix })
    expect(await statusOf(`${[entry].flat()[0]}/v1/team-link`, { code })).toBe(200)
  }
  await checkNewLink('far.')
  await api.createGroup({ group, owner: admin, members: ['far.ann', 'far.eve'], exact: true })
  await api.setGroupRole({ group, uids: ['far.ann', 'far.eve'], role: 'admin' })
  // Their uids are in the other set, which is possible for webhooks created by 1.1.0.
  const created = [await (await botsOf('far.ann')).createWebhook(group, 'Early')]
  const banned = await (await botsOf('far.eve')).createWebhook(group, 'Spam')
  await api.banUser({ uid: 'far.eve' })
  expect(await statusOf(banned.url)).toBe(403)
  const bots = await botsOf(admin)

  await test.cluster.killNode(`${down}-a`)
  await expect
    .poll(() => api.banUser({ uid: 'far.bob' }).catch(error => error.code), { timeout: 60_000 })
    .toBe('SET_UNAVAILABLE')
  for (let i = 0; i < 8; i++) {
    created.push(await bots.createWebhook(group, `Alerts ${i}`))
    await checkNewLink()
  }
  for (const { url } of created) expect(await statusOf(url)).toBe(200)
  expect(await statusOf(banned.url)).toBe(403)
  await bots.removeWebhook(group, created[0]!.id)
  expect((await bots.webhooks(group)).map(({ isActive }) => isActive)).toEqual([
    false,
    ...Array(8).fill(true)
  ])
})
