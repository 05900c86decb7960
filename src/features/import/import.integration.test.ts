import { once } from 'node:events'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ApiCalls } from '@ringset/net/rpc'
import { restoreBackup } from '@ringset/operations/testing'
import { p2pSession } from '@ringset/protocol'
import { CommandLine } from '@ringset/test/support/command-line.ts'
import { WebhookReceiver, withoutDuplicates } from '@ringset/test/support/receivers.ts'
import { oneNode, TestCluster, withEntryPoint } from '@ringset/test/support/test-cluster.ts'
import { writeZip } from '@ringset/test/support/zip.ts'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import type { SlackImportOptions } from './tools/slack-import.ts'
import { importSlack } from './tools/slack-import.ts'
import { readUserMap } from './tools/user-map.ts'

let cluster: TestCluster
let api: ApiCalls
let receiver: WebhookReceiver
let fileOrigin: string
let cdnOrigin: string
/*
 * Slack redirects a download to another of its hosts, and one without a valid token to a sign-in
 * page with status 200: github.com/NousResearch/hermes-agent/pull/114483.
 */
const slack = createServer(({ url, headers }, response) => {
  const redirect = (location: string) => response.writeHead(302, { location }).end()
  if (url!.includes('redir'))
    response.writeHead(200, { 'content-type': 'text/html' }).end('Sign in')
  else if (headers.authorization !== 'Bearer token') redirect(`/?redir=${url}`)
  else if (url === '/plan') redirect('/origin/plan')
  else if (url === '/origin/plan') redirect(`${cdnOrigin}/signed`)
  else if (url === '/away') redirect(receiver.url)
  else response.writeHead(404).end()
})
const cdn = createServer(({ headers }, response) => {
  response.end(headers.authorization ?? 'from Slack')
})
const patient = { timeout: 30_000 }
const annAddress = 'ann@a.test'
/** Opaque, because she is invited by address before the first import. */
let ann: string
const [bob, cy, eve] = ['bob@a.test', 'cy@a.test', 'eve@a.test'] as const
const ts = (second: number): string => `${1_500_000_000 + second}.000100`
const say = (second: number, user: string, text: string, more = {}) => ({
  ts: ts(second),
  user,
  text,
  ...more
})

beforeAll(async () => {
  receiver = await new WebhookReceiver().start()
  await once(slack.listen(0, '127.0.0.1'), 'listening')
  fileOrigin = `http://127.0.0.1:${(slack.address() as AddressInfo).port}`
  await once(cdn.listen(0, '127.0.0.1'), 'listening')
  cdnOrigin = `http://127.0.0.1:${(cdn.address() as AddressInfo).port}`
  cluster = await TestCluster.startSmall({
    entry: { signIn: 'accounts' },
    retention: { maxCount: 500, graceMs: 0 },
    events: {
      sinks: [{ id: 'hook', type: 'webhook', url: receiver.url, secretFile: receiver.secretFile }]
    }
  })
  api = cluster.cluster.control.api
  ann = (await api.inviteAccount({ uid: annAddress, name: 'Ann Lee' })).uid
})
afterAll(async () => {
  for (const server of [slack, cdn]) server.close().closeAllConnections()
  await Promise.all([cluster?.close(), receiver?.close()])
})

async function run(
  files: object,
  options: Partial<SlackImportOptions> = {},
  people: string[] = []
) {
  const path = join(cluster.directory, 'export.zip')
  const users = ['ann', 'bob', 'cy', 'eve', ...people].map(name => ({
    id: `U${name}`,
    name: `${name}.s`,
    deleted: name === 'eve',
    profile: { email: `${name}@A.test` }
  }))
  const impostor = {
    id: 'Ux',
    name: 'x',
    is_email_confirmed: false,
    profile: { email: annAddress }
  }
  await writeZip(
    path,
    Object.entries({ 'users.json': [...users, impostor], ...files }).map(([name, content]) => [
      name,
      () => content
    ])
  )
  const losses: string[] = []
  const result = await importSlack({
    api,
    path,
    origins: { files: RegExp(`^(${fileOrigin}|${cdnOrigin})$`), token: RegExp(`^${fileOrigin}$`) },
    prefix: '',
    files: true,
    token: 'token',
    uids: new Map(),
    confirm: async () => true,
    onLoss: what => losses.push(what),
    onProgress: () => {},
    ...options
  })
  return { ...result, losses: losses.sort() }
}

