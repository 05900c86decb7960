import { p2pSession } from '@ringset/protocol'
import { ModelCluster } from '@ringset/test/support/model-cluster.ts'
import { isExploring, repetitions } from '@ringset/test/support/seed.ts'
import * as fc from 'fast-check'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import type { BasicClient, Conversation } from '../api.ts'
import { MemoryStore } from '../store/store.ts'
import type { InboxOptions, InboxSnapshot, LiveInbox } from './inbox-api.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms)

async function settled<T>(work: Promise<T>): Promise<T> {
  let isDone = false
  const done = work.finally(() => {
    isDone = true
  })
  while (!isDone) await pass(100)
  return await done
}

const rowOf = ({ session, latest, unread, readTo, settings }: Conversation): string =>
  `${[session, latest?.msgid, unread, readTo, settings.pinned, settings.markedUnread]}`

/** One device with an inbox for each filter. */
class Scene {
  readonly cluster: ModelCluster
  readonly client: BasicClient
  /** `seen` is what the listener was told last. */
  readonly views: { filter: InboxOptions; inbox: LiveInbox; seen?: InboxSnapshot }[]

  constructor(seed: number, peers: number, filters: InboxOptions[] = [{}]) {
    this.cluster = new ModelCluster(seed)
    this.addPeers(peers)
    this.client = this.cluster.createClient(undefined, { startAt: seed % 2 ? 'newest' : 'oldest' })
    this.views = filters.map(filter => ({ filter, inbox: this.client.inbox(filter) }))
    for (const view of this.views) {
      view.inbox.on('change', snapshot => {
        view.seen = snapshot
      })
      void view.inbox.open()
    }
    this.client.connect({ timeoutMs: 2 ** 30 }).catch(() => {})
  }

  addPeers(count: number): void {
    for (let i = 0; i < count; i++) this.cluster.write(`user${this.cluster.sessions.size}`)
  }

  peer(n: number): string {
    return `user${n % Math.max(this.cluster.sessions.size, 1)}`
  }

  session(n: number): string {
    return p2pSession('ann', this.peer(n))
  }

  inbox(n: number): LiveInbox {
    return this.views[n % this.views.length]!.inbox
  }

  /** Lists with a new device. It takes over the model's connection, so this comes last. */
  async freshLists() {
    await using fresh = this.cluster.createClient()
    await settled(fresh.connect())
    const lists = []
    for (const { filter } of this.views) {
      let page = await settled(fresh.conversations({ ...filter, withTotals: true, limit: 200 }))
      const list = { rows: page.items.map(rowOf), totals: page.totals }
      while (page.next) {
        page = await settled(fresh.conversations({ ...filter, limit: 200, after: page.next }))
        list.rows.push(...page.items.map(rowOf))
      }
      lists.push(list)
    }
    return lists
  }
}

const actions: Record<string, (scene: Scene, n: number) => unknown> = {
  newPeers: (scene, n) => scene.addPeers(n % 70),
  peerWrites: (scene, n) => scene.cluster.write(scene.peer(n)),
  otherDeviceWrites: (scene, n) => scene.cluster.write(scene.peer(n), 'ann'),
  otherDeviceReads: (scene, n) => scene.cluster.read(scene.session(n), 'readTo'),
  otherDevicePins: (scene, n) => scene.cluster.toggle(scene.session(n), 'pinned'),
  otherDeviceUnpins: ({ cluster }) => {
    for (const { id, settings } of cluster.sessions.values())
      if (settings?.pinned) cluster.toggle(id, 'pinned')
  },
  otherDeviceMarksUnread: (scene, n) => {
    scene.cluster.read(scene.session(n), 'readTo')
    scene.cluster.toggle(scene.session(n), 'markedUnread')
  },
  reads: (scene, n) => {
    const { session, latest, settings } = scene.inbox(n).snapshot.items[n % 30] ?? {}
    if (session && !settings!.markedUnread) scene.client.markRead(session, latest!.msgid)
  },
  loadsMore: (scene, n) => void scene.inbox(n).loadMore(1 + (n % 100)),
  listsByItself: ({ client }, n) =>
    void client.conversations({ limit: 1 + (n % 200) }).catch(() => {}),
  reopens: (scene, n) => {
    scene.inbox(n).close()
    scene.cluster.write(scene.peer(n))
    setTimeout(() => scene.inbox(n).open(), n)
  },
  failureRateChanges: ({ cluster }, n) => {
    cluster.failureRate = [0, 0.3, 0.7, 1][n % 4]!
  },
  connectionEnds: ({ cluster }, n) => cluster.disconnect(n % 3 > 0),
  clusterIsReplaced: (scene, n) => {
    if (n % 3 > 0) return
    scene.cluster.replace()
    scene.addPeers(n % 120)
  }
}

