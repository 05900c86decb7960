import { messageKinds, plainHeader } from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import { KnownConversation } from './known-conversation.ts'

it.each([
  ['an erasure of an unread message', '', 2, false],
  ['an erasure of a read message', '', 1, true],
  ['a recall by a device', 'phone', 2, true]
])('knows whether its counts still hold after %s', (_, deviceId, target, isExact) => {
  const entry = new KnownConversation('p2p/ann/bob')
  entry.merge({ ...entry.state, latest: 2, readTo: 1, unread: 1 })
  const header = { ...plainHeader, kind: messageKinds.recall, target }
  const recall = { msgid: 3, from: 'bob', deviceId, clientMsgId: 0, type: 0, atMs: 1, header }
  expect(entry.apply({ ...recall, body: Buffer.alloc(0) }, 'ann')).toBe(isExact)
})
