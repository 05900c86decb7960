import { randomUUID } from 'node:crypto'
import { packagePath } from '@ringset/control/machine'
import type { ApiCalls, ApiResponse } from '@ringset/net/rpc'
import { freePorts } from '@ringset/operations/launch'
import { p2pSession } from '@ringset/protocol'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { SyncEvent } from '../../../src/services/api/sync/events.ts'
import { TestCluster } from '../../support/test-cluster.ts'

let cluster: TestCluster
let api: ApiCalls
/** The node of `near` has the gateway; `far` reaches it through the peer port. */
let near: string
let far: string

beforeAll(async () => {
  const ports = await freePorts(7)
  const [nearPort, farPort] = ports.splice(0, 2) as [number, number]
  const node = (id: string) => ({ id, peerPort: ports.pop()!, controlPort: ports.pop()! })
  near = `http://127.0.0.1:${nearPort}`
  far = `http://127.0.0.1:${farPort}`
  cluster = await TestCluster.start({
    cluster: {
      name: 'http',
      slotCount: 64,
      tenants: [{ id: 'acme', prefix: 'acme-', slots: 4 }],
      isolateTenants: true
    },
    hook: { module: packagePath('docs', 'examples', 'word-filter.mjs') },
    limits: { newGroupsPerHour: 2 },
    sets: [{ id: 's1' }],
    nodes: [
      {
        ...node('n1'),
        roles: [
          { role: 'arbiter', replica: 1 },
          { role: 'router', set: 's1', replica: 1 },
          { role: 'logic', id: 'l1', set: 's1' },
          { role: 'transfer', id: 't1', set: 's1', tcpPort: ports.pop()! },
          { role: 'api', id: 'near', httpPort: nearPort }
        ]
      },
      { ...node('n2'), roles: [{ role: 'api', id: 'far', httpPort: farPort }] }
    ]
  })
  api = cluster.cluster.control.api
})
afterAll(() => cluster?.close())

class HttpUser {
  readonly secret: string

  constructor(uid: string, secret = cluster.token(uid)) {
    this.secret = secret
  }

  /** Returns the response, or the problem details. */
  async post(method: string, request: object, { url = near, key = `${randomUUID()}` } = {}) {
    const headers = {
      authorization: `Bearer ${this.secret}`,
      ...(key && { 'idempotency-key': key })
    }
    const body = JSON.stringify(request)
    const answer = await fetch(`${url}/v1/${method}`, { method: 'POST', headers, body })
    // biome-ignore lint/suspicious/noExplicitAny: the tests compare it with what they expect.
    return (await answer.json()) as any
  }

  /** Waits and retries when rate-limited. */
  async call(method: string, request: object, options?: { url?: string; key?: string }) {
    let answer = await this.post(method, request, options)
    if (answer.code !== 'RATE_LIMITED') return answer
    await expect
      .poll(async () => {
        answer = await this.post(method, request, options)
        return answer.code
      })
      .not.toBe('RATE_LIMITED')
    return answer
  }

  async sync(request: object = {}, url = near): Promise<ApiResponse<'sync'>> {
    const answer = await this.call('sync', { device: 'd', ...request }, { url })
    expect(answer).toHaveProperty('next')
    return answer
  }

  async begin(url = near): Promise<string> {
    const { events, next } = await this.sync({ waitSeconds: 0 }, url)
    expect(events).toEqual([])
    return next
  }

  async receive(from: string, count: number, request: object = {}, urls = [near]) {
    const events: SyncEvent[] = []
    let next = from
    for (let i = 0; events.length < count; i++) {
      const answer = await this.sync({ ...request, since: next }, urls[i % urls.length])
      events.push(...answer.events)
      next = answer.next
    }
    return { events, next }
  }

