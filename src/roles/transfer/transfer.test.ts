import { describe, expect, it } from 'vitest'
import { imTable, uidIn } from '../../../test/support/fake-im-table.ts'
import { position } from '../../../test/support/heartbeats.ts'
import { page, TransferBench } from '../../../test/support/transfer-bench.ts'
import { errorCodes } from '../../base/error-codes/error-codes.ts'
import type { Route } from '../../protocol/packets/layouts.ts'
import { packet } from '../../protocol/packets/packet.ts'
import { p2pSession } from '../../protocol/session.ts'
import { compileTable, emptyTableView } from '../../protocol/table/compile-table.ts'

describe('connecting', () => {
  it('registers through the logic of its own process, and only then answers CONNECTED', () => {
    const bench = new TransferBench()
    const connId = bench.open()
    bench.connect(connId)
    expect(bench.links.trusted.has(connId)).toBe(true)
    expect(bench.links.take(connId, 'CONNECTED')).toEqual([])
    const [open] = bench.take('REGISTER')
    expect(open!.to).toBe('logic/l1')
    expect(open!.packet.payload.route).toMatchObject({
      deviceId: 'phone',
      transferId: 't1',
      transferBootId: bench.transfer.transferBootId,
      connId
    })
    bench.reply(open!, 'REGISTER_OK', { newerConnSeq: 0, position })
    const [connected] = bench.links.take(connId, 'CONNECTED')
    expect(connected!.payload).toMatchObject({ heartbeatMinMs: 1_000 })
  })

  it('refuses bad tokens, device ids, and anything before CONNECT', () => {
    const bench = new TransferBench()
    const bad = bench.open()
    const odd = bench.open()
    const early = bench.open()
    bench.connect(bad, 'bad')
    bench.connect(odd, bench.uid, 'a\nb')
    bench.send(early)
    expect([bad, odd, early].map(connId => bench.links.closed.get(connId))).toEqual([
      'BAD_TOKEN',
      'BAD_PACKET',
      'UNEXPECTED_PACKET'
    ])
    expect(bench.take('REGISTER')).toEqual([])
    expect(bench.transfer.connections).toBe(0)
  })

  it('sends users of another set there', () => {
    const bench = new TransferBench()
    const connId = bench.open()
    bench.connect(connId, bench.foreigner)
    const [redirect] = bench.links.take(connId, 'REDIRECT')
    expect(redirect!.payload).toEqual({ addresses: ['tcp://127.0.0.1:7150'] })
    expect(bench.links.closed.has(connId)).toBe(true)
    expect(bench.take('REGISTER')).toEqual([])
  })

  it('sends them there too when their slot moves while they are connected', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.view = imTable(3, 0)
    bench.transfer.onTable()
    expect(bench.links.take(connId, 'REDIRECT')).toHaveLength(1)
    expect(bench.take('UNREGISTER')).toHaveLength(1)
  })

  it('redirects them immediately when their slot moves during the registration', () => {
    const bench = new TransferBench()
    const connId = bench.open()
    bench.connect(connId)
    const [open] = bench.take('REGISTER')
    bench.view = imTable(3, 0)
    bench.transfer.onTable()
    expect(bench.links.take(connId, 'REDIRECT')).toHaveLength(1)
    expect(bench.links.closed.has(connId)).toBe(true)
    bench.reply(open!, 'REGISTER_OK', { newerConnSeq: 0, position })
    expect(bench.links.take(connId, 'CONNECTED')).toEqual([])
    expect(bench.take('UNREGISTER')[0]!.packet.payload.route).toEqual(open!.packet.payload.route)
  })

  it('refuses clients without a table', () => {
    const bench = new TransferBench()
    bench.view = emptyTableView
    const connId = bench.open()
    bench.connect(connId)
    expect(bench.links.closed.get(connId)).toBe('NO_TABLE')
  })

  it('waits for CONNECT only for a limited time', () => {
    const bench = new TransferBench()
    const connId = bench.open()
    bench.pass(5_100)
    expect(bench.links.closed.get(connId)).toBe('HANDSHAKE_TIMEOUT')
  })

  it('accepts all connections of its links, however many are still being closed there', () => {
    const bench = new TransferBench()
    for (let count = 0; count < 60_000; count++) bench.open()
    bench.online()
    expect(bench.links.closed.size).toBe(0)
  })

  it('unregisters the route when the client left during REGISTER, or its outcome is unknown', () => {
    const gone = new TransferBench()
    const connId = gone.open()
    gone.connect(connId)
    const [open] = gone.take('REGISTER')
    gone.transfer.onClientClosed(connId)
    expect(gone.take('UNREGISTER')).toEqual([])
    gone.reply(open!, 'REGISTER_OK', { newerConnSeq: 0, position })
    expect(gone.take('UNREGISTER')[0]!.packet.payload.route).toEqual(open!.packet.payload.route)

    const silent = new TransferBench()
    const second = silent.open()
    silent.connect(second)
    silent.pass(5_100)
    expect(silent.links.closed.get(second)).toBe('TIMEOUT')
    expect(silent.take('UNREGISTER').length).toBeGreaterThan(0)
  })

  it('refuses packets while it is still opening, and a second CONNECT', () => {
    const bench = new TransferBench()
    const connId = bench.open()
    bench.connect(connId)
    bench.send(connId, 7)
    expect(bench.links.take(connId, 'ERROR')[0]).toMatchObject({
      sequence: 7,
      payload: { code: errorCodes.UNEXPECTED_PACKET.number }
    })
    const online = bench.online(bench.uid, 'other')
    bench.connect(online, bench.uid, 'other')
    expect(bench.links.take(online, 'ERROR')).toHaveLength(1)
    expect(bench.links.closed.has(online)).toBe(false)
  })

  it('prefers the newer connection of a device, in any order of arrival', () => {
    const bench = new TransferBench()
    const first = bench.online(bench.uid, 'phone', 5)
    const second = bench.online(bench.uid, 'phone', 6)
    expect(bench.links.take(first, 'KICK')).toHaveLength(1)
    expect(bench.links.closed.has(first)).toBe(true)
    const late = bench.open()
    bench.connect(late, bench.uid, 'phone', 5)
    bench.reply(bench.take('REGISTER')[0]!, 'REGISTER_OK', { newerConnSeq: 0, position })
    expect(bench.links.take(late, 'KICK')[0]!.payload).toMatchObject({ connSeq: 6 })
    bench.deliver([second], [page('p2p/a/b', 1, 1)])
    expect(bench.links.take(second, 'PUSH')).toHaveLength(1)
  })

  it('lets a revoked token neither end, refuse nor slow down a connection of its user', () => {
    const bench = new TransferBench()
    const first = bench.online(bench.uid, 'phone', 5)
    const thief = bench.open()
    bench.connect(thief, bench.uid, 'phone', Number.MAX_SAFE_INTEGER)
    const [register] = bench.take('REGISTER')
    expect(bench.links.closed.has(first)).toBe(false)
    const second = bench.online(bench.uid, 'phone', 6)
    bench.refuse(register!, 'TOKEN_REVOKED')
    expect([thief, second].map(one => bench.links.closed.has(one))).toEqual([true, false])
    expect(bench.links.trusted.get(second)).toBe(bench.uid)
    expect(bench.links.trusted.get(thief)).not.toBe(bench.uid)
  })

  it('names the connSeq to exceed when the router knows a higher one', () => {
    const bench = new TransferBench()
    const connId = bench.open()
    bench.connect(connId, bench.uid, 'phone', 5)
    bench.reply(bench.take('REGISTER')[0]!, 'REGISTER_OK', { newerConnSeq: 9, position })
    expect(bench.links.take(connId, 'KICK')[0]!.payload).toMatchObject({ connSeq: 9 })
    expect(bench.links.closed.has(connId)).toBe(true)
    expect(bench.take('UNREGISTER')).toEqual([])
  })
})

