import { errorCodes } from '@ringset/base'
import { type Packet, packet } from '@ringset/protocol/packets'
import { noChanges, position } from '@ringset/test/support/heartbeats.ts'
import { page, TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

describe('heartbeats', () => {
  const ping = (intervalMs: number, sequence = 1): Packet<'PING'> => {
    const cursors = [{ session: 'p2p/a/b', msgid: 2 }]
    return packet(
      'PING',
      { intervalMs, share: 1, cursors, fromNewest: false, position, periodic: false },
      { bootId: 9, sequence }
    )
  }

  it('are answered with the missing messages, then PONG', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.client(connId, ping(30_000))
    const [catchUp] = harness.take('SYNC')
    expect(catchUp!.packet.payload).toMatchObject({ uid: harness.uid, share: 1 })
    harness.reply(catchUp!, 'SYNC_OK', {
      pages: [page('p2p/a/b', 3, 4)],
      more: true,
      ...noChanges,
      next: 0,
      costBytes: 0
    })
    const kinds = harness.links.sent
      .filter(one => one.connId === connId)
      .map(one => one.packet.kind)
    expect(kinds).toEqual(['PUSH', 'PONG'])
    expect(harness.links.take(connId, 'PONG')[0]).toMatchObject({
      sequence: 1,
      payload: { more: true }
    })
  })

  it('report that there is more when pushes had to be dropped', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.links.stuffed.add(connId)
    harness.client(connId, ping(30_000))
    const pages = [page('p2p/a/b', 3, 4)]
    harness.reply(harness.take('SYNC')[0]!, 'SYNC_OK', {
      pages,
      more: false,
      ...noChanges,
      next: 0,
      costBytes: 0
    })
    expect(harness.links.take(connId, 'PONG')[0]!.payload.more).toBe(true)
  })

  it('with many cursors are answered after several parts, which are charged to the user', () => {
    const harness = new TransferHarness({ readBytesPerSecond: 10_000 })
    const connId = harness.online()
    harness.client(connId, ping(30_000))
    const found = { pages: [page('p2p/a/b', 3, 4)], more: false, ...noChanges }
    const [first] = harness.take('SYNC')
    expect(first!.packet.payload).toMatchObject({ skip: 0 })
    const heads = [{ session: 'p2p/a/b', msgid: 4 }]
    harness.reply(first!, 'SYNC_OK', { ...found, heads, next: 500, costBytes: 0 }, 29_000)
    expect(harness.links.take(connId, 'PUSH')).toHaveLength(1)
    harness.pass(900)
    expect(harness.take('SYNC')).toEqual([])
    harness.pass(400)
    const [second] = harness.take('SYNC')
    expect(second!.packet.payload).toMatchObject({ skip: 500 })
    expect(harness.links.take(connId, 'PONG')).toEqual([])
    const rest = { pages: [], heads: [{ session: 'p2p/a/c', msgid: 1 }], position: undefined }
    harness.reply(second!, 'SYNC_OK', { ...found, ...rest, next: 0, costBytes: 64 })
    const { payload } = harness.links.take(connId, 'PONG')[0]!
    expect(payload).toMatchObject({ more: false, position, heads: [...heads, ...rest.heads] })
  })

  it('that are periodic wait for each other', () => {
    const harness = new TransferHarness()
    const { payload, ...header } = ping(30_000)
    const periodic = { ...header, payload: { ...payload, periodic: true } }
    for (const device of ['phone', 'tablet'])
      harness.client(harness.online(harness.uid, device), periodic)
    expect(harness.take('SYNC')).toEqual([])
    harness.pass(220)
    expect(harness.take('SYNC')).toHaveLength(2)
  })

  it.each([
    ['omit what was pushed while they waited', [3, 4], false, [5]],
    ['repeat a push that followed a gap', [4], false, [3, 4, 5]],
    ['repeat a push that was dropped', [3, 4], true, [3, 4, 5]]
  ])('that are periodic %s', (_, pushed, isDropped, expected) => {
    const harness = new TransferHarness()
    const connId = harness.online()
    const { payload, ...header } = ping(30_000)
    harness.client(connId, { ...header, payload: { ...payload, periodic: true } })
    if (isDropped) harness.links.stuffed.add(connId)
    for (const msgid of pushed) harness.deliver([connId], [page('p2p/a/b', msgid, msgid)])
    harness.pass(220)
    harness.links.stuffed.clear()
    harness.links.take(connId, 'PUSH')
    const found = { pages: [page('p2p/a/b', 3, 5)], more: false, next: 0, costBytes: 0 }
    harness.reply(harness.take('SYNC')[0]!, 'SYNC_OK', { ...found, ...noChanges })
    const { messages } = harness.links.take(connId, 'PUSH')[0]!.payload.pages[0]!
    expect(messages.map(({ msgid }) => msgid)).toEqual(expected)
  })

  it('are served one at a time', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.client(connId, ping(30_000, 1))
    harness.client(connId, ping(30_000, 2))
    expect(harness.take('SYNC')).toHaveLength(1)
    expect(harness.links.take(connId, 'ERROR')[0]).toMatchObject({ sequence: 2 })
  })

  const answerPing = (harness: TransferHarness): void => {
    const found = { pages: [], more: false, next: 0, costBytes: 0, ...noChanges }
    harness.reply(harness.take('SYNC').at(-1)!, 'SYNC_OK', found)
  }

  it('do not count the wait for a slow set as silence of the client', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.client(connId, ping(1_000))
    harness.pass(2_500)
    answerPing(harness)
    harness.pass(1_900)
    expect(harness.links.closed.has(connId)).toBe(false)
    harness.pass(1_200)
    expect(harness.links.closed.get(connId)).toBe('IDLE_TIMEOUT')
  })

  it('keep the connection; twice the announced interval without one ends it', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.client(connId, ping(2_000))
    answerPing(harness)
    harness.pass(3_000)
    harness.client(connId, packet('PUSH_ACK', { cursors: [] }))
    harness.pass(3_900)
    expect(harness.links.closed.has(connId)).toBe(false)
    harness.pass(300)
    expect(harness.links.closed.get(connId)).toBe('IDLE_TIMEOUT')
    expect(harness.take('UNREGISTER').length).toBeGreaterThan(0)
  })

  it.each([
    [0, 2_000],
    [Number.MAX_SAFE_INTEGER, 120_000]
  ])('cannot announce an interval of %i ms', (intervalMs, endsMs) => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.client(connId, ping(intervalMs))
    answerPing(harness)
    harness.pass(endsMs - 100)
    expect(harness.links.closed.has(connId)).toBe(false)
    harness.pass(300)
    expect(harness.links.closed.get(connId)).toBe('IDLE_TIMEOUT')
  })
})