  /** The fields of each Server-Sent Event. */
  async stream(lastId: string | undefined, url = near) {
    const closing = new AbortController()
    onTestFinished(() => closing.abort())
    const headers = { authorization: `Bearer ${this.secret}`, 'last-event-id': lastId ?? '' }
    const answer = await fetch(`${url}/v1/events?device=d`, { headers, signal: closing.signal })
    expect(answer.headers.get('content-type')).toBe('text/event-stream; charset=utf-8')
    return (async function* () {
      let text = ''
      for await (const piece of answer.body!.pipeThrough(new TextDecoderStream())) {
        const blocks = (text + piece).split('\n\n')
        text = blocks.pop()!
        for (const block of blocks) {
          const fields = block.split('\n').map(line => line.split(/: (.*)/, 2))
          yield Object.fromEntries(fields) as { id: string; data?: string; event?: string }
        }
      }
    })()
  }
}

const textsOf = ({ events }: { events: readonly SyncEvent[] }) =>
  events.map(({ message }) => message?.text)
const onlineOf = async (uid: string) => (await api.getUsers({ uids: [uid] })).users[0]!.online

describe('sync', () => {
  it('repeats what is not confirmed, and only that, at any server', async () => {
    const send = (text: string) => api.sendMessage({ from: 'shop', to: 'ann', text })
    const ann = new HttpUser('ann')
    await send('before')
    const start = await ann.begin(far)
    const waiting = ann.sync({ since: start }, far)
    await send('a')
    expect((await waiting).events).toMatchObject([
      { type: 'message', msgid: 2, from: 'shop', peer: 'shop', message: { text: 'a' } }
    ])
    await send('b')
    for (const url of [far, near, near])
      expect(textsOf(await ann.receive(start, 2, {}, [url]))).toEqual(['a', 'b'])
    const first = await ann.sync({ since: start, limit: 1 })
    expect(textsOf(await ann.sync({ since: first.next }, far))).toEqual(['b'])
    const second = await ann.sync()
    expect(textsOf(second)).toEqual(['b'])
    await ann.sync({ since: second.next, waitSeconds: 0 })
    // The stored session includes everything that was acknowledged.
    await send('c')
    await cluster.killAll()
    await cluster.startAll()
    const resumed = () => ann.post('sync', { device: 'd' }, { url: far })
    await expect.poll(resumed, { timeout: 30_000 }).toMatchObject({ events: [{ msgid: 4 }] })
  })

  it.for([
    ['the device that has issued it', () => near],
    ['another server', () => far]
  ] as const)('reports a position from before confirmed events, at %s', async ([name, url]) => {
    const uid = `old-${name.length}`
    const user = new HttpUser(uid)
    const start = await user.begin()
    for (const text of ['a', 'b', 'c', 'd']) await api.sendMessage({ from: 'shop', to: uid, text })
    const { next } = await user.receive(start, 3, { limit: 1 })
    await user.sync({ since: next, waitSeconds: 0 })
    const { events } = await user.receive(start, 2, {}, [url()])
    expect(events).toMatchObject([{ type: 'reset' }, { message: { text: 'd' } }])
  })

  it('gives a backlog of many conversations once and in order, in short positions', async () => {
    const uid = '"'.repeat(64)
    const user = new HttpUser(uid)
    const start = await user.begin()
    const senders = Array.from({ length: 30 }, (_, i) => `${i}`.padEnd(64, '"'))
    const texts = Array.from({ length: 10 }, (_, i) => `${i}`.padEnd(2_000))
    for (const text of texts)
      await api.sendMessages({
        messages: senders.map(from => ({ from, to: uid, text, notice: false }))
      })
    const { events, next } = await user.receive(start, 300, {}, [near, near, near, far])
    for (const sender of senders)
      expect(textsOf({ events: events.filter(({ from }) => from === sender) })).toEqual(texts)
    expect((await user.sync({ since: next, waitSeconds: 0 })).events).toEqual([])
  })

  it('shows a gap for deleted messages, but none for those before a membership', async () => {
    const bob = new HttpUser('bob')
    const start = await bob.begin(far)
    await api.createGroup({ group: 'old', owner: 'shop' })
    await api.sendMessage({ from: 'shop', group: 'old', text: 'secret' })
    await api.addGroupMembers({ group: 'old', uids: ['bob'] })
    const joined = await bob.receive(start, 1, {}, [far])
    expect(joined.events).toMatchObject([{ type: 'group', action: 'add', uids: ['bob'] }])

    for (const text of ['a', 'b']) await api.sendMessage({ from: 'shop', to: 'bob', text })
    const client = cluster.client('bob')
    await client.connect()
    await client.clear({ to: 'shop' })
    await api.sendMessage({ from: 'shop', to: 'bob', text: 'c' })
    expect((await bob.receive(joined.next, 2)).events).toMatchObject([
      { type: 'gap', session: p2pSession('bob', 'shop'), firstMsgid: 1, lastMsgid: 2 },
      { type: 'message', msgid: 3 }
    ])
  })

  it('continues after the last contact of a device whose session is lost', async () => {
    const user = new HttpUser('orphan')
    const send = (from: string, text: string) => api.sendMessage({ from, to: 'orphan', text })
    await send('shop', 'seen')
    const since = await user.begin()
    await send('shop', 'later')
    await send('bank', 'new')
    const { events } = await user.receive(since, 3, { device: 'unknown-here' })
    expect(events[0]).toMatchObject({ type: 'reset' })
    expect(textsOf({ events: events.slice(1) }).sort()).toEqual(['later', 'new'])
  }, 60_000)

  it('takes no position of another device, and no forged one', async () => {
    const cid = new HttpUser('cid')
    const start = await cid.begin()
    await api.sendMessage({ from: 'shop', to: 'cid', text: 'a' })
    const forged = Buffer.from(JSON.stringify([1, [[p2pSession('cid', 'shop'), 1]]]))
    const since = `${forged.toString('base64url')}.${start.split('.')[1]}`
    const { events } = await cid.receive(since, 2)
    expect(events.map(({ type }) => type)).toEqual(['reset', 'message'])
    expect((await cid.sync({ device: 'e', since: start })).events[0]).toMatchObject({
      type: 'reset'
    })
    for (const wrong of [{ since: 'x' }, { device: 'a b' }, { waitSeconds: 301 }, { limit: 0 }])
      expect(await cid.call('sync', { device: 'd', ...wrong })).toMatchObject({ status: 400 })
    expect(await cid.call('sync', { device: 'd', uid: 'ann' })).toMatchObject({ code: 'FORBIDDEN' })
  })

  it.for(['near', 'far'])('ends the wait of a device when it calls at the %s server', async id => {
    const dan = new HttpUser(`dan-${id}`)
    const stream = await dan.stream(undefined)
    const { value } = await stream.next()
    await dan.sync({ since: value!.id, waitSeconds: 0 }, id === 'near' ? near : far)
    const { event, data } = (await stream.next()).value!
    expect([event, JSON.parse(data!)]).toMatchObject([
      'problem',
      { code: 'SYNC_INTERRUPTED', retry: true, reason: 'replaced' }
    ])
  })

  it('is a stream of Server-Sent Events that continues after any id', async () => {
    const eve = new HttpUser('eve')
    const stream = await eve.stream(undefined, far)
    await stream.next()
    expect(await onlineOf('eve')).toBe(true)
    for (const text of ['a\nb', 'c']) await api.sendMessage({ from: 'shop', to: 'eve', text })
    const { id, data } = (await stream.next()).value!
    expect(JSON.parse(data!).message.text).toBe('a\nb')
    await stream.next()
    for await (const { data } of await eve.stream(id)) {
      if (data === undefined) continue
      expect(JSON.parse(data).message.text).toBe('c')
      break
    }
  })

  it.for([
    ['banUser', 'BANNED'],
    ['signOutUser', 'TOKEN_REVOKED']
  ] as const)('ends with %s, like all other calls', async ([change, code]) => {
    const user = new HttpUser(change)
    const stream = await user.stream(undefined, far)
    await stream.next()
    await api[change]({ uid: change })
    expect(JSON.parse((await stream.next()).value!.data!)).toMatchObject({ code })
    await expect.poll(() => user.post('list-conversations', {})).toMatchObject({ code })
  })

  it('gives an EventSource a temporary error as an event, and a final one as a status', async () => {
    const end = new AbortController()
    onTestFinished(() => end.abort())
    const open = (token: string) => {
      const headers = { authorization: `Bearer ${token}`, accept: 'text/event-stream' }
      return fetch(`${near}/v1/events?device=d`, { headers, signal: end.signal })
    }
    const token = cluster.token('hasty')
    // More calls than a user may make at once. The limit refuses them before their first event.
    const refusals = Array.from({ length: 300 }, async () => {
      const answer = await open(token)
      expect(await answer.text()).toMatch(/^retry: \d+\nevent: problem\n.*RATE_LIMITED/)
      return answer.status
    })
    expect(await Promise.any(refusals)).toBe(200)
    expect((await open(cluster.token('hasty', -1))).status).toBe(401)
  })

  it('serves a bot, until its key is replaced', async () => {
    const { uid, key } = await api.createBot({ uid: 'echo' })
    const bot = new HttpUser(uid, key)
    const stream = await bot.stream(undefined)
    await stream.next()
    await api.sendMessage({ from: 'ann', to: uid, text: 'ping' })
    expect((await stream.next()).value!.data).toContain('ping')
    await api.updateBot({ uid, newKey: true })
    await expect.poll(() => bot.post('get-key', {})).toMatchObject({ status: 401 })
    await api.sendMessage({ from: 'ann', to: uid, text: 'secret' })
    expect((await stream.next()).value!.data).toContain('API_KEY_INVALID')
  })
})

