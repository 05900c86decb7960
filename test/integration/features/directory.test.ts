import { type BasicClient, connect, Directory } from '@ringset/sdk/client'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type ApiCluster, startApiCluster } from '../../support/api-cluster.ts'
import { CommandLine } from '../../support/command-line.ts'
import { pngOf } from '../../support/pictures.ts'

let cluster: ApiCluster
let cli: CommandLine
const clients: BasicClient[] = []
const run = (line: string, ...more: string[]) => cli.json(...line.split(' '), ...more)
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'OK',
    error => error.code
  )

beforeAll(async () => {
  cluster = await startApiCluster({
    entry: { signIn: 'demo' },
    directory: { unknownUsers: 'refuse' }
  })
  cli = new CommandLine(cluster.test.directory, cluster.test.directory)
})
afterAll(async () => {
  await Promise.all(clients.map(client => client.close()))
  cli?.close()
  await cluster?.test.close()
})

async function signIn(user: string) {
  const client = await connect({ entry: cluster.entry, user })
  clients.push(client)
  return { client, directory: new Directory(client) }
}

it('users find each other, and an erasure frees the handle', async () => {
  const ann = await signIn('ann')
  expect(await codeOf(ann.client.send({ to: 'id|7' }, 'hello'))).toBe('USER_UNKNOWN')
  const bob = await signIn('id|7')
  const picture = pngOf(128, 32_768)
  await bob.directory.update({ name: 'Bob Lee', handle: 'Lee', picture })
  const found = { uid: 'id|7', name: 'Bob Lee', handle: 'lee' }
  expect(await ann.directory.search('bo')).toMatchObject([found])
  const other = new Directory(ann.client)
  expect(await Promise.all(['id|7', 'x'].map(uid => other.profile(uid)))).toMatchObject([
    found,
    undefined
  ])
  expect(Buffer.from(await (await other.picture('id|7'))!.arrayBuffer())).toEqual(picture)
  expect(await codeOf(ann.directory.update({ handle: '1ee' }))).toBe('HANDLE_TAKEN')

  const [sent, exported] = await Promise.all([
    run('send --as @ann --to @LEE hello'),
    run('user export @lee')
  ])
  expect(sent).toMatchObject({ session: 'p2p/ann/id|7', msgid: 1 })
  const profile = { name: 'Bob Lee', picture: { base64: picture.toString('base64') } }
  expect(exported).toMatchObject({ user: { profile } })
  await cluster.test.logicClient().eraseUser('id|7')
  // The erasure of a connected user begins after 7 s.
  await expect
    .poll(() => ann.directory.search('bo'), { timeout: 60_000, interval: 200 })
    .toEqual([])
  await codeOf(signIn('id|7'))
  expect(await ann.directory.search('id')).toEqual([])
  expect(await run('api update-profile uid=ann handle=lee')).toMatchObject({
    profile: {
      handle: 'lee',
      isListed: true
    }
  })
})

it('nothing crosses between isolated tenants, also not with a token of an API key', async () => {
  const { key } = (await run('app key create acme --scope all --tenant acme')) as { key: string }
  const call = async (method: string, request: object) => {
    const headers = { authorization: `Bearer ${key}` }
    const init = { method: 'POST', headers, body: JSON.stringify(request) }
    return (await (await fetch(`${cluster.url}/v1/${method}`, init)).json()) as { token: string }
  }
  const [cy, dan] = await Promise.all([signIn('cy'), signIn('acme-dan')])
  await call('update-profile', { uid: 'acme-eve', name: 'Eve Adams' })
  const found = { profiles: [{ uid: 'acme-eve' }] }
  expect(await call('find-profiles', { uid: 'acme-dan', text: 'ada' })).toMatchObject(found)
  await cy.client.send({ to: 'acme-eve' }, 'before')
  await dan.client.send({ to: 'acme-eve' }, 'before')
  await cy.client.group('open').create({ joining: 'open' })
  const request = { uid: 'acme-eve' }
  expect(await call('issue-token', request)).toMatchObject({ code: 'TENANT_NOT_ISOLATED' })

  await run('config set cluster.isolateTenants true')
  const { token } = await call('issue-token', request)
  const eve = await connect({ entry: cluster.entry, uid: 'acme-eve', token })
  clients.push(eve)
  const refused = [
    eve.send({ to: 'cy' }, 'after'),
    cy.client.send({ to: 'acme-eve' }, 'after'),
    eve.group('open').join(),
    eve.group('mine').create(),
    eve.group('acme-mixed').create({ members: ['cy'] }),
    eve.room('lobby').join()
  ]
  expect(new Set(await Promise.all(refused.map(codeOf)))).toEqual(new Set(['OUTSIDE_TENANT']))
  await eve.group('acme-team').create({ members: ['acme-dan'] })
  const online: string[] = []
  eve.on('presence', presence => presence.online && online.push(presence.uid))
  eve.watchPresence(['cy', 'acme-dan'])
  await expect.poll(() => online).toEqual(['acme-dan'])
  const directory = new Directory(eve)
  expect([await directory.profile('cy'), await directory.search('cy')]).toEqual([undefined, []])
  expect(await directory.own()).toMatchObject({ namePrefix: 'acme-' })
})
