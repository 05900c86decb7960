import { Prng } from '@ringset/base'
import { groupSession, isGroup, p2pSession } from '@ringset/protocol'
import { type NotifyLevel, notifyLevels } from '@ringset/protocol/features'
import { type BasicClient, type Conversation, MemoryStore } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import type { FollowedThread } from '../../src/sdk/client/api.ts'
import { loadLanguage } from '../../src/web/chat/language/language.ts'
import { Chat } from '../../src/web/chat/model/chat.ts'
import { draftsInMemory } from '../../src/web/chat/model/draft.ts'
import { repetitions, testSeed } from '../support/seed.ts'
import { TestCluster } from '../support/test-cluster.ts'

/* The page's model on two devices, the cluster, and a model that counts single messages. */

interface Post {
  readonly msgid: number
  readonly from: BasicClient
  readonly root: number | undefined
  readonly isInMain: boolean
  readonly isMention: boolean
  isRecalled: boolean
}

class Place {
  readonly session: string
  readonly posts: Post[] = []
  /** Keyed by root. */
  readonly threadReadTo = new Map<number, number>()
  readTo = 0
  level: NotifyLevel | 'default' = 'default'

  constructor(session: string) {
    this.session = session
  }

  readThread(root: number, msgid: number): void {
    this.threadReadTo.set(root, Math.max(this.threadReadTo.get(root) ?? 0, msgid))
  }

  lastReply(root: number): number {
    return this.posts.findLast(post => post.root === root && !post.isRecalled)?.msgid ?? 0
  }

  /** @param threads say which threads are followed, and from which reply on. */
  counts(ofUser: NotifyLevel, threads: readonly FollowedThread[]) {
    const isReadInThread = ({ root, msgid, isRecalled }: Post) =>
      !isRecalled && msgid <= (this.threadReadTo.get(root!) ?? 0)
    const unseen = this.posts.filter(
      post =>
        post.from.uid !== ann &&
        !(post.isInMain && post.msgid <= this.readTo) &&
        !isReadInThread(post)
    )
    const isFollowed = ({ root, msgid, isRecalled }: Post) =>
      !isRecalled &&
      threads.some(
        thread => thread.session === this.session && thread.root === root && msgid > thread.readTo
      )
    const unread = unseen.filter(post => post.isInMain || isFollowed(post))
    const isMention = (post: Post) => post.isMention && !post.isRecalled
    const inherited = ofUser === 'mentions' && !isGroup(this.session) ? 'all' : ofUser
    const notify = this.level === 'default' ? inherited : this.level
    const notified = unread.filter(
      post => notify === 'all' || (notify === 'mentions' && (isMention(post) || isFollowed(post)))
    )
    const mentions = unread.filter(isMention).length
    return { notify, unread: unread.length, mentions, notified: notified.length }
  }
}

class Device {
  readonly #store = new MemoryStore()
  chat!: Chat

