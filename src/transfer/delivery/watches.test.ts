import { p2pSession } from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import { page, TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { beforeEach, describe, expect, it } from 'vitest'

describe('a connection that watches contacts', () => {
  let harness: TransferHarness
  let connId: number
  /** Users whom their sets report as online. */
  let online: string[]
  let asked: string[][]

  beforeEach(() => {
    harness = new TransferHarness()
    connId = harness.online()
    online = []
    asked = []
  })

  const watch = (uids: string[], contacts: string[], by = connId): void => {
    harness.client(by, packet('WATCH', { uids }, { bootId: 9, sequence: 1 }))
    const [request] = harness.take('CONTACTS')
    expect(request!.packet.payload).toEqual({ uid: harness.uid, uids })
    harness.reply(request!, 'CONTACTS_OK', { contacts, visible: true, changes: 0 })
    expect(harness.links.take(by, 'WATCH_OK')).toHaveLength(1)
    answer()
  }
  const answer = (): void => {
    for (const request of harness.take('ONLINE')) {
      const { uid, others } = request.packet.payload
      asked.push([uid, ...others])
      harness.reply(request, 'ONLINE_OK', {
        online: online.filter(one => one === uid || others.includes(one))
      })
    }
  }
  const pass = (ms: number): void => {
    for (let passed = 0; passed < ms; passed += 50) {
      harness.pass(50)
      answer()
    }
  }
  const lists = (by = connId): (readonly string[])[] =>
    harness.links.take(by, 'PRESENCE').map(({ payload }) => payload.online)

  it('gets those online at once, and each change within 3 s', () => {
    online = ['bob']
    watch(['bob', 'cid'], ['bob', 'cid'])
    expect(lists()).toEqual([['bob']])
    online = ['cid']
    pass(3_000)
    expect(lists().at(-1)).toEqual(['cid'])
    pass(10_000)
    expect(lists()).toEqual([])
    watch(['bob'], ['bob'])
    expect(lists()).toEqual([[]])
  })

  it('gets the presence of a user only after a message from that user', () => {
    online = ['bob', 'eve']
    watch(['bob', 'eve'], ['bob'])
    pass(5_000)
    expect(asked.flat()).not.toContain('eve')
    expect(lists()).toEqual([['bob']])
    const written = page('p2p/a/eve', 1, 1)
    const messages = written.messages.map(message => ({ ...message, from: 'eve' }))
    harness.deliver([connId], [{ ...written, messages }])
    answer()
    expect(lists()).toEqual([['bob', 'eve']])
  })

  it('gets the presence of a user whose first message overtakes the list of contacts', () => {
    online = ['bob', 'eve']
    harness.client(connId, packet('WATCH', { uids: online }, { bootId: 9, sequence: 1 }))
    const [request] = harness.take('CONTACTS')
    const written = page('p2p/a/eve', 1, 1)
    const messages = written.messages.map(message => ({ ...message, from: 'eve' }))
    harness.deliver([connId], [{ ...written, messages }])
    harness.reply(request!, 'CONTACTS_OK', { contacts: [], visible: true, changes: 0 })
    answer()
    expect(lists()).toEqual([['eve']])
  })

  it('asks the set about a user whose messages may have expired before their push', () => {
    online = ['bob', 'eve']
    watch(online, [])
    const expired = (uid: string) => ({
      session: p2pSession(harness.uid, uid),
      first: 3,
      latest: 2,
      messages: []
    })
    harness.deliver([connId], ['bob', 'eve', 'unwatched'].map(expired))
    pass(500)
    expect(harness.take('CONTACTS')[0]?.packet.payload.uids).toEqual(online)
    // That request is not answered.
    pass(2_500)
    const answered = { contacts: ['eve'], visible: true, changes: 0 }
    harness.reply(harness.take('CONTACTS').at(-1)!, 'CONTACTS_OK', answered)
    pass(10_000)
    expect(lists()).toEqual([[], ['eve']])
    expect(harness.take('CONTACTS')).toEqual([])
  })

  it('loses a contact who has blocked the user, and regains it only when the block ends', () => {
    online = ['bob']
    watch(['bob'], ['bob'])
    const unwatch = {
      transferBootId: harness.transfer.transferBootId,
      connIds: [connId],
      uid: 'bob'
    }
    harness.transfer.onPacket('router/s1/1', packet('UNWATCH', unwatch))
    pass(3_000)
    expect(lists()).toEqual([['bob'], []])
    harness.client(connId, packet('WATCH', { uids: online }, { bootId: 9, sequence: 2 }))
    const answered = { contacts: [], visible: true, changes: 0, excluded: online }
    harness.reply(harness.take('CONTACTS')[0]!, 'CONTACTS_OK', answered)
    const written = page('p2p/a/bob', 1, 1)
    const messages = written.messages.map(message => ({ ...message, from: 'bob' }))
    harness.deliver([connId], [{ ...written, messages }])
    pass(3_000)
    expect(lists()).toEqual([[]])

    harness.transfer.onPacket('router/s1/1', packet('UNWATCH', { ...unwatch, isLifted: true }))
    pass(500)
    const restored = { contacts: online, visible: true, changes: 0 }
    harness.reply(harness.take('CONTACTS')[0]!, 'CONTACTS_OK', restored)
    answer()
    expect(lists()).toEqual([['bob']])
  })

  it('shares the requests with other connections, which end with the last of them', () => {
    const other = harness.online(harness.uid, 'tablet')
    watch(['bob'], ['bob'])
    watch(['bob'], ['bob'], other)
    asked = []
    pass(2_600)
    expect(asked).toEqual([['bob']])
    harness.client(connId, packet('BYE', {}))
    pass(2_600)
    expect(asked).toHaveLength(2)
    harness.client(other, packet('BYE', {}))
    pass(5_000)
    expect(asked).toHaveLength(2)
  })

  it('gets a contact as offline when its set has not responded for 10 s', () => {
    online = ['bob']
    watch(['bob'], ['bob'])
    pass(3_000)
    lists()
    harness.pass(8_000)
    expect(lists()).toEqual([])
    harness.pass(8_000)
    expect(lists()).toEqual([[]])
  })
})
