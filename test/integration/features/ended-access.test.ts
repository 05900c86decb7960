/*
 * An administrator puts a marker into everything that a person can create, and is then deactivated
 * and erased while a set is down. Afterwards no secret works, and no interface, row or file has the
 * marker or the address. The tests share one cluster, and run in order.
 */

import { globSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { routerGroup } from '@ringset/node'
import { Schedule } from '@ringset/sdk/client'
import { Bots, Files } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { RouterMachine } from '../../../src/router/router-machine.ts'
import { replayGroup } from '../../releases/stored-kinds.ts'
import { startWithFront } from '../../support/bot-cluster.ts'
import { BotReceiver } from '../../support/bot-receiver.ts'
import { CommandLine } from '../../support/command-line.ts'
import { MapRows } from '../../support/map-rows.ts'
import { smallNodes, type TestCluster } from '../../support/test-cluster.ts'
import { textIn } from '../../support/text-in.ts'

const marker = 'zebrafinch'
const address = 'ann@okapi.example'
const password = 'nine quiet herons wade'
const patiently = { interval: 1_000 }
const retried = { ...patiently, timeout: 90_000 }

let test: TestCluster
let cli: CommandLine
let urls: { url: string; entry: string }
const receiver = new BotReceiver()
/** The leaving administrator, another one, and a group in the set that the first is not in. */
let ann: Person
let bob: Person
let group: string
let otherSet: string
let secrets: Awaited<ReturnType<typeof createSecrets>>

interface Person {
  readonly uid: string
  readonly token: string
}

const api = () => test.cluster.control.api

async function post(url: string, body: object, secret?: string) {
  const response = await fetch(url, {
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      'x-ringset-console': '1',
      ...(secret && { authorization: `Bearer ${secret}` })
    },
    body: JSON.stringify(body)
  })
  const text = await response.text()
  return { isOk: response.ok, body: text.startsWith('{') ? JSON.parse(text) : text }
}

async function must(url: string, body: object, secret?: string) {
  const answer = await post(url, body, secret)
  if (!answer.isOk) throw new Error(`${url}: ${JSON.stringify(answer.body)}`)
  return answer.body
}

const atApi = (method: string, body: object, secret: string) =>
  must(`${urls.url}/v1/${method}`, body, secret)
const inConsole = ({ token }: Person, call: string, body: object) =>
  must(`${urls.entry}/console/api/${call}`, body, token)

async function addAdministrator(userName: string, name?: string): Promise<Person> {
  const { uid, code } = await api().inviteAccount({ uid: userName, name, role: 'administrator' })
  await must(`${urls.entry}/v1/invitation/accept`, { code, password })
  const { token } = await must(`${urls.entry}/v1/login`, { user: userName, password })
  return { uid, token }
}

async function connect({ uid, token }: Person) {
  const client = test.client(uid, { entry: urls.entry, token: () => token })
  await client.connect()
  return client
}

/** Creates one secret of each kind, under names that begin with `id`. */
async function createSecrets(person: Person, id: string) {
  const key = async (name: string, scopes: string[]): Promise<string> =>
    (await inConsole(person, 'issue', { do: 'key', name, scopes, tenant: '', days: 0 })).secret
  const powerful = await key(`${id}-admin`, ['accounts:roles', 'accounts:write', 'bots', 'tokens'])
  const plain = await key(`${id}-plain`, ['messages:read'])
  const sink = { name: `${id}-feed`, isNew: true, url: receiver.url, types: [], prefixes: [] }
  await inConsole(person, 'issue', { do: 'sink', ...sink })
  await api().addGroupMembers({ group, uids: [person.uid] })
  await api().setGroupRole({ group, uids: [person.uid], role: 'admin' })
  const client = await connect(person)
  const webhook = await new Bots(client).createWebhook(group, `${id} alerts`)
  await client.close()
  return {
    id,
    powerful,
    plain,
    token: (await atApi('issue-token', { uid: bob.uid }, powerful)).token as string,
    bot: (await atApi('create-bot', { uid: `${id}-helper` }, powerful)).key as string,
    invitation: (await atApi('invite-account', { uid: `${id}-heir` }, powerful)).code as string,
    webhook: webhook.url
  }
}