describe('pushes', () => {
  it('are accepted only for the current start of the gateway, and only from routers', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.deliver([connId], [page('p2p/a/b', 1, 1)], harness.transfer.transferBootId + 1)
    const items = [{ connIds: [connId], page: page('p2p/a/b', 1, 1) }]
    const { transferBootId } = harness.transfer
    harness.transfer.onPacket('logic/l1', packet('DELIVER', { transferBootId, items }))
    harness.transfer.flush()
    expect(harness.links.take(connId, 'PUSH')).toEqual([])
    expect(harness.env.counts.get('transfer_fenced_total')).toBe(2)
  })

  it('share one packet between connections, and merge the pages of one turn', () => {
    const harness = new TransferHarness()
    const one = harness.online(harness.uid, 'a')
    const two = harness.online(harness.uid, 'b')
    harness.deliver([one, two], [page('p2p/a/b', 1, 1)])
    expect(harness.links.take(one, 'PUSH')[0]).toBe(harness.links.take(two, 'PUSH')[0])
    harness.deliver([one], [page('p2p/a/b', 2, 2), page('p2p/a/c', 1, 1)])
    const pushes = harness.links.take(one, 'PUSH')
    expect(pushes).toHaveLength(1)
    expect(pushes[0]!.payload.pages).toHaveLength(2)
  })

  it('are split at the size limit of a push', () => {
    const harness = new TransferHarness({ pushBytes: 200 })
    const connId = harness.online()
    harness.deliver([connId], [page('p2p/a/b', 1, 20), page('p2p/a/c', 1, 1)])
    const pages = harness.links.take(connId, 'PUSH').flatMap(({ payload }) => payload.pages)
    expect(pages.length).toBeGreaterThan(5)
    const ids = pages
      .filter(({ session }) => session === 'p2p/a/b')
      .flatMap(({ messages }) => messages.map(({ msgid }) => msgid))
    expect(ids).toEqual(Array.from({ length: 20 }, (_, i) => i + 1))
  })

  it('are repeated twice from the history, no more', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.deliver([connId], [page('p2p/a/b', 4, 6)])
    harness.links.take(connId, 'PUSH')
    const acked = [{ session: 'p2p/a/b', msgid: 4 }]
    harness.client(connId, packet('PUSH_ACK', { cursors: acked }))
    for (const ms of [1_100, 3_100]) {
      harness.pass(ms)
      const reads = harness.take('HISTORY_READ')
      expect(reads).toHaveLength(1)
      expect(reads[0]!.packet.payload).toMatchObject({ session: 'p2p/a/b', from: 5, limit: 2 })
      harness.reply(reads[0]!, 'HISTORY_READ_OK', page('p2p/a/b', 5, 6))
      expect(harness.links.take(connId, 'PUSH')).toHaveLength(1)
    }
    harness.pass(10_000)
    expect(harness.take('HISTORY_READ')).toEqual([])
  })

  it('are not repeated once they are acknowledged', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.deliver([connId], [page('p2p/a/b', 1, 3)])
    const cursors = [
      { session: 'p2p/a/b', msgid: 3 },
      { session: 'never heard of', msgid: 9 }
    ]
    harness.client(connId, packet('PUSH_ACK', { cursors }))
    harness.pass(8_000)
    expect(harness.take('HISTORY_READ')).toEqual([])
  })

  it('of a client that never reads are watched for a limited number of sessions', () => {
    const harness = new TransferHarness({ watchedSessions: 4 })
    const connId = harness.online()
    harness.links.stuffed.add(connId)
    for (let i = 0; i < 50; i++) harness.deliver([connId], [page(`p2p/a/b${i}`, 1, 1)])
    harness.pass(1_600)
    expect(harness.take('HISTORY_READ').length).toBe(4)
  })

  it('for a closed connection cause its route to be unregistered again', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.transfer.onClientClosed(connId)
    harness.reply(harness.take('UNREGISTER')[0]!, 'UNREGISTER_OK', { removed: true })
    harness.deliver([connId], [page('p2p/a/b', 1, 1)])
    harness.deliver([connId], [page('p2p/a/b', 2, 2)])
    expect(harness.take('UNREGISTER')).toHaveLength(1)
  })
})