describe('sync with include', () => {
  const wishes = { include: ['conversations'] }

  /** Calls until a response has such an event. Returns that response and the position before it. */
  async function until(user: HttpUser, from: string, wanted: object, request = {}, url = near) {
    for (let since = from; ;) {
      const answer = await user.sync({ ...wishes, ...request, since }, url)
      const matches = (event: SyncEvent) => expect.objectContaining(wanted).asymmetricMatch(event)
      if (answer.events.some(matches)) return { ...answer, since }
      since = answer.next
    }
  }
  const stateWith = (fields: object) => ({ conversation: expect.objectContaining(fields) })

  it.for(['near', 'far'])('repeats the changes of a lost answer at the %s server', async id => {
    const [uid, peer] = [`sue-${id}`, `tom-${id}`]
    const [sue, tom] = [new HttpUser(uid), new HttpUser(peer)]
    const first = await sue.sync({ ...wishes, waitSeconds: 0 })
    expect(first).toMatchObject({ events: [{ type: 'outdated' }], isCurrent: true })
    await tom.call('send-message', { to: uid, text: 'a' })
    await sue.call('send-message', { to: peer, text: 'b', clientId: 7 }, { key: '' })
    let { next } = await until(sue, first.next, { type: 'message', clientId: 7 })
    for (const [user, method, request, state] of [
      [sue, 'mark-read', { to: peer, msgid: 2 }, { readTo: 2, unread: 0 }],
      [tom, 'mark-read', { to: uid, msgid: 2 }, { peerReadTo: 2 }],
      [
        sue,
        'update-conversation',
        { to: peer, settings: { pinned: true } },
        { settings: { pinned: true } }
      ]
    ] as const) {
      await user.call(method, request)
      const lost = await until(sue, next, stateWith(state))
      const again = await until(sue, lost.since, stateWith(state), {}, id === 'near' ? near : far)
      expect(again.events.map(({ type }) => type)).toEqual(['conversation'])
      next = again.next
    }
  })

  it('gives a change together with its message and its conversation, and only on request', async () => {
    const una = new HttpUser('una')
    const { msgid } = await api.sendMessage({ from: 'shop', to: 'una', text: 'a' })
    const { next } = await una.sync({ ...wishes, waitSeconds: 0 })
    const plain = (await una.sync({ device: 'plain', waitSeconds: 0 })).next
    await una.call('update-conversation', { to: 'shop', settings: { archived: true } })
    await api.editMessage({ from: 'shop', to: 'una', msgid, text: 'b' })
    const { events } = await until(una, next, { type: 'edit' })
    expect(events.slice(0, 2)).toMatchObject([
      { type: 'edit' },
      { type: 'update', target: msgid, message: { text: 'b' } }
    ])
    const answer = await una.sync({ device: 'plain', since: plain })
    expect(answer).toEqual({ events: [events[0]], next: expect.any(String) })
  })

  it('gives a changed profile, even after a lost answer', async () => {
    const vic = new HttpUser('vic')
    const request = { include: ['profiles'], watch: ['wes'] }
    const named = (name: string) => ({ profile: expect.objectContaining({ name }) })
    await api.updateProfile({ uid: 'wes', name: 'Wes' })
    const lost = await until(vic, '', named('Wes'), request)
    const { next } = await until(vic, lost.since, named('Wes'), request)
    await api.updateProfile({ uid: 'wes', name: 'Wesley' })
    const { events } = await until(vic, next, named('Wesley'), request, far)
    expect(events.map(({ from }) => from)).toContain('wes')
  })

  it.for(['near', 'far'])('tells a poller that one at the %s server has replaced it', async id => {
    const xia = new HttpUser(`xia-${id}`)
    const { next: since } = await xia.sync({ poller: 'old', waitSeconds: 0 })
    const newer = { poller: 'new', since, waitSeconds: 0 }
    await xia.sync(newer, id === 'near' ? near : far)
    await expect
      .poll(() => xia.call('sync', { device: 'd', poller: 'old', since, waitSeconds: 1 }))
      .toMatchObject({ code: 'DEVICE_REPLACED', status: 409, retry: false })
    await api.sendMessage({ from: 'shop', to: `xia-${id}`, text: 'a' })
    expect(textsOf(await xia.sync({ poller: 'new', since }))).toEqual(['a'])
  })

  it('gives a passive device the counts of a large group, and its messages while it shows it', async () => {
    const yan = new HttpUser('yan')
    const members = ['yan', ...Array.from({ length: 5_000 }, (_, i) => `crowd-${i}`)]
    await api.createGroup({ group: 'crowd', owner: 'zed', members })
    const passive = { passive: true, deviceClass: 'mobile' }
    const first = await yan.sync({ ...wishes, ...passive, waitSeconds: 0 })
    const [{ devices } = { devices: [] }] = (await api.getUsers({ uids: ['yan'] })).users
    expect(devices).toMatchObject([{ deviceClass: 'mobile' }])
    const hidden = await api.sendMessage({ from: 'zed', group: 'crowd', text: 'hidden' })
    const { events, next } = await until(
      yan,
      first.next,
      { type: 'skip', lastMsgid: hidden.msgid },
      passive
    )
    expect(events.map(({ type }) => type)).not.toContain('message')
    expect(events.at(-1)).toMatchObject({ conversation: { unread: 1, latest: { text: 'hidden' } } })
    const showing = { ...passive, shown: [hidden.session] }
    const shown = await yan.sync({ ...wishes, ...showing, since: next, waitSeconds: 0 })
    await api.sendMessage({ from: 'zed', group: 'crowd', text: 'shown' })
    await until(yan, shown.next, { message: expect.objectContaining({ text: 'shown' }) }, showing)
  })

  it('compresses a large answer only for a client that accepts it', async () => {
    await api.sendMessage({ from: 'shop', to: 'zoe', text: 'long '.repeat(1_000) })
    const encodingFor = async (accepted: string) => {
      const headers = {
        authorization: `Bearer ${cluster.token('zoe')}`,
        'accept-encoding': accepted
      }
      const answer = await fetch(`${near}/v1/list-conversations`, { method: 'POST', headers })
      expect(await answer.json()).toHaveProperty('conversations.0.latest.text.length', 5_000)
      return answer.headers.get('content-encoding')
    }
    const offers = ['gzip, br', 'identity', 'gzip;q=0']
    expect(await Promise.all(offers.map(encodingFor))).toEqual(['gzip', null, null])
  })
})

