import { effect } from '@preact/signals'
import { p2pSession } from '@ringset/protocol'
import type { OwnProfile } from '@ringset/sdk/client'
import { ModelCluster, stateOf } from '@ringset/test/support/model-cluster.ts'
import { isExploring, repetitions } from '@ringset/test/support/seed.ts'
import * as fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { Chat } from './chat.ts'
import { draftsInMemory } from './draft.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms)

/** The model of the page, with the real client. */
class Scene {
  readonly cluster: ModelCluster
  readonly chat: Chat
  /** The cursors that this device has set. */
  readonly #marked = new Map<string, number>()

  constructor(seed: number, conversations: number) {
    this.cluster = new ModelCluster(seed)
    this.addPeers(conversations)
    this.chat = new Chat(this.cluster.createClient(), 'ann', draftsInMemory())
    this.chat.client.connect({ timeoutMs: 2 ** 30 }).catch(() => {})
  }

  addPeers(count: number): void {
    for (let i = 0; i < count; i++) this.cluster.write(`user${this.cluster.sessions.size}`)
  }

  peer(index: number): string {
    return `user${index % Math.max(this.cluster.sessions.size, 1)}`
  }

  markRead(index: number): void {
    const { session, latest } = this.chat.conversations.items.value[index % 60] ?? {}
    if (session === undefined) return
    this.chat.client.markRead(session, latest!.msgid)
    this.#marked.set(session, latest!.msgid)
  }

  async expectConvergence(): Promise<void> {
    const { cluster, chat } = this
    const { conversations, contacts } = chat
    cluster.failureRate = 0
    if (chat.client.status.state !== 'connected') cluster.disconnect(true)
    await pass(60_000)
    while (conversations.hasMore.value) await Promise.all([conversations.loadMore(), pass(300)])
    await pass(1_000)
    const shown = conversations.items.value.map(item => {
      const { session, latest, unread, readTo, peerReadTo, peerDeliveredTo } = item
      const state = { session, latest: latest?.msgid, unread, readTo, peerReadTo, peerDeliveredTo }
      return [session, state] as const
    })
    const stored = [...cluster.sessions].map(([id, session]) => [id, stateOf(session)] as const)
    expect(Object.fromEntries(shown)).toEqual(Object.fromEntries(stored))
    for (const [session, msgid] of this.#marked) {
      expect(cluster.sessions.get(session)!.readTo).toBeGreaterThanOrEqual(msgid)
    }
    for (const { peer } of conversations.items.value) {
      const isOnline = cluster.online.has(peer)
      const isWatched = conversations.items.value
        .slice(0, 100)
        .some(conversation => conversation.peer === peer)
      expect(chat.isOnline(peer) ?? (isWatched ? undefined : isOnline), peer).toBe(isOnline)
    }
    expect(contacts.visible.value).toBe(cluster.visibility.visible)
  }

  async close(): Promise<void> {
    this.chat.stop()
    await this.chat.client.close()
  }
}

const actions: Record<string, (scene: Scene, n: number) => unknown> = {
  newPeers: (scene, n) => scene.addPeers(n % 70),
  peerWrites: (scene, n) => scene.cluster.write(scene.peer(n)),
  otherDeviceWrites: (scene, n) => scene.cluster.write(scene.peer(n), 'ann'),
  peerReads: (scene, n) => scene.cluster.read(p2pSession('ann', scene.peer(n)), 'peerReadTo'),
  otherDeviceReads: (scene, n) => scene.cluster.read(p2pSession('ann', scene.peer(n)), 'readTo'),
  reads: (scene, n) => scene.markRead(n),
  loadsMore: scene => void scene.chat.conversations.loadMore(),
  presenceChanges: (scene, n) => scene.cluster.togglePresence(scene.peer(n)),
  togglesVisibility: scene => void scene.chat.contacts.toggleVisible(),
  otherDeviceTogglesVisibility: ({ cluster }) => {
    const { visible, changes } = cluster.visibility
    cluster.visibility = { visible: !visible, changes: changes + 1 }
  },
  failureRateChanges: ({ cluster }, n) => {
    cluster.failureRate = [0, 0.3, 0.7, 1][n % 4]!
  },
  connectionEnds: ({ cluster }, n) => cluster.disconnect(n % 3 > 0)
}

