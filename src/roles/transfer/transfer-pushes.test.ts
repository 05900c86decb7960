import { describe, expect, it } from 'vitest'
import { noChanges, position } from '../../../test/support/heartbeats.ts'
import { page, TransferBench } from '../../../test/support/transfer-bench.ts'
import { errorCodes } from '../../base/error-codes/error-codes.ts'
import { type Packet, packet } from '../../protocol/packets/packet.ts'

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
    const bench = new TransferBench()
    const connId = bench.online()
    bench.client(connId, ping(30_000))
    const [catchUp] = bench.take('SYNC')
    expect(catchUp!.packet.payload).toMatchObject({ uid: bench.uid, share: 1 })
    bench.reply(catchUp!, 'SYNC_OK', {
      pages: [page('p2p/a/b', 3, 4)],
      more: true,
      ...noChanges,
      next: 0,
      costBytes: 0
    })
    const kinds = bench.links.sent.filter(one => one.connId === connId).map(one => one.packet.kind)
    expect(kinds).toEqual(['PUSH', 'PONG'])
    expect(bench.links.take(connId, 'PONG')[0]).toMatchObject({
      sequence: 1,
      payload: { more: true }
    })
  })

  it('report that there is more when pushes had to be dropped', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.links.stuffed.add(connId)
    bench.client(connId, ping(30_000))
    const pages = [page('p2p/a/b', 3, 4)]
    bench.reply(bench.take('SYNC')[0]!, 'SYNC_OK', {
      pages,
      more: false,
      ...noChanges,
      next: 0,
      costBytes: 0
    })
    expect(bench.links.take(connId, 'PONG')[0]!.payload.more).toBe(true)
  })

  it('with many cursors are answered after several parts, which are charged to the user', () => {
    const bench = new TransferBench({ readBytesPerSecond: 10_000 })
    const connId = bench.online()
    bench.client(connId, ping(30_000))
    const found = { pages: [page('p2p/a/b', 3, 4)], more: false, ...noChanges }
    const [first] = bench.take('SYNC')
    expect(first!.packet.payload).toMatchObject({ skip: 0 })
    const heads = [{ session: 'p2p/a/b', msgid: 4 }]
    bench.reply(first!, 'SYNC_OK', { ...found, heads, next: 500, costBytes: 30_000 })
    expect(bench.links.take(connId, 'PUSH')).toHaveLength(1)
    bench.pass(900)
    expect(bench.take('SYNC')).toEqual([])
    bench.pass(400)
    const [second] = bench.take('SYNC')
    expect(second!.packet.payload).toMatchObject({ skip: 500 })
    expect(bench.links.take(connId, 'PONG')).toEqual([])
    const rest = { pages: [], heads: [{ session: 'p2p/a/c', msgid: 1 }], position: undefined }
    bench.reply(second!, 'SYNC_OK', { ...found, ...rest, next: 0, costBytes: 64 })
    const { payload } = bench.links.take(connId, 'PONG')[0]!
    expect(payload).toMatchObject({ more: false, position, heads: [...heads, ...rest.heads] })
  })

  it('that are periodic wait for each other', () => {
    const bench = new TransferBench()
    const { payload, ...header } = ping(30_000)
    const periodic = { ...header, payload: { ...payload, periodic: true } }
    for (const device of ['phone', 'tablet'])
      bench.client(bench.online(bench.uid, device), periodic)
    expect(bench.take('SYNC')).toEqual([])
    bench.pass(220)
    expect(bench.take('SYNC')).toHaveLength(2)
  })

  it.each([
    ['omit what was pushed while they waited', [3, 4], false, [5]],
    ['repeat a push that followed a gap', [4], false, [3, 4, 5]],
    ['repeat a push that was dropped', [3, 4], true, [3, 4, 5]]
  ])('that are periodic %s', (_, pushed, isDropped, expected) => {
    const bench = new TransferBench()
    const connId = bench.online()
    const { payload, ...header } = ping(30_000)
    bench.client(connId, { ...header, payload: { ...payload, periodic: true } })
    if (isDropped) bench.links.stuffed.add(connId)
    for (const msgid of pushed) bench.deliver([connId], [page('p2p/a/b', msgid, msgid)])
    bench.pass(220)
    bench.links.stuffed.clear()
    bench.links.take(connId, 'PUSH')
    const found = { pages: [page('p2p/a/b', 3, 5)], more: false, next: 0, costBytes: 0 }
    bench.reply(bench.take('SYNC')[0]!, 'SYNC_OK', { ...found, ...noChanges })
    const { messages } = bench.links.take(connId, 'PUSH')[0]!.payload.pages[0]!
    expect(messages.map(({ msgid }) => msgid)).toEqual(expected)
  })

  it('are served one at a time', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.client(connId, ping(30_000, 1))
    bench.client(connId, ping(30_000, 2))
    expect(bench.take('SYNC')).toHaveLength(1)
    expect(bench.links.take(connId, 'ERROR')[0]).toMatchObject({ sequence: 2 })
  })

  it('keep the connection; twice the announced interval without one ends it', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.client(connId, ping(2_000))
    bench.pass(3_000)
    bench.client(connId, packet('PUSH_ACK', { cursors: [] }))
    bench.pass(3_900)
    expect(bench.links.closed.has(connId)).toBe(false)
    bench.pass(300)
    expect(bench.links.closed.get(connId)).toBe('IDLE_TIMEOUT')
    expect(bench.take('UNREGISTER').length).toBeGreaterThan(0)
  })

  it.each([
    [0, 2_000],
    [Number.MAX_SAFE_INTEGER, 120_000]
  ])('cannot announce an interval of %i ms', (intervalMs, endsMs) => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.client(connId, ping(intervalMs))
    bench.take('SYNC')
    bench.pass(endsMs - 100)
    expect(bench.links.closed.has(connId)).toBe(false)
    bench.pass(300)
    expect(bench.links.closed.get(connId)).toBe('IDLE_TIMEOUT')
  })
})

