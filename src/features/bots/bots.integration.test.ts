import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { silentLog } from '@ringset/base'
import type { ApiCalls } from '@ringset/net/rpc'
import { freePorts } from '@ringset/operations/launch'
import { groupSession } from '@ringset/protocol'
import { createClient } from '@ringset/sdk/client'
import {
  type BasicClient,
  Bots,
  Personal,
  type StreamedMessage
} from '@ringset/sdk/internal/client'
import type { PublicEvent } from '@ringset/services/foundation'
import { startWithFront } from '@ringset/test/support/bot-cluster.ts'
import { BotReceiver } from '@ringset/test/support/bot-receiver.ts'
import { launchBrowser } from '@ringset/test/support/browser.ts'
import { eventually } from '@ringset/test/support/eventually.ts'
import { visit } from '@ringset/test/support/page-person.ts'
import { programPath } from '@ringset/test/support/programs.ts'
import { withoutDuplicates } from '@ringset/test/support/receivers.ts'
import { threeNodes } from '@ringset/test/support/test-cluster.ts'
import type { Browser } from '@ringset/tools/playwright.ts'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'

let site: Awaited<ReturnType<typeof startWithFront>>
let api: ApiCalls
let browser: Browser
const servers: Server[] = []
const children: ChildProcess[] = []
const clients: BasicClient[] = []
const patient = { timeout: 30_000 }

beforeAll(async () => {
  ;[site, browser] = await Promise.all([
    startWithFront(threeNodes, {
      linkPreviews: { allowedNetworks: ['127.0.0.1'] },
      retention: { maxCount: 20, graceMs: 0 }
    }),
    launchBrowser()
  ])
  api = site.test.cluster.control.api
})
afterAll(async () => {
  for (const child of children) child.kill('SIGKILL')
  for (const server of servers) server.close().closeAllConnections()
  await Promise.all([browser?.close(), ...clients.map(client => client.close())])
  await site?.test.close()
})

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1')
  servers.push(server)
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function connected(uid: string): Promise<BasicClient> {
  const client = createClient({
    uid,
    token: site.test.token(uid),
    entry: site.entry,
    log: silentLog
  })
  clients.push(client)
  await client.connect()
  return client
}

/** A bot in a new group named after it, with `ann` as the owner. */
async function botIn(group: string, members: string[] = [], webhookUrl?: string) {
  const secrets = await api.createBot({ uid: group, webhookUrl })
  await api.createGroup({ group, owner: 'ann', members: [secrets.uid, ...members] })
  const call = async (method: string, request: object) => {
    const init = {
      method: 'POST',
      headers: { authorization: `Bearer ${secrets.key}` },
      body: JSON.stringify(request)
    }
    return (await (await fetch(`${site.url}/v1/${method}`, init)).json()) as Record<string, unknown>
  }
  return { ...secrets, group, call }
}

async function post(url: string, body: string | URLSearchParams = '{"text":"a"}') {
  const answer = await fetch(url, { method: 'POST', body })
  return answer.ok ? await answer.text() : answer.status
}

const textsIn = async (group: string) =>
  (await api.listMessages({ uid: 'ann', group })).messages.map(message => message.text)

