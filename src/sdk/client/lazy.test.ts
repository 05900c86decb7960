/* The client as a browser has it: without its extras, until a test lets their fetch succeed. */

import { registerHooks } from 'node:module'
import type * as model from '@ringset/test/support/model-cluster.ts'
import { afterAll, afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import type { ClientSettings } from './api.ts'
import type * as extras from './extras.ts'
import { type ClientStore, MemoryStore } from './store/store.ts'

const fetches: PromiseWithResolvers<unknown>[] = []

let copies = 0

// The loader's state is per process, so each test imports a copy of the client, with a query.
const hooks = registerHooks({
  resolve(specifier, context, next) {
    const found = next(specifier, context)
    const query = /\?copy=\d+$/.exec(context.parentURL ?? '')?.[0]
    if (!query || !found.url.includes('/src/sdk/client/')) return found
    if (!found.url.endsWith('/extras-source.ts')) return { ...found, url: found.url + query }
    const source = 'export const includedExtras = undefined, { importExtras } = globalThis'
    return { url: `data:text/javascript,${source}`, shortCircuit: true }
  }
})
vi.stubGlobal('importExtras', () => fetches[fetches.push(Promise.withResolvers()) - 1]!.promise)
afterAll(() => {
  hooks.deregister()
  vi.unstubAllGlobals()
})

const importCopy = (path: string) => import(`${import.meta.resolve(path)}?copy=${copies}`)

const pass = (timeMs = 1_000) => vi.advanceTimersByTimeAsync(timeMs)
const offline = { code: 'UNREACHABLE', outcome: 'not-done' }
let lazy: typeof import('./lazy.ts')
let fresh: typeof extras

async function endFetch(isOnline: boolean): Promise<void> {
  await pass(0)
  if (isOnline) fetches.at(-1)!.resolve(fresh)
  else fetches.at(-1)!.reject(new TypeError('Failed to fetch'))
  await pass(0)
}

async function newClient(store?: ClientStore, settings?: ClientSettings) {
  const { ModelCluster }: typeof model = await importCopy('@ringset/test/support/model-cluster.ts')
  const cluster = new ModelCluster(1)
  cluster.sessions.set('p2p/ann/bob', {
    id: 'p2p/ann/bob',
    peer: 'bob',
    messages: [],
    readTo: 0,
    peerReadTo: 0
  })
  const client = cluster.createClient(store, settings)
  onTestFinished(() => client.close())
  return client
}

beforeEach(async () => {
  fetches.length = 0
  copies++
  lazy = await importCopy('./lazy.ts')
  fresh = await importCopy('./extras.ts')
  vi.useFakeTimers()
})
afterEach(() => void vi.useRealTimers())

it('calls share one fetch, keep their order, and later run at once', async () => {
  const ran: number[] = []
  const { signal } = new AbortController()
  void lazy.inOrder(() => ran.push(0))
  void lazy.withExtras(() => ran.push(1), { signal })
  void lazy.inOrder(() => ran.push(2))
  void lazy.withExtras(() => ran.push(3))
  expect(ran).toEqual([0])
  await endFetch(true)
  void lazy.withExtras(() => ran.push(4))
  expect([ran, fetches.length]).toEqual([[0, 1, 2, 3, 4], 1])
})

it.each([
  ['fails', () => endFetch(false)],
  ['hangs', () => pass(10_000)]
])('if the fetch %s, only the calls that need it fail, and never run', async (_, fail) => {
  const run = vi.fn()
  const failed = expect(lazy.withExtras(run)).rejects.toMatchObject(offline)
  const other = lazy.inOrder(() => 'ran')
  await fail()
  await failed
  expect(await other).toBe('ran')
  const retried = lazy.withExtras(() => 'ran')
  await endFetch(true)
  expect([await retried, fetches.length, run.mock.calls]).toEqual(['ran', 2, []])
})

it('a call that is aborted or times out during the fetch never runs', async () => {
  const run = vi.fn()
  const abort = new AbortController()
  const results = Promise.allSettled([
    lazy.withExtras(run, { signal: abort.signal }),
    lazy.withExtras(run, { timeoutMs: 500 })
  ])
  abort.abort()
  await pass()
  await endFetch(true)
  expect(await results).toMatchObject([
    { reason: { code: 'CANCELLED', outcome: 'not-done' } },
    { reason: { code: 'TIMEOUT', outcome: 'not-done' } }
  ])
  expect(run).not.toHaveBeenCalled()
})

it('a conversation shows a failed fetch and its unsent messages, and opens later', async () => {
  const client = await newClient()
  await Promise.all([client.connect(), pass()])
  const conversation = client.conversation({ to: 'bob' })
  const opened = conversation.open()
  void conversation.send('hello')
  expect(conversation.snapshot).toMatchObject({ loading: true, items: [{ text: 'hello' }] })
  await endFetch(false)
  await opened
  expect(conversation.snapshot).toMatchObject({ loading: false, loaded: false, error: offline })
  await pass(2_000)
  await endFetch(true)
  await pass()
  expect(conversation.snapshot).toMatchObject({
    loaded: true,
    error: undefined,
    items: [{ text: 'hello', msgid: 1 }]
  })
})

it('a conversation that is closed during the fetch stays closed', async () => {
  const client = await newClient()
  await Promise.all([client.connect(), pass()])
  const conversation = client.conversation({ to: 'bob' })
  const opened = conversation.open()
  await pass(0)
  conversation.close()
  await endFetch(true)
  await Promise.all([opened, pass()])
  expect(conversation.snapshot).toMatchObject({ loaded: false, loading: false })
})

it('a client that keeps messages connects once it has its store', async () => {
  const store = new MemoryStore()
  const client = await newClient(store, { messageStoreBytes: 100_000 })
  const connected = client.connect()
  const stored = expect(client.stored()).rejects.toMatchObject(offline)
  await endFetch(false)
  await stored
  expect(client.status).toMatchObject({ state: 'connecting', error: offline })
  await pass(2_000)
  await endFetch(true)
  await Promise.all([connected, pass()])
  await Promise.all([client.send({ to: 'bob' }, 'hello'), pass()])
  await Promise.all([client.conversations(), pass()])
  expect((await client.stored()).conversations).toHaveLength(1)
})