describe('pushes', () => {
  it('are accepted only for the current start of the gateway, and only from routers', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.deliver([connId], [page('p2p/a/b', 1, 1)], bench.transfer.transferBootId + 1)
    const items = [{ connIds: [connId], page: page('p2p/a/b', 1, 1) }]
    const { transferBootId } = bench.transfer
    bench.transfer.onPacket('logic/l1', packet('DELIVER', { transferBootId, items }))
    bench.transfer.flush()
    expect(bench.links.take(connId, 'PUSH')).toEqual([])
    expect(bench.env.counts.get('transfer_fenced_total')).toBe(2)
  })

  it('share one packet between connections, and merge the pages of one turn', () => {
    const bench = new TransferBench()
    const one = bench.online(bench.uid, 'a')
    const two = bench.online(bench.uid, 'b')
    bench.deliver([one, two], [page('p2p/a/b', 1, 1)])
    expect(bench.links.take(one, 'PUSH')[0]).toBe(bench.links.take(two, 'PUSH')[0])
    bench.deliver([one], [page('p2p/a/b', 2, 2), page('p2p/a/c', 1, 1)])
    const pushes = bench.links.take(one, 'PUSH')
    expect(pushes).toHaveLength(1)
    expect(pushes[0]!.payload.pages).toHaveLength(2)
  })

  it('are split at the size limit of a push', () => {
    const bench = new TransferBench({ pushBytes: 200 })
    const connId = bench.online()
    bench.deliver([connId], [page('p2p/a/b', 1, 20), page('p2p/a/c', 1, 1)])
    const pages = bench.links.take(connId, 'PUSH').flatMap(({ payload }) => payload.pages)
    expect(pages.length).toBeGreaterThan(5)
    const ids = pages
      .filter(({ session }) => session === 'p2p/a/b')
      .flatMap(({ messages }) => messages.map(({ msgid }) => msgid))
    expect(ids).toEqual(Array.from({ length: 20 }, (_, i) => i + 1))
  })

  it('are repeated twice from the history, no more', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.deliver([connId], [page('p2p/a/b', 4, 6)])
    bench.links.take(connId, 'PUSH')
    const acked = [{ session: 'p2p/a/b', msgid: 4 }]
    bench.client(connId, packet('PUSH_ACK', { cursors: acked }))
    for (const ms of [1_100, 3_100]) {
      bench.pass(ms)
      const reads = bench.take('HISTORY_READ')
      expect(reads).toHaveLength(1)
      expect(reads[0]!.packet.payload).toMatchObject({ session: 'p2p/a/b', from: 5, limit: 2 })
      bench.reply(reads[0]!, 'HISTORY_READ_OK', page('p2p/a/b', 5, 6))
      expect(bench.links.take(connId, 'PUSH')).toHaveLength(1)
    }
    bench.pass(10_000)
    expect(bench.take('HISTORY_READ')).toEqual([])
  })

  it('are not repeated once they are acknowledged', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.deliver([connId], [page('p2p/a/b', 1, 3)])
    const cursors = [
      { session: 'p2p/a/b', msgid: 3 },
      { session: 'never heard of', msgid: 9 }
    ]
    bench.client(connId, packet('PUSH_ACK', { cursors }))
    bench.pass(8_000)
    expect(bench.take('HISTORY_READ')).toEqual([])
  })

  it('of a client that never reads are watched for a limited number of sessions', () => {
    const bench = new TransferBench({ watchedSessions: 4 })
    const connId = bench.online()
    bench.links.stuffed.add(connId)
    for (let i = 0; i < 50; i++) bench.deliver([connId], [page(`p2p/a/b${i}`, 1, 1)])
    bench.pass(1_600)
    expect(bench.take('HISTORY_READ').length).toBe(4)
  })

  it('for a closed connection cause its route to be unregistered again', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.transfer.onClientClosed(connId)
    bench.reply(bench.take('UNREGISTER')[0]!, 'UNREGISTER_OK', { removed: true })
    bench.deliver([connId], [page('p2p/a/b', 1, 1)])
    bench.deliver([connId], [page('p2p/a/b', 2, 2)])
    expect(bench.take('UNREGISTER')).toHaveLength(1)
  })
})