it('the key of a bot acts only as that bot, with the permissions of a user', async () => {
  const { uid, group, call } = await botIn('thief')
  await api.createGroup({ group: 'secret', owner: 'ann' })
  const { msgid } = await api.sendMessage({ from: 'ann', group, text: 'mine' })
  const { session } = await api.sendMessage({ from: 'ann', to: 'bob', text: 'private' })
  const file = { name: 'a.txt', type: 'text/plain', sizeBytes: 2 }
  const { id, url } = await api.createUpload({ from: 'ann', session, ...file })
  const put = async (to: string) =>
    (
      await fetch(to, {
        method: 'PUT',
        headers: { 'content-type': 'application/octet-stream' },
        body: 'hi'
      })
    ).status
  expect([await put(url.replace(/.{8}$/, '00000000')), await put(url), await put(url)]).toEqual([
    404, 204, 409
  ])
  await api.sendMessage({
    from: 'ann',
    session,
    content: { text: '', mentions: [], files: [{ id, ...file }] }
  })
  for (const [method, request, code] of [
    ['send-message', { group, text: 'x' }, undefined],
    ['send-message', { to: 'ann', text: 'x' }, undefined],
    ['send-message', { from: 'ann', group, text: 'x' }, 'FORBIDDEN'],
    ['send-message', { group, text: 'x', notice: true }, 'FORBIDDEN'],
    ['send-message', { group, content: { text: 'x', mentionsAll: true } }, 'NOT_ADMIN'],
    ['send-message', { session, text: 'x' }, 'FORBIDDEN'],
    ['send-message', { group: 'secret', text: 'x' }, 'NOT_MEMBER'],
    ['stream-message', { group: 'secret', id: 'x' }, 'NOT_MEMBER'],
    ['stream-message', { session, id: 'x' }, 'FORBIDDEN'],
    ['create-upload', { group: 'secret', ...file }, 'NOT_MEMBER'],
    ['recall-message', { group, msgid }, 'NOT_AUTHOR'],
    ['edit-message', { group, msgid, text: 'x' }, 'NOT_AUTHOR'],
    ['edit-message', { group, msgid: msgid + 1, text: 'y' }, undefined],
    ['list-messages', { uid: 'ann', session }, 'FORBIDDEN'],
    ['list-messages', { uid, session }, 'FORBIDDEN'],
    ['list-messages', { uid, group: 'secret' }, 'NOT_MEMBER'],
    ['list-reactors', { uid, session, msgid: 1, emoji: '👍' }, 'FORBIDDEN'],
    ['list-group-members', { group: 'secret' }, 'NOT_MEMBER'],
    ['get-file-address', { session, id }, 'FILE_NOT_FOUND'],
    ['set-bot-commands', { uid: 'other:bot' }, 'FORBIDDEN']
  ] as const) {
    expect
      .soft((await call(method, request)).code, `${method} ${JSON.stringify(request)}`)
      .toBe(code)
  }
  await api.updateProfile({ uid: 'human:bot' })
  await expect(api.createBot({ uid: 'human' })).rejects.toMatchObject({ code: 'ACCOUNT_EXISTS' })

  const others = [await botIn('banned'), await botIn('deleted')]
  const addressOf = async (bot: { call: typeof call }) =>
    `${(await bot.call('create-upload', { to: 'ann', ...file })).url}`
  expect(await put(await addressOf({ call }))).toBe(204)
  const addresses = await Promise.all([{ call }, ...others].map(addressOf))
  await Promise.all([
    api.updateBot({ uid, newKey: true }),
    api.banUser({ uid: 'banned:bot' }),
    api.deleteBot({ uid: 'deleted' })
  ])
  expect(await Promise.all(addresses.map(put))).toEqual([404, 404, 404])
  for (const one of [{ call }, ...others]) {
    await expect
      .poll(() => one.call('get-key', {}), patient)
      .toMatchObject({ code: 'API_KEY_INVALID' })
  }
  expect((await api.listBots({})).bots.map(bot => bot.uid)).toEqual(['banned:bot', uid])
})

it('a deleted bot leaves its handle to a new bot, but not its uid', async () => {
  const { uid } = await api.createBot({ uid: 'pilot', name: 'Pilot' })
  await api.deleteBot({ uid })
  for (const call of [api.createBot, api.unbanUser, api.issueToken]) {
    await expect(call({ uid })).rejects.toMatchObject({ code: 'UID_RETIRED' })
  }
  expect((await api.getProfiles({ uids: [uid] })).profiles).toMatchObject([{ name: 'Pilot' }])
  await api.updateProfile({ uid: (await api.createBot({ uid: 'pilot2' })).uid, handle: 'pilot' })
})