describe('what the page shows', () => {
  it(
    'converges to the state of the cluster after any errors, outages and reconnects',
    async () => {
      const step = fc.record({
        action: fc.constantFrom(...Object.keys(actions)),
        n: fc.nat(1_000),
        pauseMs: fc.constantFrom(0, 0, 10, 100, 1_000, 12_000)
      })
      const steps = fc.array(step, { maxLength: 40, size: 'max' })
      const property = fc.property(fc.nat(), fc.nat(300), steps, async (seed, count, steps) => {
        const scene = new Scene(seed, count)
        try {
          scene.cluster.failureRate = 0.3
          for (const { action, n, pauseMs } of steps) {
            actions[action]!(scene, n)
            await pass(pauseMs)
          }
          await scene.expectConvergence()
        } finally {
          await scene.close()
        }
      })
      await fc.assert(property, {
        numRuns: repetitions({ usual: 12, explore: 300 }),
        endOnFailure: true
      })
    },
    isExploring ? 600_000 : undefined
  )

  it('counts the unread messages of conversations that are not shown', async () => {
    const scene = new Scene(1, 66)
    onTestFinished(() => scene.close())
    await pass(2_000)
    const { conversations, finder } = scene.chat
    const counts = () => [finder.shown.value.length, finder.olderUnread.value]
    expect([conversations.unread.value, ...counts()]).toEqual([66, 50, 16])
    finder.showOlder()
    expect([finder.hasOlder.value, ...counts()]).toEqual([false, 66, 0])
  })

  it('opens a name by the return key only after all conversations were searched', async () => {
    const cluster = new ModelCluster(1)
    cluster.write('Maria Rossi')
    await pass(10)
    for (let i = 0; i < 1_300; i++) cluster.write(`user${i}`)
    const chat = new Chat(cluster.createClient(), 'ann', draftsInMemory())
    const { client, conversations, finder } = chat
    onTestFinished(() => {
      finder.text = ''
      chat.stop()
      return client.close()
    })
    void client.connect()
    await pass(5_000)
    expect(conversations.isComplete.value).toBe(false)
    cluster.failureRate = 1
    finder.text = 'Mari'
    finder.submit()
    await pass(1_000)
    expect(finder.submitted.value).toBeUndefined()
    cluster.failureRate = 0
    await pass(30_000)
    expect(finder.submitted.value?.name).toBe('Maria Rossi')
    finder.text = 'Marie'
    expect(finder.submitted.value).toBeUndefined()
    finder.submit()
    await pass(1_000)
    expect(finder.submitted.value?.name).toBe('Marie')
  })

  it('does not repeat a search for each profile that it loads', async () => {
    const scene = new Scene(1, 300)
    onTestFinished(() => scene.close())
    await pass(5_000)
    const { finder, people } = scene.chat
    let searches = 0
    onTestFinished(effect(() => void (finder.found.value && searches++)))
    finder.text = 'user'
    await pass(1_000)
    expect(people.known('user299')).not.toBeUndefined()
    expect(searches).toBeLessThan(10)
  })

  it('forgets the return key if nothing matches', async () => {
    const scene = new Scene(1, 2)
    onTestFinished(() => scene.close())
    const { finder, people } = scene.chat
    await pass(1_000)
    people.own.value = { refusesUnknownUsers: true } as OwnProfile
    finder.text = 'anna'
    finder.submit()
    await pass(20_000)
    scene.cluster.write('anna')
    await pass(1_000)
    expect(finder.found.value.chosen?.name).toBe('anna')
    expect(finder.submitted.value).toBeUndefined()
  })

  it('has all conversations that began while the page was offline', async () => {
    const scene = new Scene(1, 2)
    await pass(1_000)
    scene.cluster.disconnect(false)
    scene.addPeers(260)
    scene.cluster.disconnect(true)
    await pass(10_000)
    const { length } = scene.chat.conversations.items.value
    await scene.close()
    expect(length).toBe(262)
  })
})