const team = () => ({
  'channels.json': [
    {
      id: 'C1',
      name: 'dev',
      members: ['Uann', 'Ubob', 'Ueve'],
      creator: 'Ueve',
      pins: [{ id: ts(1) }]
    }
  ],
  'groups.json': [{ id: 'G1', name: 'board', members: ['Uann'], is_archived: true }],
  'mpims.json': [{ id: 'G2', name: 'mpdm-1', members: ['Uann', 'Ubob', 'Ucy'] }],
  'dms.json': [{ id: 'D1', members: ['Uann', 'Ueve'] }],
  'dev/2017-07-14.json': [
    say(1, 'Uann', '*root*', {
      thread_ts: ts(1),
      reactions: [{ name: '+1', users: ['Ubob', 'Ucy'] }]
    }),
    say(2, 'Ubob', 'reply', { thread_ts: ts(1) }),
    say(3, 'Ueve', 'for <@Ubob>', {
      files: [
        { id: 'F1', name: 'a.txt' },
        { id: 'F2', name: 'plan.txt', url_private: `${fileOrigin}/plan` },
        { id: 'F3', name: 'keys', url_private: `${receiver.url}?t=secret` },
        { id: 'F4', name: 'away', url_private: `${fileOrigin}/away` }
      ]
    }),
    { ts: ts(4), bot_id: 'B1', username: 'CI', attachments: [{ text: 'passed' }] }
  ],
  '__uploads/F1/a.txt': 'included',
  'board/2017-07-14.json': [say(1, 'Ucy', 'goodbye'), say(2, 'Uann', 'after cy')],
  'mpdm-1/2017-07-14.json': [say(1, 'Ubob', 'lunch?')],
  'D1/2017-07-14.json': [say(1, 'Ueve', 'hi')]
})

const messagesOf = async (uid: string, group: string) =>
  (await api.listMessages({ uid, group })).messages
const textsOf = async (uid: string, group: string) =>
  (await messagesOf(uid, group)).map(({ text }) => text)
const lists = () =>
  Promise.all(
    [ann, bob, cy, eve].map(async uid => (await api.listConversations({ uid })).conversations)
  )

it('imports a team with its original times, and leaves nothing unread', async () => {
  await api.createGroup({ group: 'board', owner: 'spy', exact: true })
  const client = cluster.client(ann)
  const notified: string[] = []
  client.on('notify', ({ text }) => void notified.push(text))
  await client.connect()

  const { plan } = await run(team(), { confirm: async () => false })
  expect(plan).toMatchObject({
    people: { matched: 1, new: 5 },
    messages: 8,
    warnings: [expect.stringContaining('board-slack')]
  })
  expect((await api.listAccounts({})).accounts).toHaveLength(1)
  await expect(run(team(), { token: undefined })).rejects.toThrow('SLACK_TOKEN')
  const { counts, losses } = await run(team())
  expect(counts).toEqual({ messages: 4, skipped: 4, replies: 1, reactions: 2, pins: 1, files: 2 })
  expect(losses).toEqual(Array(2).fill('files converted to links (not stored at Slack)'))

  expect((await api.getProfiles({ uids: [ann, bob, eve, 'x@slack'] })).profiles).toMatchObject([
    { name: 'Ann Lee' },
    { handle: 'bob.s', state: 'invited' },
    { state: 'deactivated' },
    { handle: 'x' }
  ])
  const dev = await messagesOf(bob, 'dev')
  expect(dev).toMatchObject([
    {
      text: '**root**',
      from: ann,
      atMs: 1_500_000_001_000,
      pinned: true,
      replies: { count: 1 },
      reactions: [{ emoji: '👍', count: 2 }]
    },
    { thread: dev[0]!.msgid },
    { text: 'for @bob.s\n📎 keys\n📎 away' },
    { text: 'passed' }
  ])
  const download = async ({ id }: { id: string }) =>
    (await fetch((await api.getFileAddress({ session: 'group/dev', id })).url)).text()
  expect(await Promise.all(dev[2]!.content!.files.map(download))).toEqual([
    'included',
    'from Slack'
  ])
  expect(await api.getGroup({ group: 'dev' })).toMatchObject({
    owner: ann,
    memberCount: 3,
    settings: { joining: 'open' }
  })
  expect((await api.getGroup({ group: 'board-slack' })).settings).toMatchObject({
    joining: 'closed',
    status: 'archived'
  })
  expect(await messagesOf('spy', 'board')).toEqual([])
  expect(await messagesOf(cy, 'board-slack')).toMatchObject([{ text: 'goodbye' }])
  expect((await lists()).flat().filter(({ unread }) => unread > 0)).toEqual([])
  expect((await api.listThreads({ uid: ann })).threads).toEqual([])
  await api.sendMessage({ from: bob, group: 'dev', text: 'news' })
  await expect.poll(() => notified, patient).toEqual(['news'])
})