describe('reading history', () => {
  const ask = (harness: TransferHarness, connId: number, count: number): void => {
    const range = { session: 'p2p/a/b', from: 1, limit: 4 }
    for (let sequence = 1; sequence <= count; sequence++) {
      harness.client(connId, packet('HISTORY', range, { bootId: 9, sequence }))
    }
  }

  it('sends only a few requests to the set at once, and answers all in their order', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    ask(harness, connId, 10)
    const sizes: number[] = []
    for (
      let reads = harness.take('HISTORY_READ');
      reads.length > 0;
      reads = harness.take('HISTORY_READ')
    ) {
      sizes.push(reads.length)
      for (const read of reads) harness.reply(read, 'HISTORY_READ_OK', page('p2p/a/b', 1, 4))
    }
    expect(sizes).toEqual([4, 4, 2])
    const answers = harness.links.take(connId, 'HISTORY_OK').map(({ sequence }) => sequence)
    expect(answers).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])
  })

  it('ends with the connection', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    ask(harness, connId, 10)
    harness.transfer.onClientClosed(connId)
    for (const read of harness.take('HISTORY_READ')) {
      harness.reply(read, 'HISTORY_READ_OK', page('p2p/a/b', 1, 4))
    }
    expect(harness.take('HISTORY_READ')).toEqual([])
  })

  it('makes no request wait longer than one timeout when the set does not answer', () => {
    const harness = new TransferHarness({ unackedPerConnection: 10 })
    const connId = harness.online()
    ask(harness, connId, 10)
    harness.pass(5_100)
    const codes = harness.links.take(connId, 'ERROR').map(({ payload }) => payload.code)
    expect(codes).toEqual(Array(10).fill(errorCodes.TIMEOUT.number))
    harness.take('HISTORY_READ')
    ask(harness, connId, 10)
    expect(harness.links.take(connId, 'ERROR')).toEqual([])
    expect(harness.take('HISTORY_READ')).toHaveLength(4)
  })
})

