import { entryPointsOf } from '@ringset/operations/testing'
import { Files, Push, Schedule } from '@ringset/sdk/client'
import type { BasicClient, Message } from '@ringset/sdk/internal/client'
import { allowLoopback, PushEndpoint } from '@ringset/test/support/push-endpoint.ts'
import { TestCluster } from '@ringset/test/support/test-cluster.ts'
import { afterAll, beforeAll, expect, it } from 'vitest'

let test: TestCluster
let endpoint: PushEndpoint
let entry: string[]
const poll = <T>(read: () => T) => expect.poll(read, { timeout: 90_000, interval: 200 })
const now = () => ({ atMs: Date.now() })
const tomorrow = () => ({ atMs: Date.now() + 86_400_000 })
const api = () => test.cluster.control.api

async function online(uid: string): Promise<BasicClient> {
  const client = test.client(uid, { entry })
  await client.connect()
  return client
}

const messagesIn = async (client: BasicClient, session: string): Promise<readonly Message[]> =>
  (await client.history(session, { newest: 100 })).messages

beforeAll(async () => {
  endpoint = await PushEndpoint.start()
  test = await TestCluster.startOnThree({
    ...allowLoopback,
    push: { delayMs: 0, pauseMs: 0 }
  })
  entry = (await entryPointsOf(test.cluster.control))!
})
afterAll(async () => {
  endpoint?.close()
  await test?.close()
})

it('a reminder notifies a device that is off, and has no text of its message', async () => {
  const ann = test.client('ann', { entry })
  const push = new Push({ deviceId: 'phone', request: ann.request.bind(ann) })
  await push.subscribe(endpoint.subscription('phone'))
  const { session, msgid } = await api().sendMessage({ from: 'ann', to: 'zoe', text: 'salary' })
  await new Schedule(ann).remind({ text: 'answer', about: { session, msgid } }, now())
  await poll(() => endpoint.payloadsOf('phone')).toMatchObject([
    { session: 'p2p/ann/ann', unread: 1 }
  ])
  await ann.connect()
  const [reminder] = await messagesIn(ann, 'p2p/ann/ann')
  expect(reminder).toMatchObject({
    text: '⏰ answer',
    isReminder: true,
    content: { fields: { session, msgid } }
  })
  expect(Buffer.from(reminder!.body).includes('salary')).toBe(false)
})

it('a message has the permissions of its time, and marks nothing as read', async () => {
  const [bob, cid] = await Promise.all([online('bob'), online('cid')])
  const schedule = new Schedule(bob)
  let counts: number[] = []
  bob.on('conversation', ({ session, unread, unreadMentions }) => {
    if (session === 'group/kept') counts = [unread, unreadMentions]
  })
  const ids: string[] = []
  for (const group of ['kept', 'removed', 'muted']) {
    await cid.group(group).create({ members: ['bob'] })
    ids.push((await schedule.send({ group }, `to ${group}`, tomorrow())).id)
  }
  await cid.send({ group: 'kept' }, { text: 'look', mentions: ['bob'] })
  await cid.group('removed').remove(['bob'])
  await api().muteGroupMembers({ group: 'muted', uids: ['bob'] })
  await expect(schedule.send({ group: 'removed' }, 'a', tomorrow())).rejects.toMatchObject({
    code: 'NOT_MEMBER'
  })
  await schedule.change(ids[0]!, { time: now() })
  await schedule.change(ids[2]!, { time: now() })
  await poll(() => schedule.list()).toMatchObject([
    { state: 'failed', error: 'MEMBER_MUTED', content: { text: 'to muted' } },
    { state: 'waiting' }
  ])
  await poll(() => messagesIn(bob, 'p2p/bob/bob')).toMatchObject([
    { content: { fields: { id: ids[2] } } }
  ])
  await poll(() => messagesIn(bob, 'group/kept')).toMatchObject([
    {},
    { from: 'bob', isDeferred: true }
  ])
  await poll(() => counts).toEqual([1, 1])
  const { items } = await bob.conversations()
  expect(items.find(one => one.session === 'group/kept')).toMatchObject({
    unread: 1,
    unreadMentions: 1
  })
  await expect(schedule.cancel(ids[0]!)).rejects.toMatchObject({ code: 'ALREADY_SENT' })
  await expect(new Schedule(cid).cancel(ids[1]!)).rejects.toMatchObject({
    code: 'SCHEDULED_NOT_FOUND'
  })
})

