import { encodeBody } from '@ringset/protocol/content'
import { plainHeader } from '@ringset/protocol/packets'
import { ModelCluster } from '@ringset/test/support/model-cluster.ts'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { BasicClient } from '../api.ts'
import { encodeAmendment } from '../conversations/amendments.ts'
import type { LiveConversation, MessageItem } from '../live/live-api.ts'
import { keptPrefix } from './saved-state.ts'
import { applyChanges, type ClientStore } from './store.ts'

const session = 'p2p/ann/bob'
const pass = (ms = 2_000): Promise<unknown> => vi.advanceTimersByTimeAsync(ms)
const sizeOf = (values: Iterable<[string, string]>): number =>
  Buffer.byteLength([...values].flat().join(''))

/** Refuses a write that would make it larger than its quota. */
class LimitedStore implements ClientStore {
  values = new Map<string, string>()
  quotaBytes = Number.POSITIVE_INFINITY
  isBroken = false

  get kept(): [string, string][] {
    return [...this.values].filter(([key]) => key.startsWith(keptPrefix))
  }

  load = async () => new Map(this.values)
  clear = async () => this.values.clear()

  async save(changes: ReadonlyMap<string, string | undefined>): Promise<void> {
    const next = new Map(this.values)
    applyChanges(next, changes)
    const isFull = sizeOf(next) > Math.max(this.quotaBytes, sizeOf(this.values))
    if (this.isBroken || isFull) throw new Error('refused')
    this.values = next
  }
}

let cluster: ModelCluster
let store: LimitedStore
let client: BasicClient

const write = (text: string, peer = 'bob') => cluster.write(peer, peer, encodeBody(text, ''))
const recall = (msgid: number) =>
  cluster.write('bob', 'bob', encodeAmendment('recall', session, msgid))
const stored = () => [...store.values.values()].join()
const textsOf = ({ snapshot }: LiveConversation) =>
  snapshot.items.map(item => (item as MessageItem).text)

async function start({ isOnline = true, messageStoreBytes = 1_000_000 } = {}): Promise<void> {
  await client?.close()
  cluster.disconnect(isOnline)
  client = cluster.createClient(store, { messageStoreBytes })
  client.on('conversation', () => {})
  client
    .connect({ timeoutMs: 3_600_000 })
    .then(() => client.conversations())
    .catch(() => {})
  await pass()
}

async function open(live = client.conversation(session)): Promise<LiveConversation> {
  void live.open()
  await pass(1_000)
  return live
}

beforeEach(() => {
  vi.useFakeTimers()
  cluster = new ModelCluster(1)
  store = new LimitedStore()
})
afterEach(async () => {
  await client.close()
  vi.useRealTimers()
})

it('shows conversations and threads offline, and continues them in place', async () => {
  const thread = { root: write('question').msgid, broadcast: false, author: '' }
  await start()
  cluster.write('bob', 'bob', { ...encodeBody('reply', ''), header: { ...plainHeader, thread } })
  cluster.write('bob', 'bob', encodeAmendment('edit', session, 1, 'edited'))
  await pass()
  await start({ isOnline: false })
  expect(stored()).not.toContain('question')
  expect((await client.stored()).conversations).toMatchObject([{ latest: { text: 'edited' } }])
  expect(textsOf(await open(client.thread(session, 1)))).toEqual(['edited', 'reply'])
  const live = await open()
  expect(live.snapshot).toMatchObject({ isStored: true, hasOlder: false, hasNewer: false })
  live.markRead()
  write('later')
  cluster.disconnect(true)
  await pass(30_000)
  expect([live.snapshot.isStored, textsOf(live)]).toEqual([false, ['edited', 'later']])
  expect(cluster.sessions.get(session)!.readTo).toBe(3)
})

it('keeps the newest messages, and does not mark the unread ones before them', async () => {
  for (let i = 1; i <= 600; i++) write(`${i}`)
  await start()
  await start({ isOnline: false })
  const live = await open()
  expect([textsOf(live)[0], live.snapshot.hasOlder]).toEqual(['101', true])
  live.markRead()
  cluster.disconnect(true)
  await pass(30_000)
  expect([textsOf(live)[0], live.snapshot.unread]).toEqual(['1', 600])
})

