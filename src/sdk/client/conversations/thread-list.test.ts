import { type Message, plainHeader } from '@ringset/protocol/packets'
import { expect, it, vi } from 'vitest'
import type { ClientEvents } from '../api.ts'
import type { Call } from '../calls.ts'
import { Emitter } from '../emitter.ts'
import { ThreadList } from './thread-list.ts'

it('reads again after a reply that overtakes the list, but not for other threads', async () => {
  const session = 'group/team'
  const replyTo = (root: number) =>
    ({ header: { ...plainHeader, thread: { root, broadcast: false, author: '' } } }) as Message
  const events = new Emitter<ClientEvents>(() => {})
  const counts: number[] = []
  events.on('threads', ([thread]) => counts.push(thread!.unread))
  let unread = 0
  const call = async () => {
    list.received(session, replyTo(unread === 0 ? 7 : 8))
    return { threads: [{ session, root: 7, unread: ++unread }] }
  }
  const list: ThreadList = new ThreadList(call as unknown as Call, () => 'ann', events)
  list.refresh()
  await vi.waitFor(() => expect(counts).toEqual([1, 2]))
})