it('a message takes its files along', async () => {
  const [dan, eve] = await Promise.all([online('dan'), online('eve')])
  const session = 'p2p/dan/eve'
  const file = await new Files(dan).upload(session, new Blob(['a']), { name: 'a.txt' })
  const body = { text: '', files: [file] }
  await expect(new Schedule(eve).send(session, body, now())).rejects.toMatchObject({
    code: 'FILE_NOT_ATTACHABLE'
  })
  await new Schedule(dan).send(session, body, now())
  await poll(() => messagesIn(eve, session)).toMatchObject([{ content: body }])
  expect(await (await new Files(eve).download(session, file)).text()).toBe('a')
})

it('messages that share a file each get their own', async () => {
  const hal = await online('hal')
  const session = 'p2p/hal/hal'
  const [files, schedule] = [new Files(hal), new Schedule(hal)]
  const body = { text: '', files: [await files.upload(session, new Blob(['a']), { name: 'a' })] }
  const sendNow = async ({ id }: { id: string }) => {
    await schedule.change(id, { time: now() })
    const item = async () => (await schedule.list()).find(one => one.id === id)
    await poll(async () => (await item())?.state).not.toBe('waiting')
    expect((await item())?.error).toBeUndefined()
    const sent = (await messagesIn(hal, session)).at(-1)!
    expect(await (await files.download(session, sent.content.files![0]!)).text()).toBe('a')
    return sent
  }
  const first = await schedule.send(session, body, tomorrow())
  const second = await schedule.send(session, body, tomorrow())
  await api().recallMessage({ from: 'hal', session, msgid: (await sendNow(first)).msgid })
  await sendNow(second)
})

it('the server API takes local times, and an erasure deletes the schedule', async () => {
  const uid = 'fay'
  const localTime = `${new Date(Date.now() + 2 * 86_400_000).toISOString().slice(0, 10)}T09:00`
  const time = { localTime, timeZone: 'Asia/Shanghai' }
  const { id, atMs } = await api().scheduleMessage({ from: uid, to: 'gus', text: 'hi', ...time })
  expect(atMs).toBe(Date.parse(`${localTime}+08:00`))
  await api().updateScheduled({ uid, id, text: 'hello' })
  await api().cancelScheduled({
    uid,
    id: (await api().createReminder({ uid, text: 'a', ...time })).id
  })
  expect((await api().listScheduled({ uid })).items).toMatchObject([
    { id, atMs, content: { text: 'hello' } }
  ])
  expect(JSON.stringify(await test.logicClient().exportUser(uid))).toContain(
    '"content":{"text":"hello"}'
  )
  await api().eraseUser({ uid, exact: true })
  await poll(async () => (await api().listScheduled({ uid })).items).toEqual([])
})

it('each message is sent once while a leader fails', async () => {
  const uids = Array.from({ length: 12 }, (_, i) => `u${i}`)
  const owner = await online('owner')
  await owner.group('all').create({ members: uids })
  const texts = uids.flatMap(uid => [0, 1, 2, 3].map(i => `${uid} ${i}`))
  const { atMs } = now()
  let hasSent = false
  owner.on('message', () => {
    hasSent = true
  })
  await Promise.all(
    texts.map((text, i) =>
      api().scheduleMessage({ from: text.split(' ')[0]!, group: 'all', text, atMs: atMs + 100 * i })
    )
  )
  await poll(() => hasSent).toBe(true)
  await test.killLeader(await test.setOf('all'))
  await test.startAll()
  const waiting = async () =>
    (await Promise.all(uids.map(uid => api().listScheduled({ uid })))).flatMap(({ items }) => items)
  await poll(waiting).toEqual([])
  expect((await messagesIn(owner, 'group/all')).map(({ text }) => text).sort()).toEqual(
    texts.sort()
  )
})
