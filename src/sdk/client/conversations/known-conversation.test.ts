import { ByteWriter } from '@ringset/base/encoding'
import { expiry, messageKinds, plainHeader } from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import { KnownConversation } from './known-conversation.ts'

it.each([
  [5_000, false],
  [5_001, true]
])('an expiry of unread messages in a group of %i needs no read: %s', (memberCount, isExact) => {
  const known = new KnownConversation('group/town')
  known.merge({ ...known.state, latest: 9, unread: 5 })
  const own = { state: 'member', role: 'member' } as const
  known.group = { name: 'town', title: '', memberCount, dissolved: false, ...own }
  const writer = new ByteWriter(16)
  expiry.write(writer, { first: 7, outcome: 'deleted' })
  const header = { ...plainHeader, kind: messageKinds.expiry }
  const notice = { msgid: 10, from: '', deviceId: '', clientMsgId: 0, type: 1, atMs: 0, header }
  expect(known.apply({ ...notice, body: writer.finish() }, 'ann')).toBe(isExact)
})