describe('sending', () => {
  it('returns the outcome with the sequence of the SEND', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.send(connId, 41)
    const [submit] = bench.take('APPEND')
    expect(submit!.packet.payload).toMatchObject({ uid: bench.uid, deviceId: 'phone' })
    bench.reply(submit!, 'APPEND_OK', { msgid: 3, duplicate: true, atMs: 9 })
    const [ack] = bench.links.take(connId, 'ACK')
    expect(ack).toMatchObject({
      bootId: 9,
      sequence: 41,
      payload: { clientMsgId: 41, session: 'p2p/a/b', msgid: 3, duplicate: true, atMs: 9 }
    })
    bench.send(connId, 42)
    bench.refuse(bench.take('APPEND')[0]!, 'FORBIDDEN')
    expect(bench.links.take(connId, 'ERROR')[0]).toMatchObject({
      sequence: 42,
      payload: { code: errorCodes.FORBIDDEN.number }
    })
  })

  it('does not report a message as not sent that a logic may have forwarded before another one refused it', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.send(connId)
    const [first] = bench.take('APPEND')
    bench.transfer.onPeer(first!.to, false)
    bench.refuse(bench.take('APPEND')[0]!, 'DUPLICATE_EXPIRED')
    const [refused] = bench.links.take(connId, 'ERROR')
    expect(refused!.payload.code).toBe(errorCodes.CANCELLED.number)
  })

  it('repeats the same request at another logic, then reports an unknown outcome', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.send(connId, 1)
    const [first] = bench.take('APPEND')
    bench.pass(2_100)
    const [second] = bench.take('APPEND')
    expect([first!.to, second!.to]).toEqual(['logic/l1', 'logic/l2'])
    expect(second!.packet).toMatchObject({
      bootId: first!.packet.bootId,
      sequence: first!.packet.sequence,
      payload: first!.packet.payload
    })
    bench.pass(18_200)
    expect(bench.links.take(connId, 'ERROR')[0]!.payload.code).toBe(errorCodes.TIMEOUT.number)
  })

  it('continues at another logic immediately when the link is lost', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.send(connId)
    const [first] = bench.take('APPEND')
    bench.transfer.onPeer('logic/l1', false)
    const [second] = bench.take('APPEND')
    expect(second!.to).toBe('logic/l2')
    bench.reply(second!, 'APPEND_OK', { msgid: 1, duplicate: false, atMs: 1 })
    bench.reply(first!, 'APPEND_OK', { msgid: 1, duplicate: true, atMs: 1 })
    expect(bench.links.take(connId, 'ACK')).toHaveLength(1)
  })

  it('retries retryable errors of logic, and reports a certain refusal as such', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.send(connId)
    for (let waited = 0; waited < 20_100; waited += 100) {
      for (const submit of bench.take('APPEND')) bench.refuse(submit, 'SLOT_SEALED', 50)
      bench.pass(100)
    }
    expect(bench.links.take(connId, 'ERROR')[0]!.payload.code).toBe(
      errorCodes.SET_UNAVAILABLE.number
    )
  })

  it('limits the body, the unanswered requests of one connection, and the queue', () => {
    const bench = new TransferBench({ unackedPerConnection: 2, bodyBytes: 10 })
    const connId = bench.online()
    bench.send(connId, 1, Buffer.alloc(11))
    for (const sequence of [2, 3, 4]) bench.send(connId, sequence, undefined, `p2p/a/${sequence}`)
    const codes = bench.links
      .take(connId, 'ERROR')
      .map(({ sequence, payload }) => [sequence, payload.code])
    expect(codes).toEqual([
      [1, errorCodes.BODY_TOO_LARGE.number],
      [4, errorCodes.OVERLOADED.number]
    ])
    expect(bench.take('APPEND')).toHaveLength(2)

    const full = new TransferBench({ pending: 1 })
    const sender = full.online()
    full.send(sender, 1)
    full.send(sender, 2)
    expect(full.links.take(sender, 'ERROR')[0]).toMatchObject({
      sequence: 2,
      payload: { code: errorCodes.SET_OVERLOADED.number }
    })
    full.reply(full.take('APPEND')[0]!, 'APPEND_OK', { msgid: 1, duplicate: false, atMs: 1 })
    full.send(sender, 3)
    expect(full.take('APPEND')).toHaveLength(1)
  })

  it.each([
    ['one user', { heldBytesPerUser: 3 * 522 }, [1, 2, 3], 'OVERLOADED'],
    ['all connections to one set', { heldBytes: 4 * 45 }, [2, 3], 'SET_OVERLOADED']
  ] as const)(
    'bounds the bytes of messages without an answer of %s',
    (_whose, limits, refused, code) => {
      const bench = new TransferBench(limits)
      const senders = ['phone', 'tablet'].map(device => bench.online(bench.uid, device))
      const sendAll = (): number[] => {
        for (const connId of senders) {
          for (const sequence of [1, 2, 3]) bench.send(connId, sequence, Buffer.alloc(10))
        }
        const errors = senders.flatMap(connId => bench.links.take(connId, 'ERROR'))
        expect(new Set(errors.map(({ payload }) => payload.code))).toEqual(
          new Set([errorCodes[code].number])
        )
        return errors.map(({ sequence }) => sequence)
      }
      const first = sendAll()
      expect(first).toEqual(refused)
      for (let sent = bench.take('APPEND'); sent.length > 0; sent = bench.take('APPEND')) {
        for (const transfer of sent)
          bench.reply(transfer, 'APPEND_OK', { msgid: 1, duplicate: false, atMs: 1 })
      }
      expect(sendAll(), 'answers make room').toEqual(refused)
    }
  )

  it('has room for messages to other sets while one does not answer, up to a total limit', () => {
    const bench = new TransferBench({ heldBytes: 40 })
    const table = bench.view.table!
    const ids = ['s1', 's2', 's3', 's4', 's5']
    const more = ids.slice(2).map(id => ({ ...table.sets[0]!, id, transfers: [], logics: [] }))
    bench.view = compileTable({
      ...table,
      sets: [...table.sets, ...more],
      runs: ids.map((setId, i) => ({ first: 12 * i, count: i < 4 ? 12 : 16, setId, slotEpoch: 1 }))
    })
    const connId = bench.online(uidIn(bench.view, 's1'))
    const sessions = ids.map(id => p2pSession(uidIn(bench.view, id), uidIn(bench.view, id, 'v')))
    const accepted = sessions.map(session => {
      for (const sequence of [1, 2]) bench.send(connId, sequence, Buffer.alloc(10), session)
      return bench.take('APPEND').length
    })
    expect(accepted).toEqual([1, 1, 1, 1, 0])
  })
})