  async start(): Promise<void> {
    this.chat = new Chat(cluster.client(ann, { store: this.#store }), ann, draftsInMemory())
    await this.chat.client.connect()
  }

  async stop(): Promise<void> {
    this.chat.stop()
    await this.chat.client.close()
  }
}

let cluster: TestCluster
let ann: string
let others: BasicClient[]
/** It has no listener, so it shows only what the cluster returns. */
let reader: BasicClient
let places: Place[]
let ofUser: NotifyLevel = 'all'
const devices = [new Device(), new Device()]
const seed = testSeed()
const random = new Prng(seed)
const below = (limit: number): number => random.below(limit)
const pick = <T>(items: readonly T[]): T => items[below(Math.max(items.length, 1))]!

beforeAll(async () => {
  await loadLanguage('en', [])
  cluster = await TestCluster.startSmall()
  const [near, far] = await Promise.all(['s1', 's2'].map(set => cluster.usersOf(set, 3, 'count')))
  ann = near[0]
  others = [near[1], far[0]].map(uid => cluster.client(uid))
  reader = cluster.client(ann)
  await Promise.all([reader, ...others].map(client => client.connect()))
  const members = [ann, others[1].uid]
  for (const name of [near[2], far[2]])
    await others[0].group(name).create({ members, alerting: 'members' })
  const sessions = [groupSession(near[2]), groupSession(far[2]), p2pSession(ann, far[0])]
  places = sessions.map(session => new Place(session))
  await vi.waitUntil(async () => (await reader.conversations()).items.length === 2, 20_000)
  for (const device of devices) await device.start()
  for (const place of places) await post(place, others[1])
})
afterAll(async () => {
  for (const device of devices) device.chat?.stop()
  await cluster?.close()
})

async function post(place: Place, from: BasicClient): Promise<void> {
  const isOfGroup = isGroup(place.session)
  const roots = place.posts.filter(({ root }) => root === undefined).slice(-3)
  const root = below(3) > 0 ? pick(roots)?.msgid : undefined
  const broadcast = isOfGroup && root !== undefined && below(2) === 0
  const isInMain = root === undefined || broadcast
  const mentions = isOfGroup && below(4) === 0 ? [ann] : []
  const mentionsAll = isOfGroup && isInMain && below(8) === 0
  const content = { text: 'a', thread: root, broadcast, mentions, mentionsAll }
  const { msgid } = await from.send(place.session, content)
  const isMention = mentionsAll || mentions.length > 0
  place.posts.push({ msgid, from, root, isInMain, isMention, isRecalled: false })
  if (from.uid !== ann) return
  if (isOfGroup && isInMain) place.readTo = msgid
  if (root) place.readThread(root, msgid)
}

function amendable({ posts }: Place): Post | undefined {
  return pick(posts.filter(post => post.from.uid !== ann && !post.isRecalled).slice(-5))
}

async function actAsOther(): Promise<void> {
  const place = pick(places)
  const target = below(4) === 0 ? amendable(place) : undefined
  if (!target) await post(place, isGroup(place.session) ? pick(others) : others[1])
  // After the recall of its first mention, a thread may have no reply that a read cursor could
  // pass.
  else if (below(2) === 0 || (target.root && target.isMention)) {
    const mentions = target.isMention ? [] : [ann]
    await target.from.edit(place.session, target.msgid, { text: 'b', mentions })
  } else {
    await target.from.recall(place.session, target.msgid)
    target.isRecalled = true
  }
}

async function actAsAnn(client: BasicClient): Promise<void> {
  const place = pick(places)
  const { session, posts } = place
  const threads = await reader.threads()
  const reply = pick(posts.filter(post => post.root && !post.isRecalled).slice(-4))
  const readAll = (place: Place): void => {
    place.readTo = place.posts.at(-1)!.msgid
    for (const thread of threads) {
      if (thread.session === place.session && thread.unread > thread.broadcasts)
        place.readThread(thread.root, thread.latest)
    }
  }
  const action = below(20)
  if (action < 4) await post(place, client)
  else if (action < 7) {
    const { msgid } = pick(posts.filter(({ isInMain }) => isInMain).slice(-3))
    client.markRead(session, msgid)
    await client.flushReads()
    place.readTo = Math.max(place.readTo, msgid)
  } else if (action < 12 && reply) {
    const msgid = place.lastReply(reply.root!)
    await client.markThreadRead(session, reply.root!, msgid)
    place.readThread(reply.root!, msgid)
  } else if (action < 14 && reply) {
    const followed = threads.find(
      thread => thread.session === session && thread.root === reply.root
    )
    await client.follow(session, reply.root!, !followed)
    place.readThread(reply.root!, followed?.readTo ?? place.lastReply(reply.root!))
  } else if (action < 16) {
    place.level = pick([...notifyLevels, 'default', 'default'] as const)
    await client.updateSettings(session, { notify: place.level })
  } else if (action < 18) {
    ofUser = pick([...notifyLevels, 'mentions'] as const)
    await client.setNotifyLevel(ofUser)
  } else if (action < 19) {
    await client.markConversationRead(session)
    readAll(place)
  } else {
    await client.markAllRead()
    places.forEach(readAll)
  }
}

const listed = ({ unread, unreadMentions, notify }: Conversation) => ({
  unread,
  unreadMentions,
  notify
})
const sorted = (threads: readonly FollowedThread[]) =>
  threads.toSorted((a, b) => a.session.localeCompare(b.session) || a.root - b.root)

async function compare(): Promise<true> {
  const [{ items }, threads] = await Promise.all([reader.conversations(), reader.threads()])
  const expected = places.map(place => place.counts(ofUser, threads))
  for (const { chat } of devices) {
    const shown = places.map(({ session }) => chat.conversations.of(session)!)
    const stored = places.map(({ session }) => items.find(item => item.session === session)!)
    expect(shown.map(listed)).toEqual(stored.map(listed))
    expect(sorted(chat.threads.value)).toEqual(sorted(threads))
    expect(shown.map(item => ({ notify: item.notify, ...chat.countsOf(item) }))).toEqual(expected)
    expect(chat.unread.value).toBe(expected.reduce((sum, { notified }) => sum + notified, 0))
  }
  return true
}

/** Before Ann acts, her set's copies must have all messages. */
async function settle(step: number): Promise<void> {
  const message = `seed ${seed}, step ${step}`
  for (const { session, posts } of places) {
    const latest = () => reader.history(session, { newest: 1 }).then(page => page.latest)
    await expect.poll(latest, { interval: 5, message }).toBeGreaterThanOrEqual(posts.at(-1)!.msgid)
  }
  await expect.poll(compare, { interval: 10, message }).toBe(true)
}

it('two devices show the counts of the cluster, and each message counts once', async () => {
  for (let step = 0; step < repetitions({ usual: 60, explore: 1_000 }); step++) {
    const absent = below(8) === 0 ? devices[1] : undefined
    await absent?.stop()
    for (let count = below(absent ? 8 : 4); count > 0; count--) await actAsOther()
    await absent?.start()
    await settle(step)
    await actAsAnn(pick(devices).chat.client)
    await settle(step)
  }
})
