import { describe, expect, it } from 'vitest'
import { until } from '../../../../test/support/until.ts'
import { RingsetError } from '../../../base/errors.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import type { ReadState } from '../../../protocol/packets/layouts.ts'
import type { ClientEvents, Conversation, Message } from '../api.ts'
import { Emitter } from '../emitter.ts'
import { ReceivedMessage } from '../receiving/received-message.ts'
import { Conversations } from './conversations.ts'

const session = 'p2p/ann/bob'
const state = (latest: number, readTo: number, unread: number): ReadState => {
  return { session, latest, readTo, unread, peerReadTo: 0, peerDeliveredTo: 0 }
}

function message(msgid: number, from: string): Message {
  const body = Buffer.from('hi')
  return new ReceivedMessage(session, {
    msgid,
    from,
    deviceId: 'd',
    clientMsgId: msgid,
    type: 0,
    body,
    atMs: msgid
  })
}

/** The conversations of ann, and a cluster that answers as the test says. */
function bench(listed: readonly ReadState[]) {
  const reads: PayloadOf<'READ'>[] = []
  const answers: ((state: ReadState | RingsetError) => void)[] = []
  const shown: Conversation[] = []
  const events = new Emitter<ClientEvents>(() => {})
  events.on('conversation', conversation => shown.push(conversation))
  const conversations = new Conversations({
    uid: () => 'ann',
    saved: undefined,
    events,
    list: async () => ({
      conversations: listed.map(one => ({
        state: one,
        message: { ...message(one.latest, 'bob'), type: 0, body: Buffer.from('hi') }
      })),
      next: '',
      total: listed.length
    }),
    read: request => {
      reads.push(request)
      return new Promise((resolve, reject) => {
        answers.push(answer => (answer instanceof Error ? reject(answer) : resolve(answer)))
      })
    }
  })
  return { conversations, events, reads, answers, shown, last: () => shown.at(-1) }
}

describe('the conversations of a client', () => {
  it('emit each new position of the other user once, also for sessions that were not listed', () => {
    const { conversations, events } = bench([])
    const told: unknown[] = []
    for (const event of ['read', 'delivered'] as const) {
      events.on(event, ({ uid, msgid }) => told.push([event, uid, msgid]))
    }
    for (const peerReadTo of [2, 1, 2, 3]) {
      conversations.update({ ...state(5, 0, 0), peerReadTo, peerDeliveredTo: 4 })
    }
    expect(told).toEqual([
      ['read', 'bob', 2],
      ['delivered', 'bob', 4],
      ['read', 'bob', 3]
    ])
  })

  it('appear when their first message arrives during a request for the list', async () => {
    const listed: ReadState[] = []
    const { conversations, shown } = bench(listed)
    conversations.received(message(1, 'bob'))
    listed.push(state(1, 0, 1))
    conversations.received(message(1, 'bob'))
    await until('the conversation', () => shown.length > 0)
    expect(shown).toMatchObject([{ peer: 'bob', unread: 1 }])
  })

  it('count new messages of the other user once, and never own ones', async () => {
    const { conversations, last } = bench([state(5, 3, 2)])
    const { items, next } = await conversations.list({}, {})
    expect(items).toMatchObject([{ peer: 'bob', unread: 2, readTo: 3, latest: { msgid: 5 } }])
    expect(next).toBeUndefined()
    for (const one of [message(6, 'bob'), message(6, 'bob'), message(7, 'ann')]) {
      conversations.received(one)
    }
    expect(last()).toMatchObject({ unread: 3, latest: { msgid: 7 } })
    conversations.update(state(6, 3, 3))
    expect(last()).toMatchObject({ unread: 3 })
  })

  it('are marked as read immediately, and the request is repeated until it succeeds', async () => {
    const { conversations, reads, answers, last } = bench([state(5, 3, 2)])
    await conversations.list({}, {})
    conversations.markRead(session, 5)
    expect(last()).toMatchObject({ unread: 0, readTo: 5 })
    answers[0]!(new RingsetError('TIMEOUT'))
    await Promise.resolve()
    await Promise.resolve()
    conversations.connected()
    expect(reads.map(({ msgid }) => msgid)).toEqual([5, 5])
    conversations.markRead(session, 4)
    conversations.received(message(6, 'bob'))
    conversations.markRead(session, 6)
    answers[1]!(state(5, 5, 0))
    await expect.poll(() => reads.length).toBe(3)
    answers[2]!(state(6, 6, 0))
    await expect.poll(() => last()).toMatchObject({ unread: 0, readTo: 6 })
    conversations.connected()
    expect(reads).toHaveLength(3)
  })

  it('begin with the first message of a new session', async () => {
    const { conversations, last } = bench([state(1, 0, 1)])
    conversations.received(message(1, 'bob'))
    await expect.poll(() => last()).toMatchObject({ unread: 1, peer: 'bob' })
  })
})