it('a webhook gets only the conversations of its bot, in order, even after failures', async () => {
  const events: PublicEvent[] = []
  let failures = 1
  const url = await serve(async (request, response) => {
    const body = JSON.parse(await text(request))
    if (failures-- > 0) response.statusCode = 500
    else events.push(...body.data)
    response.end()
  })
  const { uid, group, call } = await botIn('hooked', [], url)
  await call('set-bot-commands', { commands: [{ name: 'ship' }] })
  const say = (place: object, text: string) => api.sendMessage({ from: 'ann', ...place, text })
  await say({ to: 'bob' }, 'between others')
  await call('send-message', { group, text: 'own' })
  const { msgid } = await say({ group }, '/ship it')
  await api.addReaction({ uid: 'ann', group, msgid, emoji: '👍' })
  const content = { replyTo: msgid, fields: { order: [7] } }
  await api.sendMessage({
    from: 'ann',
    group,
    content: { text: 'reply', mentions: [], files: [], ...content }
  })
  await api.removeGroupMembers({ group, uids: [uid] })
  await say({ group }, 'while outside')
  await api.addGroupMembers({ group, uids: [uid] })
  await say({ group }, 'back')
  const received = () =>
    withoutDuplicates(events).flatMap(({ type, data }) => (type === 'message.created' ? data : []))
  const expected = [
    { text: '/ship it', command: { name: 'ship', text: 'it' } },
    { text: 'reply', content },
    { text: 'back' }
  ]
  await expect.poll(received, patient).toMatchObject(expected)
  await say({ to: uid }, 'direct')
  await expect.poll(received, patient).toMatchObject([...expected, { text: 'direct' }])
})

it('an incoming webhook needs its secret, and ends with the permissions of its creator', async () => {
  const group = 'ops/数据'
  await api.createGroup({ group, owner: 'ann', members: ['eve'] })
  const ann = new Bots(await connected('ann'))
  const eve = new Bots(await connected('eve'))
  await expect(eve.createWebhook(group, 'CI')).rejects.toMatchObject({ code: 'FORBIDDEN' })
  await api.setGroupRole({ group, uids: ['eve'], role: 'admin' })
  const own = await ann.createWebhook(group, 'CI')
  const other = await eve.createWebhook(group, 'Spam')
  expect(await post(other.url)).toBe('ok')
  expect(
    await post(own.url, new URLSearchParams({ payload: '{"text":"*b*","channel":"secret"}' }))
  ).toBe('ok')
  expect([await post(`${own.url}x`), await post(own.url, '{'), await post(own.url, '{}')]).toEqual([
    403, 400, 400
  ])
  await api.updateGroup({ group, settings: { posting: 'admins' } })
  const senders = (await api.listMessages({ uid: 'ann', group })).messages.map(({ from }) => from)
  await api.setGroupRole({ group, uids: senders, role: 'admin' })
  await api.setGroupRole({ group, uids: ['eve'], role: 'member' })
  expect(await post(other.url)).toBe(403)
  await api.updateGroup({ group, settings: { posting: 'members' } })
  await api.banUser({ uid: 'eve' })
  await ann.removeWebhook(group, own.id)
  expect([await post(own.url), await post(other.url)]).toEqual([403, 403])
  expect(await ann.webhooks(group)).toMatchObject([{ name: 'Spam', isActive: false }])
  expect(await textsIn(group)).toEqual(['a', '**b**'])
  await api.addGroupMembers({ group, uids: ['heir'] })
  await api.leaveGroup({ group, uid: 'ann' })
  expect((await api.getGroup({ group })).owner).toBe('heir')
})