describe('leaving', () => {
  it('unregisters the route, however long its set does not answer', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.client(connId, packet('BYE', {}))
    bench.transfer.onClientClosed(connId)
    const closes = bench.take('UNREGISTER')
    expect(closes).toHaveLength(1)
    expect(closes[0]!.packet.payload.route).toMatchObject({ connId } satisfies Partial<Route>)
    bench.pass(300_000)
    bench.take('UNREGISTER')
    bench.pass(10_000)
    const [close] = bench.take('UNREGISTER').slice(-1)
    expect(close!.packet.payload).toEqual(closes[0]!.packet.payload)
    bench.reply(close!, 'UNREGISTER_OK', { removed: true })
    bench.pass(20_000)
    expect(bench.take('UNREGISTER')).toEqual([])
  })

  it('unregisters all routes in the end, also when there are too many for one turn', () => {
    const bench = new TransferBench({ pending: 100 })
    const connIds = Array.from({ length: 60 }, (_, i) => bench.online(bench.uid, `d${i}`))
    for (const connId of connIds) bench.transfer.onClientClosed(connId)
    const closed = new Set<number>()
    bench.pass(70_000)
    bench.take('UNREGISTER')
    for (let turns = 0; turns < 1_000; turns++) {
      bench.pass(10)
      for (const close of bench.take('UNREGISTER')) {
        closed.add(close.packet.payload.route.connId)
        bench.reply(close, 'UNREGISTER_OK', { removed: true })
      }
    }
    expect([...closed].sort((a, b) => a - b)).toEqual(connIds)
    expect(bench.take('UNREGISTER')).toEqual([])
  })

  it('kicks connections that the router evicts, if it means this start of the gateway', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    const { transferBootId } = bench.transfer
    const kick = { reason: 'device-limit', by: { deviceId: 'tablet', class: 'mobile' } } as const
    const evict = { transferBootId, connId, ...kick }
    const wrong = { ...evict, transferBootId: transferBootId + 1 }
    bench.transfer.onPacket('router/s1/1', packet('EVICT', wrong))
    expect(bench.links.closed.has(connId)).toBe(false)
    bench.transfer.onPacket('router/s1/1', packet('EVICT', evict))
    expect(bench.links.take(connId, 'KICK')[0]!.payload).toEqual({ ...kick, connSeq: 0 })
    expect(bench.links.closed.has(connId)).toBe(true)
  })

  it('begins with a new id when the lease has expired', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    const { transferBootId } = bench.transfer
    bench.transfer.tick()
    const [renew] = bench.take('RENEW')
    expect(renew!.packet.payload).toEqual({ transferId: 't1', transferBootId, connections: 1 })
    bench.refuse(renew!, 'TRANSFER_EXPIRED')
    expect(bench.transfer.transferBootId).not.toBe(transferBootId)
    expect(bench.links.take(connId, 'RECONNECT')).toHaveLength(1)
    expect(bench.links.closed.has(connId)).toBe(true)
    expect(bench.transfer.connections).toBe(0)
    bench.transfer.tick()
    const next = bench.take('RENEW')[0]!.packet.payload.transferBootId
    expect(next).toBe(bench.transfer.transferBootId)
    bench.online()
  })

  it('asks its clients to leave, closes the remaining ones, and finishes within a time limit', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    expect(bench.transfer.stopping()).toBe(false)
    expect(bench.links.take(connId, 'RECONNECT')).toHaveLength(1)
    expect(bench.links.closed.has(bench.open())).toBe(true)
    bench.pass(2_100)
    expect(bench.transfer.stopping()).toBe(false)
    expect(bench.links.closed.has(connId)).toBe(true)
    for (const close of bench.take('UNREGISTER'))
      bench.reply(close, 'UNREGISTER_OK', { removed: true })
    expect(bench.transfer.stopping()).toBe(true)

    const deaf = new TransferBench()
    deaf.online()
    deaf.transfer.stopping()
    deaf.pass(5_100)
    expect(deaf.transfer.stopping()).toBe(true)
  })
})