it('matched and new people sign in by address as the users who have the history', async () => {
  const roles = cluster.cluster.config.nodes.flatMap(node => node.roles)
  const { httpPort } = roles.find(role => role.role === 'entry')!
  const post = async (path: string, body: object) => {
    const response = await fetch(`http://127.0.0.1:${httpPort}/v1/${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body)
    })
    return (await response.json()) as { uid: string }
  }
  const password = 'a long and unusual phrase'
  for (const [user, uid] of Object.entries({ [annAddress]: ann, [bob]: bob })) {
    const { code } = await api.inviteAccount({ uid: user })
    await post('invitation/accept', { code, password })
    expect(await post('login', { user, password })).toMatchObject({ uid })
    expect(await textsOf(uid, 'dev')).toContain('**root**')
  }
})

it('the next holder of an erased address does not get its history', async () => {
  const email = 'max@a.test'
  await api.importUsers({ source: 'irc', users: [{ id: 'max', email }] })
  await api.eraseUser({ uid: email })
  await expect
    .poll(() => api.getErasure({ uid: email }), patient)
    .toMatchObject({ state: 'finished' })
  expect((await api.inviteAccount({ uid: email })).uid).not.toBe(email)
  const { users } = await api.importUsers({ source: 'chat', users: [{ id: 'max', email }] })
  expect(users).toMatchObject([{ uid: email, state: 'erased' }])
})

it('a rerun undoes nothing, and a later export adds only its new messages', async () => {
  await api.leaveGroup({ uid: bob, group: 'dev' })
  await api.eraseUser({ uid: cy })
  await expect.poll(() => api.getErasure({ uid: cy }), patient).toMatchObject({ state: 'finished' })
  expect((await messagesOf(ann, 'board-slack'))[0]!.recalled).toBe(true)
  const logic = cluster.logicClient()
  const heads = () =>
    logic.latest(['group/dev', 'group/board-slack', 'group/slack-g2', p2pSession(ann, eve)])
  const before = await heads()
  expect((await run(team())).counts).toMatchObject({ messages: 0, skipped: 8 })
  const older = await run({
    'channels.json': [{ id: 'C1', name: 'dev', members: ['Ux'] }],
    'dev/2017-07-13.json': [say(0, 'Ux', 'older export')]
  })
  expect(older.dropped).toBe(1)
  expect(older.plan.warnings.join()).toContain('will FAIL')
  expect(await heads()).toEqual(before)
  expect((await lists())[0]!.find(({ group }) => group === 'dev')!.unread).toBe(1)

  const later = await run({
    ...team(),
    'dev/2017-07-15.json': [say(8, 'Ucy', 'erased'), say(9, 'Uann', 'late', { thread_ts: ts(1) })]
  })
  expect(later.plan.warnings.join()).toContain('archived groups: dev-slack')
  expect(later).toMatchObject({ counts: { messages: 1 }, dropped: 0 })
  expect(later.losses.join()).toContain('USER_ERASED')
  expect(await heads()).toEqual(before)
  expect(await textsOf(ann, 'dev-slack')).toEqual(['late'])
})

it('continues after a crash, warns of retention, and deletes nothing that a sink lacks', async () => {
  const texts = Array.from({ length: 1_200 }, (_, i) => `${i}`)
  const files = {
    'dms.json': [{ id: 'D2', members: ['Uann', 'Ubob'] }],
    'D2/2017-07-14.json': texts.map((text, i) => say(i, 'Ubob', text))
  }
  receiver.status = 503
  const importMessages: ApiCalls['importMessages'] = request =>
    api.importMessages(request).then(() => Promise.reject(new Error('crash')))
  await expect(run(files, { api: { ...api, importMessages } })).rejects.toThrow('crash')
  const { plan, counts } = await run(files)
  expect(counts).toMatchObject({ skipped: 1_000, messages: 200 })
  expect(plan.warnings.join()).toContain('retention will DELETE')
  receiver.status = 204
  const received = () =>
    withoutDuplicates(receiver.events).filter(
      ({ type, data }) => type.startsWith('message.') && data.conversation === p2pSession(ann, bob)
    )
  await expect.poll(() => received().length, patient).toBe(texts.length)
  expect(received().map(({ type, data }) => `${type} ${data.text}`)).toEqual(
    texts.map(text => `message.imported ${text}`)
  )
})

const pair = (id: string, names: string[], messages: object[]) => ({
  'dms.json': [{ id, members: names.map(name => `U${name}`) }],
  [`${id}/2017-07-14.json`]: messages
})
const closed = (name: string, names: string[], messages: object[]) => ({
  'groups.json': [{ id: `G${name}`, name, members: names.map(member => `U${member}`) }],
  [`${name}/2017-07-14.json`]: messages
})
const old = (count: number, user: string) =>
  Array.from({ length: count }, (_, i) => say(i, user, `old ${i}`))
/** Runs `action` once, before the call with this number. */
function beforeCall(call: number, action: () => Promise<unknown>): Partial<SlackImportOptions> {
  let calls = 0
  const importMessages: ApiCalls['importMessages'] = async request => {
    if (++calls === call) await action()
    return await api.importMessages(request)
  }
  return { api: { ...api, importMessages } }
}

it('leaves a direct conversation alone that is in use, or comes into use', async () => {
  const fay = 'fay@a.test'
  const gus = 'gus@a.test'
  const hal = 'hal@a.test'
  const logic = cluster.logicClient()
  await api.sendMessage({ from: fay, to: gus, text: 'today' })
  const used = await run(pair('D3', ['fay', 'gus'], old(700, 'Ugus')), {}, ['fay', 'gus'])
  expect(used).toMatchObject({ counts: { messages: 700 }, dropped: 0 })
  expect(used.plan.warnings.join()).toContain('archived groups: slack-d3')
  expect(await logic.latest([p2pSession(fay, gus)])).toMatchObject([{ msgid: 1 }])
  expect((await api.getGroup({ group: 'slack-d3' })).settings!.status).toBe('archived')

  const live = beforeCall(2, () => api.sendMessage({ from: fay, to: hal, text: 'now' }))
  await run(pair('D4', ['fay', 'hal'], old(1_002, 'Ufay')), live, ['fay', 'hal'])
  expect(await textsOf(hal, 'slack-d4')).toEqual(['old 1000', 'old 1001'])
  for (const uid of [gus, hal]) {
    const { conversations } = await api.listConversations({ uid })
    expect(conversations.map(({ unread }) => unread).sort()).toEqual([0, 1])
  }
})

it('a later export opens no live message to anyone, and leaves mentions unread', async () => {
  const first = [say(1, 'Ugus', 'gone'), say(2, 'Uann', 'old')]
  const write = () =>
    api.sendMessage({
      from: ann,
      group: 'pay',
      content: { text: 'today', mentions: [bob], files: [] }
    })
  const tooEarly = beforeCall(1, () =>
    expect(write()).rejects.toMatchObject({ code: 'GROUP_ARCHIVED' })
  )
  await run(closed('pay', ['ann', 'bob'], first), tooEarly, ['gus'])
  await write()
  const state = async () => (await lists())[1]!.find(({ group }) => group === 'pay')
  const unread = await state()
  expect(unread).toMatchObject({ unread: 1 })

  const later = closed(
    'pay',
    ['ann', 'bob'],
    [...first, say(3, 'Ufay', 'once'), say(4, 'Ubob', 'x')]
  )
  await run(later, {}, ['fay', 'gus'])
  await run(later, {}, ['fay', 'gus'])
  expect(await state()).toEqual(unread)
  await expect(textsOf('fay@a.test', 'pay')).rejects.toMatchObject({ code: 'NOT_MEMBER' })
  expect(await textsOf('gus@a.test', 'pay')).toEqual(['gone'])
  expect(await textsOf('fay@a.test', 'pay-slack')).toEqual(['once'])
  expect(await textsOf(bob, 'pay-slack')).toEqual(['once', 'x'])
})

it('a later export continues an unused group with its threads, as far as retention allows', async () => {
  const first = old(150, 'Uann')
  await run(closed('idle', ['ann'], first))
  const second = [...first, say(200, 'Ubob', 'reply', { thread_ts: ts(120) })]
  expect((await run(closed('idle', ['ann', 'bob'], second))).losses).toEqual([])
  const { messages } = await api.listMessages({ uid: bob, group: 'idle', limit: 200 })
  expect(messages.at(-1)!.thread).toBe(messages.find(({ text }) => text === 'old 120')!.msgid)

  const { plan } = await run(closed('idle', ['ann', 'bob'], old(680, 'Uann')), {
    confirm: async () => false
  })
  expect(plan.warnings.join()).toContain('archived groups: idle-slack')
})

it('an erasure during an import leaves no text of the user', async () => {
  const ida = 'ida@a.test'
  const importMessages: ApiCalls['importMessages'] = async request => {
    const call = api.importMessages(request)
    if (!request.last) {
      await expect.poll(() => textsOf(ann, 'slow'), { ...patient, interval: 1 }).not.toEqual([])
      await api.eraseUser({ uid: ida })
    }
    return await call
  }
  // The many reactions force the call to be split into many steps.
  const reactions = Array.from({ length: 400 }, (_, i) => ({ name: `r${i % 10}`, users: ['Ubob'] }))
  const messages = old(25, 'Uida').map(message => ({ ...message, reactions }))
  const { losses } = await run(
    closed('slow', ['ann', 'bob', 'ida'], messages),
    { api: { ...api, importMessages } },
    ['ida']
  )
  await expect
    .poll(() => api.getErasure({ uid: ida }), patient)
    .toMatchObject({ state: 'finished' })
  await expect.poll(async () => (await textsOf(ann, 'slow')).join(''), patient).toBe('')
  expect(losses.join()).toContain('USER_ERASED')
})

it('names accounts with a role, keeps guests, and keeps a third sender', async () => {
  await api.inviteAccount({ uid: "sean.o'neil@a.test", role: 'administrator' })
  const sean = { id: 'Us', name: 'sean', profile: { email: "Sean.O'Neil@a.test" } }
  const guest = (id: string) => ({ id, name: id, is_restricted: true })
  const { plan, dropped } = await run({
    'users.json': [sean, guest('Ug1')],
    ...pair('D5', ['s', 'g1'], [say(1, 'Us', 'hi'), { ts: ts(2), bot_id: 'B9', text: 'zoom' }])
  })
  expect(plan.warnings.join()).toContain("sean.o'neil@a.test (administrator; sean in Slack)")
  expect(dropped).toBe(0)
  expect(await textsOf("sean.o'neil@a.test", 'slack-d5')).toEqual(['hi', 'zoom'])
  expect((await api.listGuests({})).guests).toMatchObject([
    { uid: 'ug1@slack', state: 'invited', groups: ['slack-d5'] }
  ])
  expect((await api.getProfiles({ uids: ['ug1@slack'] })).profiles).toMatchObject([
    { state: 'invited' }
  ])
})

it('a later export with a day that an earlier one lacked fails, and so does not hide the loss', async () => {
  const channel = { 'channels.json': [{ id: 'C90', name: 'holes', members: ['Uann'] }] }
  const day = (number: number) => ({
    [`holes/2017-07-1${number}.json`]: [say(number * 86_400, 'Uann', `day ${number}`)]
  })
  await run({ ...channel, ...day(1), ...day(3) })
  expect(await run({ ...channel, ...day(1), ...day(2), ...day(3) })).toMatchObject({
    counts: { skipped: 2 },
    dropped: 1
  })
})

it('the history of a channel that has become private does not go into its open group', async () => {
  const channel = [{ id: 'C91', name: 'turned', members: ['Uann'] }]
  const first = { 'turned/2017-07-14.json': [say(1, 'Uann', 'public')] }
  await run({ 'channels.json': channel, ...first })
  await run({
    'groups.json': channel,
    ...first,
    'turned/2017-07-15.json': [say(9, 'Uann', 'private')]
  })
  const { owner } = await api.getGroup({ group: 'turned' })
  expect(await textsOf(owner, 'turned')).toEqual(['public'])
})

it('a user map names the account however it is spelled, and the plan shows pairs and merges', async () => {
  const joy = await api.inviteAccount({ uid: 'joy@a.test' })
  const users = [
    { id: 'Uk0', name: 'kim.old', deleted: true },
    ...Array.from({ length: 10 }, (_, i) => ({ id: `Ub${i}`, name: `b${i}`, is_bot: true })),
    { id: 'Uk1', name: 'kim' },
    { id: 'Uj', name: 'joy' }
  ]
  const withMap = (text: string) => run({ 'users.json': users }, { uids: readUserMap(text) })
  await expect(withMap('\njoy "Joy Lu"')).rejects.toThrow('line 2: Uj: nobody can sign in')
  await expect(withMap('joy joy')).rejects.toThrow(
    'line 1: joy has no account; did you mean joy@a.test'
  )
  await expect(withMap('slack,uid')).rejects.toThrow('line 1: the export has 0 users')
  const { plan } = await withMap('joy Joy@A.test\nkim.old -> <kim@a.test>\nUk1 KIM@a.test # new')
  expect(plan.pairs).toEqual([
    { slack: 'joy (Uj)', uid: joy.uid, state: 'matched' },
    { slack: 'kim.old (Uk0)', uid: 'kim@a.test', state: 'new' },
    { slack: 'kim (Uk1)', uid: 'kim@a.test', state: 'new' }
  ])
  expect(plan.merges).toEqual([{ uid: 'kim@a.test', slack: ['kim (Uk1)', 'kim.old (Uk0)'] }])
  const email = 'lou@a.test'
  await api.importUsers({
    source: 'irc',
    users: [
      { id: '1', email, deactivated: true },
      { id: '2', email }
    ]
  })
  const { profiles } = await api.getProfiles({ uids: ['kim@a.test', email] })
  expect(profiles.map(({ state }) => state)).toEqual(['invited', 'invited'])
})

/** Starts the import of a group through the API, and returns a function that sends a batch. */
async function groupImport(id: string) {
  const place = { source: 'irc', id }
  const { session } = await api.importConversation({ ...place, name: id, members: [ann, bob] })
  return async (messages: { position: number; [field: string]: unknown }[], last = false) => {
    const whole = messages.map(one => ({ from: ann, atMs: 1e12 + one.position * 1_000, ...one }))
    const { losses } = await api.importMessages({ ...place, session, last, messages: whole })
    return losses.map(({ position, part, code }) => `${position} ${part} ${code}`)
  }
}

it('skips a true replay, and reports other messages at positions that have passed', async () => {
  const send = await groupImport('replays')
  const first = [
    { position: 5, text: 'root', reactions: [{ emoji: '👍', uids: [bob] }] },
    { position: 7, text: 'reply', thread: 5 },
    { position: 8, text: 'plain' },
    { position: 9, text: 'last reply', thread: 5 }
  ]
  expect(await send(first)).toEqual([])
  for (const from of first.keys()) expect(await send(first.slice(from))).toEqual([])
  const other = [4, 5, 7, 9, 10].map(position => {
    return { position, text: 'other', ...(position % 2 === 1 && position > 5 && { thread: 5 }) }
  })
  expect(await send(other.toSpliced(3, 0, { ...first[2]!, from: bob } as never))).toEqual([
    '4 message MESSAGE_NOT_FOUND',
    ...[5, 7, 8, 9].map(position => `${position} message MESSAGE_ID_REUSED`)
  ])
})

it('keeps times in order, so that history by time misses nothing', async () => {
  const send = await groupImport('times')
  const atMs = 1e12
  await send([1, 2].map(position => ({ position, text: `m${position}`, atMs })))
  const late = { position: 3, text: 'm3', atMs: atMs - 3_600_000 }
  expect(await send([late], true)).toEqual(['3 time TIME_ADJUSTED'])
  expect(await send([late], true)).toEqual([])
  const client = cluster.client(bob)
  await client.connect()
  const { messages } = await client.history({ group: 'times' }, { sinceMs: atMs })
  expect(messages.map(({ text }) => text)).toEqual(expect.arrayContaining(['m1', 'm2', 'm3']))
})

it('imports notices, structured messages, bytes and unread state', async () => {
  const send = await groupImport('kinds')
  const messages = [
    { position: 1, text: 'order shipped', notice: true },
    { position: 2, text: 'a poll', customType: 'poll', fields: { votes: 2 }, unreadBy: [bob] },
    { position: 3, data: Buffer.from([1, 2]), unreadBy: [bob] }
  ]
  expect(await send(messages.slice(0, 2))).toEqual([])
  expect(await send(messages, true)).toEqual([])
  expect(await messagesOf(bob, 'kinds')).toMatchObject([
    { text: 'order shipped', notice: true },
    { content: { customType: 'poll', fields: { votes: 2 } } },
    { data: expect.objectContaining({ length: 2 }) }
  ])
  const unread = (await lists()).map(all => all.find(({ group }) => group === 'kinds')?.unread)
  expect(unread.slice(0, 2)).toEqual([0, 2])
})

it('the command fails if it drops history', async () => {
  await run({ 'lost/2017-07-14.json': old(1, 'Uann') }, { confirm: async () => false })
  const cli = new CommandLine(cluster.directory, cluster.directory, patient.timeout)
  const path = join(cluster.directory, 'export.zip')
  const { code, stdout, stderr } = await cli.run(
    'user',
    'import',
    'slack',
    path,
    '--yes',
    '--report',
    `${path}.txt`
  )
  expect(stdout).toContain('lost/2017-07-14.json')
  expect(stderr).toContain('IMPORT_INCOMPLETE')
  expect(code).toBe(1)
})

it('a restored cluster continues an import, and takes new conversations', async () => {
  await run(closed('kept', ['ann'], old(2, 'Uann')))
  const backupDirectory = join(cluster.directory, 'backup')
  const cli = new CommandLine(cluster.directory, cluster.directory, patient.timeout)
  await cli.json('backup', 'create', backupDirectory)
  const layout = await withEntryPoint(['s1', 's2'])
  const config = { ...layout, nodes: oneNode(layout), entry: { signIn: 'accounts' } }
  const configFile = join(cluster.directory, 'restored.yaml')
  writeFileSync(configFile, JSON.stringify(config))
  const dataDirectory = mkdtempSync(join(tmpdir(), 'ringset-restored-'))
  await restoreBackup({ backupDirectory, configFile, dataDirectory })
  const restored = await TestCluster.startIn(dataDirectory, configFile)
  onTestFinished(() => restored.close())
  await restored.open()

  const { api } = restored.cluster.control
  const imports = [
    [closed('kept', ['ann'], old(3, 'Uann')), { group: 'kept' }],
    [closed('fresh', ['ann', 'zed'], old(3, 'Uzed')), { group: 'fresh' }],
    [pair('D9', ['ann', 'zed'], old(3, 'Uzed')), { to: 'zed@a.test' }]
  ] as const
  for (const [files, conversation] of imports) {
    expect((await run(files, { api }, ['zed'])).losses).toEqual([])
    const { messages } = await api.listMessages({ uid: ann, ...conversation })
    const texts = messages.map(({ text }) => text).filter(text => text.startsWith('old'))
    expect(texts).toEqual(['old 0', 'old 1', 'old 2'])
  }
})