it('an admin takes over the webhooks of a deactivated person, but not of a former member', async () => {
  const group = 'handover'
  const others = ['erased', 'removed', 'leaver']
  await api.createGroup({ group, owner: 'gone', members: ['ann', ...others] })
  await api.setGroupRole({ group, uids: ['ann', ...others], role: 'admin' })
  const urls: string[] = []
  for (const uid of ['gone', ...others])
    urls.push((await new Bots(await connected(uid)).createWebhook(group, uid)).url)
  const postAll = () => Promise.all(urls.map(url => post(url)))
  await api.eraseUser({ uid: 'erased' })
  await expect.poll(async () => (await api.getErasure({ uid: 'erased' })).state).toBe('finished')
  await expect(api.addGroupMembers({ group, uids: ['erased'] })).rejects.toMatchObject({
    code: 'UID_RETIRED'
  })
  await api.removeGroupMembers({ group, uids: ['removed'] })
  await api.leaveGroup({ group, uid: 'leaver' })
  await api.deactivateUser({ uid: 'gone' })
  expect(await postAll()).toEqual(['ok', 403, 403, 403])
  expect(await new Bots(await connected('ann')).webhooks(group)).toMatchObject([
    { createdBy: 'gone', managedBy: 'ann', isActive: true },
    ...others.map(createdBy => ({ createdBy, isActive: false }))
  ])
})

it('a webhook mentions members, and names the mentions that reach no one', async () => {
  const group = 'alerted'
  await api.createGroup({ group, owner: 'ann', members: ['pager', 'oncall'] })
  await api.setGroupRole({ group, uids: ['pager'], role: 'admin' })
  const { url } = await new Bots(await connected('pager')).createWebhook(group, 'Alerts')
  const unreached = async (text: string) =>
    (await fetch(url, { method: 'POST', body: JSON.stringify({ text }) })).headers.get(
      'ringset-not-notified'
    )
  expect([await unreached('<!channel> down'), await unreached('<@oncall> <@U123456>')]).toEqual([
    null,
    'U123456'
  ])
  await api.setGroupRole({ group, uids: ['pager'], role: 'member' })
  expect(await unreached('<!here> up')).toBe('channel')
  const oncall = await connected('oncall')
  await expect
    .poll(async () => (await oncall.conversations()).items)
    .toMatchObject([{ unread: 3, unreadMentions: 2 }])
})

it('a webhook and the entry point store a text unchanged, or refuse it', async () => {
  const group = 'encodings'
  await api.createGroup({ group, owner: 'ann' })
  const ann = await connected('ann')
  await expect(new Bots(ann).createWebhook(group, 'a\ud83d')).rejects.toThrow('surrogate')
  const { url } = await new Bots(ann).createWebhook(group, 'Old')
  const send = async (bytes: string, type = 'application/json', to = url) => {
    const headers = { 'content-type': type, authorization: `Bearer ${site.test.token('ann')}` }
    return (await fetch(to, { method: 'POST', headers, body: Buffer.from(bytes, 'latin1') })).status
  }
  const form = 'application/x-www-form-urlencoded'
  const [json, field] = ['{"text": "Grüße"}', 'a=1&payload=%7B%22text%22%3A+%22Gr%FC%DFe%22%7D']
  const named = JSON.stringify({ group, name: 'Grüße' })
  const refused = [
    send(json),
    send(field, form),
    send('{"text": "\\ud83d"}'),
    send(named, undefined, `${site.entry}/v1/create-webhook`)
  ]
  expect(await Promise.all(refused)).toEqual([400, 400, 400, 400])
  await send(json, 'application/json; charset=iso-8859-1')
  await send(field, `${form}; charset="ISO-8859-1"`)
  await send('payload={"text": "Gr%C3%BC\xc3\x9fe"}', form)
  await send('{"text": 1234567890123456789}')
  expect(await textsIn(group)).toEqual(['Grüße', 'Grüße', 'Grüße', '1234567890123456789'])
})

