import { ModelCluster } from '@ringset/test/support/model-cluster.ts'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import type { ClientOptions } from '../api.ts'
import { serverKey } from './device-state.ts'
import { MemoryStore } from './store.ts'

const refused = { code: 'STORE_OF_OTHER_SERVER' }
const pass = () => vi.advanceTimersByTimeAsync(2_000)

let cluster: ModelCluster
let store: MemoryStore

const stored = async () => [...(await store.load()).values()].join()
const senders = () => cluster.sessions.get('p2p/ann/bob')!.messages.map(({ from }) => from)
const setOwner = (owner: object) => store.save(new Map([[serverKey, JSON.stringify(owner)]]))

function newClient(options: Partial<ClientOptions> = {}) {
  const client = cluster.createClient(store, { keepUnsent: true, ...options })
  onTestFinished(() => client.close())
  return client
}

/** Start with a store that has been connected to the cluster, and has one unsent message. */
beforeEach(async () => {
  vi.useFakeTimers()
  cluster = new ModelCluster(1)
  cluster.write('bob')
  store = new MemoryStore()
  const client = newClient()
  await Promise.all([client.connect(), pass()])
  cluster.disconnect(false)
  client.send({ to: 'bob' }, '<unsent>').catch(() => {})
  await client.close()
  cluster.disconnect(true)
})
afterEach(() => void vi.useRealTimers())

it.for(['new', 'connecting', 'closed'])('a %s client counts what `forget` deletes', async state => {
  const client = newClient()
  if (state === 'connecting') client.connect().catch(() => {})
  if (state === 'closed') await client.close()
  expect(await client.countUnsent()).toBe(1)
  await client.forget()
  expect(await stored()).toBe('')
})

it.for(['forget', 'connect', 'stored', 'countUnsent'] as const)(
  'the store of another server stays unchanged by `%s` and a sign-out',
  async first => {
    await setOwner({ entries: ['https://own.example'], gateways: [] })
    const before = await stored()
    const client = newClient({ entry: 'https://other.example' })
    await expect(client[first]()).rejects.toMatchObject(refused)
    await expect(client.forget()).rejects.toMatchObject(refused)
    expect(await stored()).toBe(before)
  }
)

it('the outbox goes to new gateways of the same cluster', async () => {
  await setOwner({ gateways: ['former:1'] })
  await Promise.all([newClient().connect(), pass()])
  expect(await stored()).not.toMatch(/<unsent>|former:1/)
  expect(senders()).toEqual(['bob', 'ann'])
})

it.for(['ffffff', undefined])('new gateways do not get the outbox of cluster %s', async id => {
  await setOwner({ gateways: ['former:1'] })
  await store.save(new Map([['cluster', id]]))
  const client = newClient()
  await Promise.all([expect(client.connect()).rejects.toMatchObject(refused), pass()])
  await expect(client.forget()).rejects.toMatchObject(refused)
  for (const text of ['<unsent>', 'former:1']) expect(await stored()).toContain(text)
  expect(senders()).toEqual(['bob'])
})