describe('a call with a token', () => {
  it('sends once for each key, through the hook, and only as its user', async () => {
    const fay = new HttpUser('fay')
    const message = { to: 'gus', text: 'darn' }
    const sent = await fay.call('send-message', message, { key: 'a' })
    expect(await fay.call('send-message', message, { key: 'a', url: far })).toEqual(sent)
    const { messages } = await fay.call('list-messages', { to: 'gus' })
    expect(messages).toMatchObject([{ from: 'fay', text: '****' }])
    const { session } = await fay.call('send-message', { to: 'gus', text: 'fine' }, { key: 'b' })
    const codes = await Promise.all([
      fay.call('send-message', message, { key: '' }),
      fay.call('send-message', { ...message, text: 'other' }, { key: 'b' }),
      fay.call('send-message', { ...message, from: 'shop' }),
      fay.call('send-message', { ...message, notice: true }),
      fay.call('send-message', { ...message, to: 'acme-a' }),
      new HttpUser('gus').call('recall-message', { to: 'fay', msgid: 1 }),
      new HttpUser('hal').call('list-messages', { session }),
      new HttpUser('hal').call('send-message', { session, text: 'a' }),
      new HttpUser('hal').call('mark-read', { session, msgid: 1 }),
      new HttpUser('fay', cluster.token('fay', -1)).call('get-key', {}),
      new HttpUser('fay', `${fay.secret}x`).call('get-key', {})
    ])
    expect(codes.map(({ code }) => code)).toEqual([
      'BAD_REQUEST',
      'IDEMPOTENCY_KEY_REUSED',
      'FORBIDDEN',
      'FORBIDDEN',
      'OUTSIDE_TENANT',
      'NOT_AUTHOR',
      'FORBIDDEN',
      'FORBIDDEN',
      'FORBIDDEN',
      'TOKEN_EXPIRED',
      'BAD_TOKEN'
    ])
  })

  it('has the permissions of its user in a group, with threads, amendments and read state', async () => {
    const ida = new HttpUser('ida')
    const jon = new HttpUser('jon')
    const start = await jon.begin()
    const group = 'team'
    const create = () => ida.call('create-group', { group, members: ['jon'] }, { key: 'a' })
    const { msgid: created } = await create()
    expect(await create()).toMatchObject({ msgid: created })
    const { msgid } = await ida.call('send-message', { group, text: 'plan' })
    await jon.call('follow-thread', { group, thread: msgid })
    const reply = await ida.call('send-message', {
      group,
      content: { text: 'more', thread: msgid }
    })
    expect((await jon.call('list-threads', {})).threads).toMatchObject([{ root: msgid, unread: 1 }])
    const marked = await jon.call('mark-read', { group, thread: msgid, msgid: reply.msgid })
    expect(marked).toEqual({ readTo: reply.msgid, unread: 0 })
    expect((await jon.call('list-conversations', {})).conversations).toMatchObject([{ unread: 1 }])
    expect(await jon.call('mark-read', { group, msgid })).toEqual({ readTo: msgid, unread: 0 })
    await ida.call('edit-message', { group, msgid, text: 'new plan' })
    await jon.call('add-reaction', { group, msgid, emoji: '👍' })
    await ida.call('recall-message', { group, msgid: reply.msgid })
    expect((await jon.receive(start, 6)).events).toMatchObject([
      { type: 'group', group, action: 'create', from: 'ida' },
      { type: 'message', msgid },
      { type: 'message', message: { thread: msgid } },
      { type: 'edit', target: msgid, text: 'new plan' },
      { type: 'react', target: msgid, from: 'jon', emoji: '👍' },
      { type: 'recall', target: reply.msgid }
    ])

    const { code: invitation } = await ida.call('create-group-invitation', { group })
    expect(await ida.call('get-group', { group })).toHaveProperty('invitation')
    expect(await jon.call('get-group', { group })).not.toHaveProperty('invitation')
    const kim = new HttpUser('kim')
    const uids = ['ida']
    const refused = /^(FORBIDDEN|NOT_MEMBER|NOT_ADMIN|NOT_OWNER|GROUP_NOT_FOUND)$/
    for (const [method, request] of Object.entries({
      'update-group': { settings: { title: 'mine' } },
      'add-group-members': { uids: ['kim'] },
      'remove-group-members': { uids },
      'decline-group-requests': { uids },
      'set-group-role': { uids: ['jon'], role: 'owner' },
      'mute-group-members': { uids },
      'unmute-group-members': { uids },
      'create-group-invitation': {},
      'revoke-group-invitation': {},
      'dissolve-group': {},
      'delete-group': {}
    })) {
      for (const user of [jon, kim])
        expect((await user.call(method, { group, ...request })).code, method).toMatch(refused)
    }
    for (const method of ['list-messages', 'list-group-members'])
      expect((await kim.call(method, { group })).code, method).toMatch(refused)
    expect(await kim.call('join-group', { group, invitation })).toEqual({ state: 'member' })
    await ida.call('create-group', { group: 'second' })
    expect(await ida.call('create-group', { group: 'third' })).toHaveProperty(
      'code',
      'TOO_MANY_NEW_GROUPS'
    )
  })

  it('uses the budget of its user with its bytes, and not that of others', async () => {
    const lou = new HttpUser('lou')
    const send = () => lou.post('send-message', { to: 'max', text: 'a '.repeat(30_000) })
    // The first 1 MiB waits for the budget, and the rest is refused.
    const isRefused = async () => expect(await send()).toMatchObject({ code: 'RATE_LIMITED' })
    await Promise.any(Array.from({ length: 40 }, isRefused))
    expect(await new HttpUser('max').post('get-key', {})).toMatchObject({ name: 'max' })
  })

  it('learns which features are on', async () => {
    const features = expect.arrayContaining(['files', 'push'])
    expect(await new HttpUser('max').post('get-key', {})).toMatchObject({ features })
  })

  it('has few large requests parsed, even if they are malformed and arrive together', async () => {
    const ned = new HttpUser('ned')
    const junk = { x: 'x'.repeat(900_000) }
    const answers = await Promise.all(Array.from({ length: 8 }, () => ned.post('sync', junk)))
    const codes = answers.map(({ code }) => code)
    expect(codes.filter(code => code !== 'RATE_LIMITED')).toEqual(['BAD_REQUEST'])
  })

  it('is refused before it is converted if it has too many values', async () => {
    const uids = { group: 'absent', uids: Array(260_000).fill('a') }
    const fields = { to: 'max', content: { fields: { a: Array(346_000).fill({}) } } }
    const answers = [
      await new HttpUser('oli').post('remove-group-members', uids),
      await new HttpUser('pam').post('send-message', fields)
    ]
    expect(answers.map(({ code }) => code)).toEqual(['REQUEST_TOO_LARGE', 'REQUEST_TOO_LARGE'])
  })

  it('gets few large pages at once, and all messages by their tokens', async () => {
    const logic = cluster.logicClient()
    const append = (uid: string, body: string) => logic.append({ uid, to: 'writer', body })
    await Promise.all(Array.from({ length: 24 }, () => append('quin', 'a'.repeat(65_000))))
    await Promise.all(Array.from({ length: 6 }, () => append('ray', '\u0001'.repeat(65_000))))
    const ray = new HttpUser('ray')
    const pages = Array.from({ length: 40 }, () => ray.post('list-messages', { to: 'writer' }))

    const quin = new HttpUser('quin')
    const newer = await quin.call('list-messages', { to: 'writer' })
    const older = await quin.call('list-messages', { to: 'writer', pageToken: newer.nextPageToken })
    expect(older.messages.length + newer.messages.length).toBe(24)
    expect([older.messages[0].msgid, older.nextPageToken]).toEqual([1, undefined])
    expect((await api.listMessages({ uid: 'quin', to: 'writer' })).messages).toHaveLength(24)

    const codes = (await Promise.all(pages)).map(({ code }) => code)
    expect(new Set(codes)).toEqual(new Set([undefined, 'RATE_LIMITED']))
  })

  it('reads and leaves a group of another tenant, but does not write to it', async () => {
    const group = 'before-isolation'
    await api.createGroup({ group, owner: 'ora', members: ['acme-pia'] })
    const { msgid } = await api.sendMessage({ from: 'ora', group, text: 'hello' })
    const pia = new HttpUser('acme-pia')
    const { messages } = await pia.call('list-messages', { group })
    expect(messages.at(-1)).toMatchObject({ text: 'hello' })
    await expect
      .poll(() => pia.call('list-conversations', {}))
      .toMatchObject({ conversations: [{ session: `group/${group}` }] })
    const answers = [
      await pia.call('mark-read', { group, msgid }),
      await pia.call('send-message', { group, text: 'a' }),
      await pia.call('list-group-members', { group }),
      await pia.call('leave-group', { group })
    ]
    const refused = 'OUTSIDE_TENANT'
    expect(answers.map(({ code }) => code)).toEqual([undefined, refused, refused, undefined])
  })
})