it('a stream joins the halves of an emoji, and refuses a half that stays alone', async () => {
  const { group, call } = await botIn('halves')
  const seen: string[] = []
  const show = (streams: StreamedMessage[]) => seen.push(...streams.map(({ text }) => text))
  onTestFinished(new Bots(await connected('ann')).watchStreams(groupSession(group), show))
  const send = async (index: number, text: string, last = false) =>
    (await call('stream-message', { group, id: 'a', index, text, last })).code
  expect([await send(0, 'a\ud83d'), await send(0, 'a\ud83d')]).toEqual([undefined, undefined])
  await expect.poll(() => seen).toContain('a')
  expect([await send(1, 'b'), await send(1, '', true)]).toEqual(['BAD_REQUEST', 'BAD_REQUEST'])
  await send(1, '')
  await send(2, '\ude00\ud83d')
  await expect.poll(() => seen).toContain('a😀')
  await send(3, '\ude01', true)
  expect(await textsIn(group)).toEqual(['a😀😁'])
})

it('the sign-out of a bot revokes its key, and is refused where it could not', async () => {
  const { uid, group, call } = await botIn('leaked')
  const send = async () => (await call('send-message', { group, text: 'a' })).code
  expect(await send()).toBeUndefined()
  await expect(site.test.logicClient().signOut(uid)).rejects.toThrow('server API')
  await api.signOutUser({ uid })
  await expect.poll(send).toBe('API_KEY_INVALID')
  const { key } = await api.updateBot({ uid, newKey: true })
  const init = { method: 'POST', headers: { authorization: `Bearer ${key}` } }
  expect((await fetch(`${site.url}/v1/get-key`, init)).status).toBe(200)
  await new Bots(await connected('ann')).createWebhook(group, 'Alerts')
  const { members } = await api.listGroupMembers({ group })
  const webhook = members.find(member => member.uid.startsWith('hook:'))!
  await expect(api.signOutUser({ uid: webhook.uid })).rejects.toThrow('remove or ban it')
})

it('a piece or the id of a stream that is reused with other content is refused', async () => {
  const { group, call } = await botIn('repeater')
  const send = async (id: string, index: number, text: string, rest = {}) =>
    (await api.streamMessage({ from: 'repeater:bot', group, id, index, text, ...rest })).sent
  const expectRefusal = (...piece: Parameters<typeof send>) =>
    expect(send(...piece)).rejects.toMatchObject({ code: 'IDEMPOTENCY_KEY_REUSED' })
  const last = { last: true }
  await send('a', 0, 'Do not ')
  expect(await call('stream-message', { group, id: 'a', text: 'You may ' })).toMatchObject({
    code: 'IDEMPOTENCY_KEY_REUSED'
  })
  await expectRefusal('a', 0, 'Do not ', { replyTo: 1 })
  for (let index = 1; index < 40; index++) await send('a', index, '')
  await send('a', 0, 'Do not ')
  await expectRefusal('a', 0, 'You may ')
  await expectRefusal('a', 39, '', last)
  const sent = await send('a', 40, 'delete it.', last)
  expect(await send('a', 40, 'delete it.', last)).toEqual(sent)
  await expectRefusal('a', 40, 'keep it.', last)
  await expectRefusal('a', 0, 'Another message', last)
  expect(await textsIn(group)).toEqual(['Do not delete it.'])
})

it('a webhook of a bot gets a gap for the messages that retention has deleted', async () => {
  const receiver = await new BotReceiver().start()
  onTestFinished(() => receiver.close())
  receiver.isDown = true
  const { group } = await botIn('forgetful', [], receiver.url)
  const ann = await connected('ann')
  const session = groupSession(group)
  const { msgid } = await ann.send(session, 'deleted')
  for (const text of [...Array(30).fill('filler'), 'kept']) await ann.send(session, text)
  await expect.poll(() => textsIn(group), patient).not.toContain('deleted')
  receiver.isDown = false
  await expect.poll(() => receiver.texts(), patient).toContain('kept')
  // An in-flight request may have arrived before the gap.
  const missed = receiver.events.findIndex(({ type }) => type === 'conversation.interrupted')
  const [before, gap, next] = [-1, 0, 1].map(offset => receiver.events[missed + offset]?.data)
  expect(gap).toMatchObject({ after: before?.msgid ?? 0, msgid: Number(next?.msgid) - 1 })
  expect(gap!.msgid).toBeGreaterThanOrEqual(msgid)
})