it(
  'equals the top of a fresh list, and its totals, after any events and faults',
  async () => {
    const step = fc.record({
      action: fc.constantFrom(...Object.keys(actions)),
      n: fc.nat(1_000),
      pauseMs: fc.constantFrom(0, 0, 10, 100, 1_000, 12_000)
    })
    const steps = fc.array(step, { maxLength: 30, size: 'max' })
    const filters = fc.subarray([{}, { unreadOnly: true }], { minLength: 1 })
    const sizes = fc.constantFrom(0, 5, 60, 130)
    const property = fc.property(
      fc.nat(),
      sizes,
      filters,
      steps,
      async (seed, size, given, all) => {
        const scene = new Scene(seed, size, given)
        await using client = scene.client
        for (const { action, n, pauseMs } of all) {
          actions[action]!(scene, n)
          await pass(pauseMs)
        }
        scene.cluster.failureRate = 0
        if (client.status.state !== 'connected') scene.cluster.disconnect(true)
        await pass(90_000)
        const shown = scene.views.map(({ seen }) => seen!)
        await client.close()
        for (const [i, { rows, totals }] of (await scene.freshLists()).entries()) {
          const { items, hasMore, ...rest } = shown[i]!
          expect(items.map(rowOf)).toEqual(hasMore ? rows.slice(0, items.length) : rows)
          expect(rest).toEqual({ totals, loaded: true, loading: false, error: undefined })
        }
      }
    )
    await fc.assert(property, {
      numRuns: repetitions({ usual: 40, explore: 5_000 }),
      endOnFailure: true
    })
  },
  isExploring ? 600_000 : undefined
)

it('shows one page of a long list, and shares a count among the changes of a burst', async () => {
  const { cluster, client, views } = new Scene(1, 500)
  onTestFinished(() => client.close())
  const { inbox } = views[0]!
  await pass(20_000)
  const { snapshot } = inbox
  expect(snapshot.items.length).toBeLessThanOrEqual(101)
  expect(snapshot).toMatchObject({ hasMore: true, totals: { messages: 500 } })
  cluster.listings = 0
  await pass(60_000)
  expect(inbox.snapshot).toBe(snapshot)
  for (let i = 0; i < 100; i++) cluster.write(snapshot.items[0]!.peer)
  await pass(1_000)
  expect(inbox.snapshot.totals.messages).toBe(600)
  // The next heartbeat's state causes a second count, unless it arrives before the first.
  await pass(60_000)
  expect(cluster.listings).toBeOneOf([1, 2])
})

it('counts a complete list by itself, so that a read shows while offline', async () => {
  const { cluster, client, views } = new Scene(2, 5)
  onTestFinished(() => client.close())
  await pass(1_000)
  cluster.disconnect(false)
  client.markRead({ to: 'user0' }, 1)
  await pass(0)
  expect(views[0]!.seen!.totals).toEqual({ conversations: 4, messages: 4, notified: 4 })
})

it('ignores a message of the former cluster that has waited for a consumer', async () => {
  const { cluster, client, views } = new Scene(2, 1)
  onTestFinished(() => client.close())
  const { inbox } = views[0]!
  await pass(1_000)
  inbox.close()
  cluster.write('user0')
  await pass(1_000)
  cluster.replace()
  await pass(5_000)
  void inbox.open()
  await pass(30_000)
  cluster.write('user0')
  await pass(30_000)
  expect(inbox.snapshot.items).toMatchObject([{ latest: { msgid: 1 }, unread: 1 }])
})

it('takes in the conversations below its window that another device pins', async () => {
  const { cluster, client, views } = new Scene(2, 500)
  onTestFinished(() => client.close())
  // A conversation whose messages are delivered would be listed for that reason.
  for (const session of cluster.sessions.values()) session.archivedTo = 1
  await pass(23_000)
  const peers = ['user98', 'user99']
  for (const peer of peers) cluster.toggle(p2pSession('ann', peer), 'pinned')
  await pass(2_000)
  expect(views[0]!.seen!.items.slice(0, 2).map(({ peer }) => peer)).toEqual(peers)
})

it('shows the stored list until it is connected', async () => {
  const cluster = new ModelCluster(1)
  const store = new MemoryStore()
  cluster.write('bob')
  for (const isOnline of [true, false]) {
    const client = cluster.createClient(store, { messageStoreBytes: 100_000 })
    if (isOnline) void client.connect()
    const inbox = client.inbox()
    void inbox.open()
    await pass(5_000)
    expect(inbox.snapshot).toMatchObject({ loaded: isOnline, items: [{ peer: 'bob', unread: 1 }] })
    await settled(client.close())
  }
})
