import {
  blankChange,
  encodeGroupEvent,
  type Message,
  messageKinds,
  type PayloadOf,
  plainHeader
} from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import type { ClientEvents, Conversation } from '../api.ts'
import type { Call } from '../calls.ts'
import { Emitter } from '../emitter.ts'
import { Conversations } from './conversations.ts'

const session = 'group/club'
const sent = { from: 'ann', deviceId: 'phone', clientMsgId: 0, type: 0, atMs: 1 }

function event(msgid: number, action: 'add' | 'remove', uid: string): Message {
  const body = encodeGroupEvent({
    ...blankChange,
    action,
    uids: [uid],
    owner: 'ann',
    title: 'Club'
  })
  return { ...sent, msgid, body, header: { ...plainHeader, kind: messageKinds.membership } }
}

/** Creates bob's conversations. List requests stay pending until the test calls `answer`. */
function ofBob() {
  const waiting: ((page: PayloadOf<'CONVERSATIONS_OK'>) => void)[] = []
  const shown: Conversation[] = []
  const events = new Emitter<ClientEvents>(error => expect.unreachable(`${error}`))
  events.on('conversation', conversation => shown.push(conversation))
  const conversations = new Conversations({
    uid: () => 'bob',
    clock: { nowMs: () => 0, wallMs: () => 0 },
    saved: undefined,
    events,
    call: (() => new Promise<unknown>(resolve => waiting.push(resolve))) as unknown as Call,
    isConnected: () => true,
    newestMsgid: () => 0
  })
  const answer = async (message: Message, memberCount: number): Promise<void> => {
    const cursors = { unread: 0, readTo: 0, peerReadTo: 0, peerDeliveredTo: 0 }
    const state = { session, latest: message.msgid, ...cursors }
    const own = { state: memberCount > 0 ? 'member' : 'removed', role: 'member' } as const
    const group = { title: 'Club', memberCount, dissolved: false, ...own }
    waiting.shift()!({ conversations: [{ state, message, group }], next: '', total: 1 })
    await new Promise(setImmediate)
  }
  const receive = (message: Message): Message => {
    conversations.received(session, message)
    return message
  }
  return { receive, answer, waiting, group: () => shown.at(-1)?.group }
}

it('a member who is added again counts the events that overtake the list, without a further request', async () => {
  const { receive, answer, waiting, group } = ofBob()
  await answer(receive(event(9, 'remove', 'bob')), 0)
  receive(event(10, 'add', 'bob'))
  const listed = receive(event(11, 'add', 'cid'))
  receive(event(12, 'add', 'dan'))
  await answer(listed, 500)
  expect(group()).toMatchObject({ state: 'member', memberCount: 501 })
  expect(waiting).toEqual([])
})