async function fireAlert(webhookUrl: string): Promise<void> {
  const { directory } = site.test
  const file = join(directory, 'alerts.json')
  const address = `127.0.0.1:${(await freePorts(1))[0]}`
  const receivers = [{ name: 'team', slack_configs: [{ api_url: webhookUrl, channel: '#alerts' }] }]
  writeFileSync(
    file,
    JSON.stringify({
      route: { receiver: 'team', group_by: ['alertname'], group_wait: '0s' },
      receivers
    })
  )
  const words = [
    `--config.file=${file}`,
    `--storage.path=${directory}`,
    `--web.listen-address=${address}`,
    '--cluster.listen-address='
  ]
  children.push(spawn(programPath('Alertmanager'), words, { stdio: 'ignore' }))
  const body = JSON.stringify([{ labels: { alertname: 'DiskFull', instance: 'db1' } }])
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
  await expect
    .poll(async () => (await fetch(`http://${address}/api/v2/alerts`, init)).status, patient)
    .toBe(200)
}

it('a link is fetched only for the sender of a stored message that has it', async () => {
  const [pia, quin] = await Promise.all([connected('pia'), connected('quin')])
  const fetched: string[] = []
  let beforeAnswer = async (): Promise<void> => {}
  const origin = await serve(async ({ url }, response) => {
    fetched.push(url!)
    await beforeAnswer()
    response.writeHead(200, { 'content-type': 'text/html' }).end('<title>Trails</title>')
  })
  const add = (client: BasicClient, sent: { session: string; msgid: number }, path: string) =>
    new Personal(client).addPreview(sent, origin + path)
  const shown = async ({ msgid }: { msgid: number }) =>
    (await pia.history({ to: 'quin' })).messages.find(message => message.msgid === msgid)!
  const sent = await pia.send({ to: 'quin' }, `<${origin}/once> ${origin}/a`)
  for (const path of ['/once', '/draft']) expect(await add(pia, sent, path)).toBeUndefined()
  expect(await add(pia, { ...sent, msgid: 99 }, '/a')).toBeUndefined()
  expect(await add(quin, sent, '/a')).toBeUndefined()
  expect(fetched).toEqual([])

  const preview = { url: `${origin}/a`, title: 'Trails', description: '' }
  for (let i = 0; i < 2; i++) expect(await add(pia, sent, '/a')).toEqual(preview)
  expect(await shown(sent)).toMatchObject({ content: { preview }, editedAtMs: undefined })
  expect(fetched).toEqual(['/a'])

  const edited = await pia.send({ to: 'quin' }, `${origin}/b`)
  beforeAnswer = () => pia.edit({ to: 'quin' }, edited.msgid, 'no link')
  await add(pia, edited, '/b')
  expect((await shown(edited)).content).toEqual({ text: 'no link' })
})

