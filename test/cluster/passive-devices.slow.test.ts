import { groupSession } from '@ringset/protocol'
import { groupLimits } from '@ringset/protocol/packets'
import type { Conversation } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { TestCluster } from '../support/test-cluster.ts'

const name = 'town'
const session = groupSession(name)
const { listedMembers, changeUsers } = groupLimits
const slowly = { timeout: 20_000 }
let test: TestCluster

beforeAll(async () => {
  test = await TestCluster.startSmall()
  const { api } = test.cluster.control
  await api.createGroup({ group: name, owner: 'ann', members: ['bob', 'cid', 'eve'] })
  for (let at = 0; at < listedMembers; at += changeUsers) {
    const uids = Array.from({ length: changeUsers }, (_, i) => `member-${at + i}`)
    await test.logicClient().group(name).add(uids)
  }
})
afterAll(() => test?.close())

async function device(uid: string, passive: boolean) {
  const client = test.client(uid, { passive, startAt: 'newest' })
  const seen = { texts: [] as string[], notified: [] as string[], events: 0, skips: 0 }
  let listed: Conversation | undefined
  client.on('message', ({ text }) => void seen.texts.push(text))
  client.on('notify', ({ text }) => void seen.notified.push(text))
  client.on('membership', () => seen.events++)
  client.on('skip', () => seen.skips++)
  client.on('conversation', conversation => {
    listed = conversation
  })
  await client.connect()
  listed = (await client.conversations()).items[0]
  return { client, seen, listed: () => listed }
}

it('a passive device gets counts and mentions, and all messages while it shows the group', async () => {
  const backend = test.logicClient()
  const say = (text: string, more = {}, uid = 'ann') =>
    backend.append({ group: name, uid, body: { text, ...more } })
  const [bob, bot, eve] = await Promise.all([
    device('bob', true),
    device('cid', false),
    device('eve', true)
  ])
  await eve.client.conversation({ group: name }).updateSettings({ notify: 'all' })
  const root = await bob.client.send({ group: name }, 'question')
  for (const text of ['one', 'two']) await say(text)
  await say('answer', { thread: root.msgid })
  await expect.poll(bob.listed, slowly).toMatchObject({ unread: 2, latest: { text: 'two' } })
  await expect.poll(() => bob.seen.notified, slowly).toEqual(['answer'])

  // A heartbeat overtakes the digest.
  for (const text of ['second', 'third']) await say(text, { thread: root.msgid })
  bob.client.reconnect()
  const replies = ['answer', 'second', 'third']
  await expect.poll(() => bob.seen.notified, slowly).toEqual(replies)

  await say('three')
  const mention = await say('look', { mentions: ['bob'] })
  await expect.poll(bob.listed, slowly).toMatchObject({ unread: 4, unreadMentions: 1 })
  await expect.poll(() => bob.seen.notified, slowly).toEqual([...replies, 'look'])
  expect(bob.seen.texts.filter(text => text !== 'question')).toEqual(['look'])
  expect(bob.seen.skips).toBeGreaterThan(0)

  const live = bob.client.conversation({ group: name })
  await live.open()
  const items = () => live.snapshot.items.filter(item => item.kind === 'message')
  await say('four')
  await expect.poll(() => items().at(-1)?.text, slowly).toBe('four')
  await bob.client.react({ group: name }, mention.msgid, '👍')
  for (let i = 0; i < 10; i++) {
    await backend.group(name).add([`late-${i}`])
    await test.cluster.control.api.addReaction({
      uid: `member-${i}`,
      group: name,
      msgid: mention.msgid,
      emoji: '👍'
    })
  }
  await say('five')
  await expect.poll(() => bob.seen.texts.at(-1), slowly).toBe('five')
  const texts = ['question', 'one', 'two', 'three', 'look', 'four', 'five']
  expect(items().map(({ text }) => text)).toEqual(texts)
  expect(items()[4]!.reactions).toMatchObject([{ emoji: '👍', count: 11, own: true }])
  expect(live.snapshot.group?.memberCount).toBe(listedMembers + 14)
  expect(bob.listed()?.group?.memberCount).toBe(listedMembers + 14)
  expect(bob.seen.events).toBe(0)

  await expect.poll(() => bot.seen, slowly).toMatchObject({ events: 10, skips: 0 })
  await expect.poll(() => bot.seen.texts, slowly).toEqual(texts.toSpliced(3, 0, ...replies))
  await expect.poll(() => eve.seen.notified.slice(-4), slowly).toEqual(texts.slice(-4))

  live.close()
  await backend.group(name).remove(['bob'])
  await expect.poll(() => bob.listed()?.group?.state, slowly).toBe('removed')
  expect(bob.listed()?.session).toBe(session)
})
