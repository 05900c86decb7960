import { encodeBody } from '@ringset/protocol/content'
import { ModelCluster } from '@ringset/test/support/model-cluster.ts'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { BasicClient } from '../api.ts'
import { encodeAmendment } from '../conversations/amendments.ts'
import type { LiveConversation, MessageItem } from './live-api.ts'

const session = 'p2p/ann/bob'
const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms)
const finish = (work: Promise<unknown>): Promise<unknown> => Promise.all([work, pass(1_500)])

let cluster: ModelCluster
let client: BasicClient
let chat: LiveConversation

const items = () => chat.snapshot.items as readonly MessageItem[]
const ends = () => [items()[0]?.msgid, items().at(-1)?.msgid]

async function start(messages: number, readTo = messages): Promise<void> {
  for (let i = 0; i < messages; i++) cluster.write('bob')
  cluster.read(session, 'readTo', readTo)
  await finish(client.connect())
}

beforeEach(() => {
  vi.useFakeTimers()
  cluster = new ModelCluster(1)
  client = cluster.createClient()
  chat = client.conversation({ to: 'bob' })
  chat.on('change', () => {})
})
afterEach(async () => {
  await client.close()
  vi.useRealTimers()
})

describe('a live conversation', () => {
  it('loads the newest messages, and older ones in pages until the first', async () => {
    await start(120)
    await finish(chat.open())
    expect([ends(), chat.snapshot.hasOlder]).toEqual([[71, 120], true])
    await finish(Promise.all([chat.loadOlder(), chat.loadOlder()]))
    expect([ends(), chat.snapshot.hasOlder]).toEqual([[21, 120], true])
    await finish(chat.loadOlder())
    expect([ends(), chat.snapshot.hasOlder]).toEqual([[1, 120], false])
  })

  it('is closed by `using`', async () => {
    await start(3)
    {
      using opened = chat
      await finish(opened.open())
      expect(items()).toHaveLength(3)
    }
    expect(items()).toEqual([])
  })

  it('begins around the first unread message, and keeps a bounded range', async () => {
    await start(1_200, 100)
    await finish(chat.open())
    cluster.write('bob')
    await pass(1_000)
    expect(ends()).toEqual([51, 150])
    expect(chat.snapshot).toMatchObject({ unreadAfter: 100, unread: 1_101, hasNewer: true })
    while (chat.snapshot.hasNewer) await finish(chat.loadNewer())
    expect([ends(), items().length]).toEqual([[202, 1_201], 1_000])
    await finish(chat.loadOlder())
    expect([ends(), chat.snapshot.hasNewer]).toEqual([[152, 1_151], true])
    await finish(chat.loadNewest())
    expect([ends(), chat.snapshot.unreadAfter]).toEqual([[1_152, 1_201], undefined])
  })

  it('applies reactions that overtake the page with their target', async () => {
    await start(3)
    const opened = chat.open()
    for (let count = 1; !chat.snapshot.loaded; count++) {
      cluster.write('bob', 'bob', encodeAmendment('react', session, 1, `${count}`))
      await pass(20)
    }
    await finish(opened)
    const last = cluster.sessions.get(session)!.messages.at(-1)!
    expect(items()[0]!.reactions.at(-1)?.emoji).toBe(`${last.body}`)
    expect(items()[0]!.reactions.length).toBeGreaterThan(1)
    expect(chat.snapshot).toMatchObject({ loadedTo: last.msgid, hasNewer: false })
  })

  it('reads the message that a reply names, follows it, and keeps other items', async () => {
    await start(80)
    await finish(chat.open())
    const before = items()
    cluster.write('bob', 'bob', encodeBody({ text: 'answer', replyTo: 2 }, 'body'))
    await pass(1_000)
    expect(items().at(-1)!.replied).toMatchObject({ msgid: 2, text: 'hi' })
    cluster.write('bob', 'bob', encodeAmendment('recall', session, 2))
    await pass(100)
    expect(items().at(-1)!.replied).toMatchObject({ text: '', recalled: true })
    for (const [i, item] of before.entries()) expect(items()[i]).toBe(item)
  })

  it('has every message once after failed reads, lost pushes and repeated sends', async () => {
    await start(2)
    cluster.failureRate = 0.5
    void chat.open()
    for (let i = 0; i < 20; i++) {
      if (i % 2 === 0) cluster.write('bob')
      else void chat.send(`own ${i}`)
      if (i % 7 === 0) cluster.disconnect(true)
      await pass(700)
    }
    cluster.failureRate = 0
    await pass(40_000)
    const stored = cluster.sessions.get(session)!.messages
    expect(items().map(({ msgid, text }) => [msgid, text])).toEqual(
      stored.map(({ msgid, body }) => [msgid, `${body}`])
    )
    expect(stored).toHaveLength(22)
    expect(client.unsentCounts).toEqual({ waiting: 0, failed: 0 })
  })

  it("shows the user's own message at once, and keeps its key", async () => {
    await start(1)
    await finish(chat.open())
    void chat.send('hello')
    const { key, state, msgid } = items()[1]!
    expect([state, msgid, client.unsentCounts.waiting]).toEqual(['waiting', undefined, 1])
    await pass(100)
    cluster.read(session, 'peerReadTo')
    await pass(100)
    expect(items().slice(1)).toMatchObject([{ key, msgid: 2, state: 'read' }])
  })

  it('keeps a refused message until it is sent again or discarded', async () => {
    await start(1)
    cluster.refusal = 'USER_BLOCKED'
    for (const text of ['first', 'second']) void chat.send(text)
    await finish(chat.open())
    const [, first, second] = items()
    expect(first).toMatchObject({ state: 'failed', error: { code: 'USER_BLOCKED' } })
    cluster.refusal = undefined
    chat.discard(second!.key)
    chat.resend(first!.key)
    await pass(1_000)
    expect(items().slice(1)).toMatchObject([{ text: 'first', msgid: 2, error: undefined }])
  })
})