/** Tries every secret, and returns those that work. */
async function working(of = secrets): Promise<string[]> {
  const works = async (secret: string) => (await post(`${urls.url}/v1/get-key`, {}, secret)).isOk
  const { sinks } = await test.status()
  const outcomes = {
    powerful: await works(of.powerful),
    plain: await works(of.plain),
    token: await works(of.token),
    bot: await works(of.bot),
    invitation: (await post(`${urls.entry}/v1/invitation`, { code: of.invitation })).isOk,
    webhook: (await post(of.webhook, { text: 'alert' })).isOk,
    sink: sinks.find(({ id }) => id === `${of.id}-feed`)?.state !== 'paused'
  }
  return Object.entries(outcomes).flatMap(([name, isOk]) => (isOk ? name : []))
}
const everything = ['powerful', 'plain', 'token', 'bot', 'invitation', 'webhook', 'sink']

beforeAll(async () => {
  await receiver.start()
  const started = await startWithFront(smallNodes, {
    cluster: { name: 'ended', slotCount: 16 },
    entry: { signIn: 'accounts', requestsPerMinutePerAddress: 10_000 },
    outbound: { allowedNetworks: ['127.0.0.1'] }
  })
  ;({ test, ...urls } = started)
  cli = new CommandLine(test.directory, test.directory)
  ann = await addAdministrator(address, `Ann ${marker}`)
  const ownSet = await test.setOf(ann.uid)
  otherSet = ownSet === 's1' ? 's2' : 's1'
  bob = await addAdministrator((await test.usersOf(ownSet, 1, 'bob'))[0]!)
  group = (await test.usersOf(otherSet, 1, 'team'))[0]!
  await api().createGroup({ group, owner: bob.uid })
})

afterAll(async () => {
  receiver.close()
  await test?.close()
})

it('gives a person who is invited by address an opaque uid, and still accepts the address', async () => {
  expect(ann.uid).toMatch(/^[0-9a-f]{32}$/)
  expect(await cli.json('user', 'show', 'Ann@Okapi.example')).toMatchObject({ uid: ann.uid })
  expect((await api().listAccounts({})).accounts).toContainEqual(
    expect.objectContaining({ uid: ann.uid, userName: address })
  )
  const typed = await must(
    `${urls.entry}/v1/admin/invite-guest`,
    { uid: 'gil@example.org', groups: [group] },
    bob.token
  )
  const again = await api().inviteGuest({ uid: 'gil@example.org', groups: [group] })
  expect([typed.uid, again.uid]).toEqual([expect.stringMatching(/^[0-9a-f]{32}$/), typed.uid])

  const { secret } = await inConsole(bob, 'issue', {
    do: 'key',
    name: 'hr',
    scopes: ['accounts:write'],
    tenant: '',
    days: 0
  })
  const chosen = 'cid@example.org'
  expect(await atApi('invite-account', { uid: chosen }, secret)).toMatchObject({ uid: chosen })
  expect(await api().inviteAccount({ uid: chosen })).toMatchObject({ uid: chosen })
})

