import { describe, expect, it } from 'vitest'
import { FakeClient } from '../../../../test/page/fake-client.ts'
import { Outbox } from './outbox.ts'
import { Timeline } from './timeline.ts'

const session = 'p2p/ann/bob'

function timelineOf(messages: number, unread = 0) {
  const fake = new FakeClient({ user: 'ann' })
  for (let i = 1; i <= messages; i++) fake.add(session, 'bob', `${i}`, i)
  const client = fake.asClient()
  const outbox = new Outbox(client)
  const timeline = new Timeline(client, 'ann', session, outbox, unread)
  client.on('message', message => timeline.receive(message))
  const texts = () => timeline.messages.value.map(({ text }) => text)
  return { fake, outbox, timeline, texts }
}

describe('the timeline of a conversation', () => {
  it('loads the newest messages, and older ones in pages until the first', async () => {
    const { timeline, texts } = timelineOf(120)
    await timeline.loadNewest()
    expect(texts()).toHaveLength(50)
    expect([texts()[0], timeline.hasOlder.value]).toEqual(['71', true])
    await Promise.all([timeline.loadOlder(), timeline.loadOlder()])
    expect([texts()[0], timeline.hasOlder.value]).toEqual(['21', true])
    await timeline.loadOlder()
    expect([texts()[0], texts().length, timeline.hasOlder.value]).toEqual(['1', 120, false])
  })

  it('loads all unread messages at once, unless there are very many', async () => {
    const loaded = async (unread: number): Promise<number> => {
      const { timeline, texts } = timelineOf(1_000, unread)
      await timeline.loadNewest()
      return texts().length
    }
    expect(await loaded(120)).toBe(170)
    expect(await loaded(900)).toBe(50)
  })

  it('keeps the objects of known messages, so that they are not rendered again', async () => {
    const { fake, timeline } = timelineOf(3)
    await timeline.loadNewest()
    const before = timeline.messages.value
    fake.receive('bob', 'newest')
    const { length, ...after } = timeline.messages.value
    expect(length).toBe(4)
    for (const [i, message] of before.entries()) expect(after[i]).toBe(message)
  })

  it('reads the messages between the known ones and a newer one', async () => {
    const { fake, timeline, texts } = timelineOf(2)
    await timeline.loadNewest()
    fake.add(session, 'bob', 'missed', 3)
    fake.receive('bob', 'newest')
    await expect.poll(texts).toEqual(['1', '2', 'missed', 'newest'])
  })

  it('shows an own message once, from the call of send on', async () => {
    const { fake, outbox, timeline, texts } = timelineOf(1)
    await timeline.loadNewest()
    outbox.send(session, 'hello')
    expect(texts()).toEqual(['1', 'hello'])
    const { key, msgid } = timeline.messages.value[1]!
    expect([msgid, outbox.waiting]).toEqual([undefined, 1])
    fake.setState('connected')
    expect(texts()).toEqual(['1', 'hello'])
    expect(timeline.messages.value[1]).toMatchObject({ key, msgid: 2 })
    expect(outbox.waiting).toBe(0)
  })

  it('keeps a refused message until it is sent again or deleted', async () => {
    const { fake, outbox, timeline, texts } = timelineOf(0)
    fake.setState('connected')
    fake.refuse = true
    for (const text of ['first', 'second']) outbox.send(session, text)
    const [first, second] = timeline.messages.value
    expect(first).toMatchObject({ text: 'first', error: { code: 'BLOCKED' } })
    fake.refuse = false
    outbox.discard(second!.key)
    outbox.sendAgain(first!.key)
    expect(texts()).toEqual(['first'])
    expect(timeline.messages.value[0]).toMatchObject({ msgid: 1, error: undefined })
  })
})