describe('pushes of a large group', () => {
  const session = 'group/team'
  const members = (harness: TransferHarness, count: number): number[] =>
    Array.from({ length: count }, (_, i) => harness.online(harness.uid, `device${i}`))
  const msgidsAt = (harness: TransferHarness, connId: number): number[] =>
    harness.links
      .take(connId, 'PUSH')
      .flatMap(({ payload }) => payload.pages.flatMap(page => page.messages.map(m => m.msgid)))

  it('let other pushes pass, keep their order, and share one packet for all waiting pages', () => {
    const harness = new TransferHarness()
    const all = members(harness, 300)
    const [leaver, one, two] = all.slice(-3) as [number, number, number]
    const staying = all.filter(connId => connId !== leaver)
    harness.deliver(all, [page(session, 1, 2)])
    harness.deliver([leaver], [page(session, 3, 3)])
    harness.deliver(staying, [page(session, 3, 4), page(session, 5, 5)])
    harness.deliver([two], [page('p2p/a/b', 9, 9)])
    expect(msgidsAt(harness, two)).toEqual([9])
    harness.pass(200)
    expect(msgidsAt(harness, leaver)).toEqual([1, 2, 3])
    expect(msgidsAt(harness, all[0]!)).toEqual([1, 2, 3, 4, 5])
    const pushes = harness.links.take(one, 'PUSH')
    expect(pushes).toHaveLength(2)
    expect(harness.links.take(two, 'PUSH')[1]).toBe(pushes[1])
    harness.deliver([two], [page(session, 6, 6)])
    expect(msgidsAt(harness, two)).toEqual([6])
  })

  it('are repeated without a read, with the newest message that each connection got', () => {
    const harness = new TransferHarness()
    const all = members(harness, 40)
    const [leaver, prompt, silent] = all as [number, number, number]
    harness.deliver(all, [page(session, 1, 3)])
    harness.deliver(all.slice(1), [page(session, 4, 6)])
    harness.pass(100)
    for (const connId of all) msgidsAt(harness, connId)
    harness.client(prompt, packet('PUSH_ACK', { cursors: [{ session, msgid: 6 }] }))
    harness.pass(10_000)
    const repeated = [leaver, prompt, silent].map(connId => msgidsAt(harness, connId))
    expect(repeated).toEqual([[3, 3], [], [6, 6]])
    expect(harness.take('HISTORY_READ')).toEqual([])
  })

  it('are not repeated after 5 s, when their bodies may have been recalled', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.deliver([connId], [page(session, 1, 9)])
    for (let msgid = 1; msgid <= 6; msgid++) {
      harness.pass(800)
      harness.client(connId, packet('PUSH_ACK', { cursors: [{ session, msgid }] }))
    }
    msgidsAt(harness, connId)
    harness.pass(10_000)
    expect(msgidsAt(harness, connId)).toEqual([])
    expect(harness.take('HISTORY_READ')).toEqual([])
  })
})
