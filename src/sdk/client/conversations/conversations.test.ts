import { ModelCluster, stateOf } from '@ringset/test/support/model-cluster.ts'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { BasicClient, Conversation } from '../api.ts'
import { MemoryStore } from '../store/store.ts'

const session = 'p2p/ann/bob'
const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms)

let cluster: ModelCluster
let client: BasicClient
let store: MemoryStore
let shown: Map<string, Conversation>

async function start(): Promise<void> {
  client = cluster.createClient(store)
  client.on('conversation', conversation => shown.set(conversation.peer, conversation))
  await Promise.all([client.connect(), pass(1_000)])
}

const stored = () => stateOf(cluster.sessions.get(session)!)

function write(...senders: string[]): void {
  for (const from of senders) cluster.write('bob', from)
}

beforeEach(async () => {
  vi.useFakeTimers()
  cluster = new ModelCluster(1)
  store = new MemoryStore()
  shown = new Map()
  write('bob', 'bob')
  await start()
})
afterEach(async () => {
  await client.close()
  vi.useRealTimers()
})

describe('the conversations of a client', () => {
  it('count new messages of the other user, and never own ones', async () => {
    write('bob', 'ann')
    await pass(100)
    expect(shown.get('bob')).toMatchObject({ unread: 3, latest: { msgid: 4 } })
  })

  it('all appear when many begin at once and the list fails for a while', async () => {
    for (let i = 0; i < 40; i++) cluster.write(`user${i}`)
    cluster.failureRate = 1
    await pass(3_000)
    cluster.failureRate = 0
    await pass(25_000)
    expect(shown.size).toBe(41)
  })

  it('emit each new position once, also those of a time without a connection', async () => {
    const positions: string[] = []
    for (const event of ['read', 'delivered'] as const) {
      client.on(event, ({ uid, msgid }) => positions.push(`${event} ${uid} ${msgid}`))
    }
    for (const msgid of [1, 1]) cluster.read(session, 'peerReadTo', msgid)
    await pass(100)
    cluster.disconnect(true)
    cluster.read(session, 'readTo')
    await pass(5_000)
    expect(positions).toEqual(['read bob 1', 'delivered bob 1', 'read ann 2'])
  })
})

describe('`markRead`', () => {
  it('has an effect at once, and is repeated on the same connection', async () => {
    cluster.failureRate = 1
    client.markRead(session, 2)
    expect(shown.get('bob')).toMatchObject({ unread: 0, readTo: 2 })
    await pass(2_000)
    cluster.sessions.get(session)!.readTo = 0
    cluster.failureRate = 0
    await pass(25_000)
    expect(stored()).toMatchObject({ readTo: 2 })
  })

  it('accepts a message that exists, but has not arrived yet', async () => {
    write('bob')
    client.markRead(session, 3)
    await pass(1_000)
    expect(stored()).toMatchObject({ readTo: 3 })
  })

  it.each([
    { msgid: 1_000, isOffline: false },
    { msgid: 1_000, isOffline: true },
    { msgid: 3, isOffline: true }
  ])('never marks later messages: %o', async ({ msgid, isOffline }) => {
    if (isOffline) cluster.disconnect(false)
    client.markRead(session, msgid)
    await pass(3_000)
    write('bob', 'bob')
    await pass(1_000)
    await client.close()
    cluster.disconnect(true)
    await start()
    await pass(1_000)
    expect(stored()).toMatchObject({ readTo: 2, unread: 2 })
    expect(shown.get('bob')).toMatchObject({ readTo: 2, unread: 2 })
    expect((await store.load()).has(`read/${session}`)).toBe(false)
  })
})