it('stays within its size by dropping the conversations that were used longest ago', async () => {
  await start({ messageStoreBytes: 40_000 })
  for (let peer = 0; peer < 20; peer++) {
    for (let i = 0; i < 12; i++) write(`${peer}-${i} ${'字'.repeat(100)}`, `peer${peer}`)
    await pass(1_000)
    expect(sizeOf(store.kept)).toBeLessThanOrEqual(40_000)
  }
  expect((await client.stored()).conversations).toHaveLength(20)
  expect(stored()).toContain('19-10 ')
  expect(stored()).not.toContain('1-10 ')
})

it('leaves a full store to cursors and unsent messages, and keeps what fits', async () => {
  store.quotaBytes = 30_000
  await start()
  for (let i = 0; i < 100; i++) {
    write(`<${i}> ${'x'.repeat(500)}`)
    await pass(500)
  }
  await pass(10_000)
  expect([client.storeError, store.values.get(`cursor/${session}`)]).toEqual([undefined, '100'])
  expect(stored()).toContain('<98>')
})

it('deletes a recalled text once a failing store works again', async () => {
  write('secret')
  write('harmless')
  await start()
  store.isBroken = true
  recall(1)
  await pass()
  expect(client.storeError).toBeDefined()
  store.isBroken = false
  await pass(10_000)
  expect(stored()).not.toContain('secret')
  expect(stored()).toContain('harmless')
})

it('deletes a conversation of which the device has missed a part', async () => {
  write('secret')
  await start()
  await client.close()
  cluster.sessions.get(session)!.archivedTo = recall(1).msgid
  write('later')
  await start()
  expect(stored()).not.toContain('secret')
  expect(stored()).toContain('later')
})

it('shows its copies and applies their timers before `connect`', async () => {
  const header = { ...plainHeader, lifetimeMs: 60_000 }
  cluster.write('bob', 'bob', { ...encodeBody('secret', ''), atMs: Date.now(), header })
  await start()
  await client.close()
  client = cluster.createClient(store, { messageStoreBytes: 1_000_000 })
  expect((await client.stored()).conversations).toMatchObject([{ latest: { text: 'secret' } }])
  await pass(62_000)
  expect(stored()).not.toContain('secret')
  await Promise.all([client.connect(), pass()])
})

it('does not show a copy that is damaged, or behind its cursor', async () => {
  write('secret')
  write('other', 'eve')
  await start()
  const before = store.kept
  recall(1)
  await pass()
  await client.close()
  for (const [key, value] of before)
    store.values.set(key, key.endsWith('eve') ? value.slice(9) : value)
  await start({ isOnline: false })
  expect(textsOf(await open())).toEqual([])
  expect((await client.stored()).conversations).toMatchObject([{ session, latest: undefined }])
  expect(stored()).not.toMatch(/secret|other/)
})

it.for([
  ['the option is removed', () => start({ messageStoreBytes: 0 })],
  ['the user signs out', () => client.forget()],
  ['the user is banned', () => cluster.disconnect(false, 'BANNED')],
  ['the device is signed out', () => cluster.disconnect(false, 'SIGNED_OUT')]
] as const)('deletes everything when %s', async ([, end]) => {
  write('secret')
  await start()
  expect(stored()).toContain('secret')
  await Promise.all([end(), pass()])
  expect([store.kept, (await client.stored()).conversations]).toEqual([[], []])
})

it('removes a message from an open conversation when its timer ends without a network', async () => {
  write('stays')
  const header = { ...plainHeader, lifetimeMs: 60_000 }
  cluster.write('bob', 'bob', { ...encodeBody('secret', ''), header })
  await start()
  const live = await open()
  cluster.disconnect(false)
  await pass()
  expect(textsOf(live)).toEqual(['stays', 'secret'])
  await pass(60_000)
  expect(textsOf(live)).toEqual(['stays'])
  expect(stored()).not.toContain('secret')
})