it('without a plan, a lost role stops administrative keys at once, and warns of the rest', async () => {
  const eve = await addAdministrator('eve')
  const own = await createSecrets(eve, 'eve')
  await expect.poll(() => working(own), patiently).toEqual(everything)

  await api().setAccountRole({ uid: 'eve', role: 'viewer' })
  await expect.poll(() => working(own), patiently).toEqual(['plain', 'bot', 'webhook', 'sink'])
  const { stdout } = await cli.run('status')
  expect(stdout.replace(/\s+/g, ' ')).toContain(
    'the key eve-plain is no longer an administrator: it stops in 7 days'
  )

  await cli.json('user', 'role', 'eve', 'none', '--yes')
  await expect.poll(() => working(own), patiently).toEqual(['webhook'])
  const isDelivered = async () => JSON.stringify(receiver.events).includes('while suspended')
  await api().sendMessage({ from: bob.uid, group, text: 'while suspended' })
  await expect.poll(async () => (await test.status()).sinks[0]!.waiting).toBeGreaterThan(0)
  expect(await isDelivered()).toBe(false)
  await api().setAccountRole({ uid: 'eve', role: 'administrator' })
  await expect.poll(() => working(own), patiently).toEqual(everything)

  await expect.poll(isDelivered).toBe(true)

  await api().deactivateUser({ uid: 'eve' })
  await expect.poll(() => working(own), patiently).toEqual(['plain', 'bot', 'webhook', 'sink'])
  const { messages } = await api().listMessages({ uid: bob.uid, group })
  expect(messages.map(({ text }) => text)).toContainEqual(
    expect.stringContaining('stops in 7 days')
  )
  await expect(api().issueToken({ uid: 'eve' })).rejects.toMatchObject({ code: 'USER_DEACTIVATED' })

  await cli.json('user', 'deactivate', 'eve', '--yes')
  await expect.poll(() => working(own), patiently).toEqual([])
  const { creations } = await api().listCreations({ uid: 'eve' })
  for (const { kind, id } of creations.filter(({ name }) => name !== 'eve-admin'))
    await cli.json('user', 'take-over', kind, id, '--by', bob.uid)
  await cli.json('user', 'deactivate', 'eve', '--yes')
  await expect.poll(() => working(own), patiently).toEqual(['plain', 'bot', 'webhook', 'sink'])
  expect((await cli.json<{ keys: object[] }>('app', 'key', 'list')).keys).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ name: 'eve-admin', createdBy: 'eve', state: 'suspended' }),
      expect.objectContaining({ name: 'eve-plain', createdBy: bob.uid, state: 'active' })
    ])
  )
})

it('a confirmed deactivation ends every secret, also those of a set that was down', async () => {
  secrets = await createSecrets(ann, 'ann')
  const client = await connect(ann)
  const session = `group/${group}`
  const file = await new Files(client).upload(session, new File([marker], `${marker}.txt`))
  await client.send(session, { text: marker, files: [file] })
  const { msgid } = await client.send(session, `first ${marker}`)
  await client.edit(session, msgid, `edited ${marker}`)
  await client.send(session, { text: `reply ${marker}`, thread: msgid })
  await new Schedule(client).send(session, `later ${marker}`, { atMs: Date.now() + 86_400_000 })
  await client.close()
  await api().sendMessage({ from: address, to: bob.uid, text: `direct ${marker}` })
  await api().updateProfile({ uid: address, status: marker })
  await api().updateRoom({ room: group, keep: 5 })
  await api().sendRoomMessage({ room: group, from: address, text: marker })
  await expect.poll(() => working(), patiently).toEqual(everything)

  const action = { do: 'call', method: 'deactivateUser', request: { uid: address } }
  const { title, effects } = await inConsole(bob, 'plan', action)
  expect(title).toBe(`Deactivate Ann ${marker} (@ann)`)
  expect(effects.filter((line: string) => line.startsWith('Suspends'))).toEqual([
    'Suspends the key ann-admin.',
    'Suspends the key ann-plain.',
    'Suspends the sink ann-feed.',
    `Suspends the webhook ann alerts in ${group}.`,
    'Suspends the bot ann-helper:bot.'
  ])

  await test.cluster.killNode(`${otherSet}-a`)
  await inConsole(bob, 'run', action)
  const audit = async () => (await cli.run('app', 'audit', '--json')).stdout
  await expect.poll(audit, retried).toContain('A set is down')
  expect((await post(`${urls.url}/v1/get-key`, {}, secrets.plain)).body.code).toBe(
    'API_KEY_SUSPENDED'
  )
  await test.cluster.startNode(`${otherSet}-a`)
  // The task tries again after 30 s.
  await expect
    .poll(async () => (await api().listCreations({ uid: ann.uid })).creations, retried)
    .toMatchObject(Array(5).fill({ state: 'suspended' }))
  expect(await working()).toEqual([])
})