describe('reading history', () => {
  const ask = (bench: TransferBench, connId: number, count: number): void => {
    const range = { session: 'p2p/a/b', from: 1, limit: 4 }
    for (let sequence = 1; sequence <= count; sequence++) {
      bench.client(connId, packet('HISTORY', range, { bootId: 9, sequence }))
    }
  }

  it('sends only a few requests to the set at once, and answers all in their order', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    ask(bench, connId, 10)
    const sizes: number[] = []
    for (
      let reads = bench.take('HISTORY_READ');
      reads.length > 0;
      reads = bench.take('HISTORY_READ')
    ) {
      sizes.push(reads.length)
      for (const read of reads) bench.reply(read, 'HISTORY_READ_OK', page('p2p/a/b', 1, 4))
    }
    expect(sizes).toEqual([4, 4, 2])
    const answers = bench.links.take(connId, 'HISTORY_OK').map(({ sequence }) => sequence)
    expect(answers).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])
  })

  it('ends with the connection', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    ask(bench, connId, 10)
    bench.transfer.onClientClosed(connId)
    for (const read of bench.take('HISTORY_READ')) {
      bench.reply(read, 'HISTORY_READ_OK', page('p2p/a/b', 1, 4))
    }
    expect(bench.take('HISTORY_READ')).toEqual([])
  })

  it('makes no request wait longer than one timeout when the set does not answer', () => {
    const bench = new TransferBench({ unackedPerConnection: 10 })
    const connId = bench.online()
    ask(bench, connId, 10)
    bench.pass(5_100)
    const codes = bench.links.take(connId, 'ERROR').map(({ payload }) => payload.code)
    expect(codes).toEqual(Array(10).fill(errorCodes.TIMEOUT.number))
    bench.take('HISTORY_READ')
    ask(bench, connId, 10)
    expect(bench.links.take(connId, 'ERROR')).toEqual([])
    expect(bench.take('HISTORY_READ')).toHaveLength(4)
  })
})

describe('pushes of a large group', () => {
  const session = 'group/team'
  const members = (bench: TransferBench, count: number): number[] =>
    Array.from({ length: count }, (_, i) => bench.online(bench.uid, `device${i}`))
  const msgidsAt = (bench: TransferBench, connId: number): number[] =>
    bench.links
      .take(connId, 'PUSH')
      .flatMap(({ payload }) => payload.pages.flatMap(page => page.messages.map(m => m.msgid)))

  it('let other pushes pass, keep their order, and share one packet for all waiting pages', () => {
    const bench = new TransferBench()
    const all = members(bench, 300)
    const [leaver, one, two] = all.slice(-3) as [number, number, number]
    const staying = all.filter(connId => connId !== leaver)
    bench.deliver(all, [page(session, 1, 2)])
    bench.deliver([leaver], [page(session, 3, 3)])
    bench.deliver(staying, [page(session, 3, 4), page(session, 5, 5)])
    bench.deliver([two], [page('p2p/a/b', 9, 9)])
    expect(msgidsAt(bench, two)).toEqual([9])
    bench.pass(200)
    expect(msgidsAt(bench, leaver)).toEqual([1, 2, 3])
    expect(msgidsAt(bench, all[0]!)).toEqual([1, 2, 3, 4, 5])
    const pushes = bench.links.take(one, 'PUSH')
    expect(pushes).toHaveLength(2)
    expect(bench.links.take(two, 'PUSH')[1]).toBe(pushes[1])
    bench.deliver([two], [page(session, 6, 6)])
    expect(msgidsAt(bench, two)).toEqual([6])
  })

  it('are repeated without a read, with the newest message that each connection got', () => {
    const bench = new TransferBench()
    const all = members(bench, 40)
    const [leaver, prompt, silent] = all as [number, number, number]
    bench.deliver(all, [page(session, 1, 3)])
    bench.deliver(all.slice(1), [page(session, 4, 6)])
    bench.pass(100)
    for (const connId of all) msgidsAt(bench, connId)
    bench.client(prompt, packet('PUSH_ACK', { cursors: [{ session, msgid: 6 }] }))
    bench.pass(10_000)
    const repeated = [leaver, prompt, silent].map(connId => msgidsAt(bench, connId))
    expect(repeated).toEqual([[3, 3], [], [6, 6]])
    expect(bench.take('HISTORY_READ')).toEqual([])
  })

  it('are not repeated after 5 s, when their bodies may have been recalled', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.deliver([connId], [page(session, 1, 9)])
    for (let msgid = 1; msgid <= 6; msgid++) {
      bench.pass(800)
      bench.client(connId, packet('PUSH_ACK', { cursors: [{ session, msgid }] }))
    }
    msgidsAt(bench, connId)
    bench.pass(10_000)
    expect(msgidsAt(bench, connId)).toEqual([])
    expect(bench.take('HISTORY_READ')).toEqual([])
  })
})