describe('a live conversation with an archive', () => {
  const archiveTo = (archivedTo: number) =>
    Object.assign(cluster.sessions.get(session)!, { archivedTo })

  it.each([40, 5])('shows the newer messages while that is down, if read to %i', async readTo => {
    await start(40, readTo)
    archiveTo(30)
    cluster.isArchiveDown = true
    await finish(chat.open())
    cluster.write('bob')
    await pass(5_000)
    expect(ends()).toEqual([31, 41])
    const error = { code: 'ARCHIVE_UNAVAILABLE', facts: { archivedTo: 30 } }
    expect(chat.snapshot).toMatchObject({ loaded: true, hasOlder: true, error })
    cluster.isArchiveDown = false
    await pass(3_000)
    expect(ends()).toEqual([1, 41])
    expect(chat.snapshot).toMatchObject({ hasOlder: false, hasNewer: false, error: undefined })
  })

  it.each([false, true])('gets what was archived while offline; outage: %s', async isDown => {
    await start(3)
    await finish(chat.open())
    cluster.disconnect(false)
    cluster.write('bob', 'bob', encodeAmendment('recall', session, 1))
    cluster.write('bob', 'bob', encodeAmendment('edit', session, 2, 'edited'))
    for (let i = 0; i < (isDown ? 20 : 120); i++) cluster.write('bob')
    const { msgid } = cluster.write('bob')
    archiveTo(msgid - 2)
    cluster.isArchiveDown = isDown
    cluster.disconnect(true)
    await pass(30_000)
    expect(ends()).toEqual([isDown ? msgid - 1 : 1, msgid])
    cluster.isArchiveDown = false
    await pass(3_000)
    expect(items().slice(0, 2)).toMatchObject([{ recalled: true }, { text: 'edited' }])
    expect(items()).toHaveLength(msgid - 2)
  })
})