it('an erasure leaves neither the marker nor the address, even if a set was down', async () => {
  const isMarked = (text: string | Buffer) => text.includes(marker) || text.includes('okapi')
  const interfaces = {
    group: () => api().listMessages({ uid: bob.uid, group }),
    direct: () => api().listMessages({ uid: bob.uid, to: ann.uid }),
    conversations: () => api().listConversations({ uid: bob.uid }),
    search: () => api().searchMessages({ uid: bob.uid, words: marker }),
    room: () => api().getRoom({ room: group }),
    accounts: () => api().listAccounts({}),
    creations: () => api().listCreations({}),
    ownExport: () => cli.json('user', 'export', ann.uid, '--exact'),
    peerExport: () => cli.json('user', 'export', bob.uid),
    audit: () => cli.json('app', 'audit')
  }
  const marked = async (): Promise<string[]> => {
    const found = Object.entries(interfaces).map(async ([name, read]) =>
      isMarked(textIn(await read())) ? name : []
    )
    return (await Promise.all(found)).flat()
  }
  const isOfContent = (name: string) => name !== 'creations' && name !== 'audit'
  await expect.poll(marked, retried).toEqual(Object.keys(interfaces).filter(isOfContent))

  // Its plan lists what the person has created, so the command asks only once it has a cluster.
  expect((await cli.run('user', 'erase', ann.uid)).stderr).toContain('PLAN_UNCONFIRMED')

  // A group that is deleted, and a backup that the erasure cannot reach.
  const [ended] = (await test.usersOf(await test.setOf(bob.uid), 1, 'case')) as [string]
  const [far] = (await test.usersOf(otherSet, 1, 'far')) as [string]
  const settings = { title: marker, description: marker }
  await api().createGroup({ group: ended, owner: bob.uid, members: [far], settings, exact: true })
  await api().sendMessage({ from: bob.uid, group: ended, text: `about ${marker}` })
  await inConsole(bob, 'run', { do: 'backup' })
  const backups = join(test.directory, 'backups')
  await expect.poll(() => globSync('*/manifest.json', { cwd: backups }), retried).toHaveLength(1)

  await test.cluster.killNode(`${otherSet}-a`)
  await api().deleteGroup({ group: ended })
  expect(await api().eraseUser({ uid: address })).toMatchObject({ isPartial: true })
  await test.cluster.startNode(`${otherSet}-a`)
  await expect
    .poll(() => api().getErasure({ uid: ann.uid }), retried)
    .toMatchObject({ state: 'finished', isPartial: false })
  const late = api().sendMessage({ from: ann.uid, group, text: marker })
  await expect(late).rejects.toMatchObject({ code: 'UID_RETIRED' })
  expect(await working()).toEqual([])
  expect((await post(`${urls.entry}/v1/login`, { user: address, password })).isOk).toBe(false)

  // Repeating the command must not bring the address back, in the audit log or the node's log.
  expect((await cli.run('user', 'erase', address, '--yes')).stderr).toContain('USER_UNKNOWN')
  await expect.poll(marked, retried).toEqual([])

  const { leftovers } = await cli.json<{ leftovers: { path: string }[] }>(
    'user',
    'erase',
    ann.uid,
    '--yes'
  )
  expect(leftovers).toMatchObject([{ path: expect.stringContaining(backups) }])

  // The databases and the search index keep deleted bytes until they are compacted.
  const markedFiles = () =>
    readdirSync(test.directory, { recursive: true, withFileTypes: true })
      .filter(entry => entry.isFile() && !/\/nodes\/[^/]+\/(db|search)\b/.test(entry.parentPath))
      .map(entry => join(entry.parentPath, entry.name))
      .filter(path => isMarked(readFileSync(path)))
  // Only the leftover that the erasure has named still has the marker.
  const markedFolders = () => [...new Set(markedFiles().map(path => dirname(path)))]
  await expect.poll(markedFolders, patiently).toEqual([leftovers[0]!.path])

  await test.stop()
  for (const set of ['s1', 's2']) {
    const rows = new MapRows()
    const node = `${set}-a`
    await replayGroup(test.directory, `ended/${node}`, routerGroup(set), new RouterMachine(), rows)
    expect(rows.map.size).toBeGreaterThan(10)
    expect(
      [...rows.map].flatMap(([key, row]) => (isMarked(key) || isMarked(row) ? key : []))
    ).toEqual([])
  }
})
