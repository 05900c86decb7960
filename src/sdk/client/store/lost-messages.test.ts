import { eraMessages } from '@ringset/protocol'
import { type Message, plainHeader } from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import type { Call } from '../calls.ts'
import { LostMessages, lostPrefix } from './lost-messages.ts'

const session = 'p2p/ann/bob'

const message = (msgid: number, atMs = msgid, lifetimeMs?: number): Message => ({
  ...{ msgid, atMs, from: 'bob', deviceId: '', clientMsgId: 1, type: 1, body: Buffer.from('a') },
  header: { ...plainHeader, lifetimeMs }
})

/** A device with these copies restarts after a reset, and then reaches a server with `history`. */
async function afterReset(copies: Message[], history: Message[]) {
  const rows = new Map<string, string>()
  const read = async (_: string, { from }: { from: number }) => ({
    latest: history.at(-1)?.msgid ?? 0,
    messages: history.filter(({ msgid }) => msgid >= from).slice(0, 1)
  })
  const start = () =>
    new LostMessages({
      call: read as unknown as Call,
      uid: () => 'ann',
      save: (key, value) => (value === undefined ? rows.delete(key) : rows.set(key, value)),
      onChange: () => {}
    })
  const [first, lost] = [start(), start()]
  first.add(session, copies)
  first.noteRestore(7)
  for (const [key, value] of rows) lost.restoreRow(key.slice(lostPrefix.length), value)
  expect(lost.state()).toMatchObject({ restoredToMs: 7, messages: [], isComplete: false })
  await lost.tick(0)
  return { lost, rows, msgids: () => lost.state()!.messages.map(({ msgid }) => msgid) }
}

const copies = [1, 2, 3, 4].map(msgid => message(msgid))

it.each<[string, Message[], number[]]>([
  ['has all', copies, []],
  ['has none', [], [1, 2, 3, 4]],
  ['ends earlier', copies.slice(0, 1), [2, 3, 4]],
  ['continues in a new era', [...copies.slice(0, 3), message(eraMessages)], [4]],
  ['has reused the msgids', [...copies.slice(0, 2), message(3, 90), message(4, 91)], [3, 4]],
  ['has deleted them since', [message(5)], []]
])('keeps only what is lost if the server %s', async (_, history, expected) => {
  expect((await afterReset(copies, history)).msgids()).toEqual(expected)
})

it('deletes lost messages at their timers, and on request', async () => {
  const { lost, rows, msgids } = await afterReset([message(1, 0, 100), message(2)], [])
  lost.expire(100)
  expect(msgids()).toEqual([2])
  lost.state()!.discard()
  expect([lost.state(), rows.size]).toEqual([undefined, 0])
})