it('the page creates a webhook for Alertmanager, and shows the stream of the example bot', async () => {
  let model: ServerResponse | undefined
  const modelUrl = await serve((_, response) => {
    model = response
  })
  const [port] = await freePorts(1)
  const { key, webhookSecret, group } = await botIn('helper', ['bob'], `http://127.0.0.1:${port}`)
  const env = {
    ...process.env,
    PORT: `${port}`,
    BOT_KEY: key,
    BOT_WEBHOOK_SECRET: webhookSecret,
    RINGSET_API: site.url,
    OPENAI_BASE_URL: modelUrl
  }
  const bot = spawn(process.execPath, ['docs/examples/llm-bot.ts'], { env })
  children.push(bot)
  const problems: string[] = []
  const open = async (uid: string, isPhone: boolean) => {
    const person = await visit(browser, site.entry, problems, { isPhone })
    await person.signIn(uid)
    await person.listed(new RegExp(group)).click()
    return person
  }
  const [ann] = await Promise.all([open('ann', false), once(bot.stdout, 'data')])
  await ann.choose('Members and settings', 'Incoming webhooks')
  await ann.page.getByLabel('Sender name').fill('Alerts')
  await ann.picture('webhook-form')
  await ann.choose('Create webhook')
  await fireAlert(await ann.page.getByLabel('Webhook URL').inputValue())
  await ann.picture('webhook')
  expect(await ann.violations()).toEqual([])
  while ((await ann.dialog.count()) > 0) await ann.page.keyboard.press('Escape')
  await ann.message('[FIRING:1] DiskFull (db1)').getByText('Bot', { exact: true }).waitFor()

  await ann.field.fill('/a')
  const option = ann.page.getByRole('option', { name: '/ask Ask the model' })
  await option.waitFor()
  await ann.picture('command')
  await option.click()
  await ann.page.keyboard.type('why?\n')
  await expect.poll(() => model !== undefined, patient).toBe(true)
  const generate = (content: string) =>
    model!.write(`data: ${JSON.stringify({ choices: [{ delta: { content } }] })}\n\n`)
  generate('The disk ')
  await ann.sees('The disk')
  const bob = await open('bob', true)
  await bob.sees('The disk')
  generate('is **full**.')
  await bob.sees('The disk is full.')
  await bob.picture('stream')
  model!.end('data: [DONE]\n\n')
  await bob.message('The disk is full.').waitFor()
  await bob.page.getByText('writing…').waitFor({ state: 'detached' })

  await api.streamMessage({ from: 'helper:bot', group, id: 'dies', text: 'Delete', idleSeconds: 1 })
  await ann.sees('The bot did not finish this message.')
  await ann.picture('interrupted')
  await expect(
    api.streamMessage({ from: 'helper:bot', group, id: 'dies', index: 1 })
  ).rejects.toMatchObject({ code: 'STREAM_ENDED' })
  expect((await textsIn(group)).slice(1)).toEqual([
    '/ask why?',
    'The disk is **full**.',
    'Delete […]'
  ])
  expect(problems).toEqual([])
  await browser.close()
})

it('a stream reaches only members, also of a large group, and survives a failover', async () => {
  const readers = [...(await site.test.usersOf('s1', 1)), ...(await site.test.usersOf('s2', 1))]
  const { group, call } = await botIn('writer', [
    ...readers,
    ...Array.from({ length: 60 }, (_, i) => `m${i}`)
  ])
  const session = groupSession(group)
  const seen = new Map<string, StreamedMessage[]>()
  const signalled = new Set<string>()
  for (const uid of [...readers, 'outsider']) {
    const client = await connected(uid)
    client.on('signal', () => void signalled.add(uid))
    onTestFinished(new Bots(client).watchStreams(session, streams => seen.set(uid, streams)))
  }
  const pieces = [...Array.from({ length: 55 }, (_, i) => `${i} 😀 `), '长'.repeat(2_000), 'end']
  const send = (index: number, last = false) =>
    eventually('the piece is accepted', patient.timeout, async () => {
      const answer = await call('stream-message', {
        group,
        id: 'a',
        index,
        text: pieces[index],
        last,
        idleSeconds: 300
      })
      return answer.retry ? undefined : answer
    })
  for (const index of pieces.keys()) {
    if (index === 50) await site.test.killLeader(await site.test.setOf(group))
    expect(await send(index)).toEqual({})
  }
  await send(3)
  const whole = pieces.join('')
  await expect
    .poll(() => readers.map(uid => seen.get(uid)?.[0]?.text), patient)
    .toEqual([whole, whole])
  expect([...signalled].sort()).toEqual(readers.sort())
  expect(await clients.at(-1)!.request('POST', 'list-streams', { body: { session } })).toEqual({
    streams: []
  })
  expect(await textsIn(group)).toEqual([])
  const end = await send(pieces.length, true)
  expect(await send(pieces.length, true)).toEqual(end)
  expect(await textsIn(group)).toEqual([whole])
  await expect.poll(() => [...seen.values()].flat(), patient).toEqual([])
})
