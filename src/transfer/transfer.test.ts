import { errorCodes } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import { packet, type Route } from '@ringset/protocol/packets'
import { compileTable } from '@ringset/routing-table/codec'
import { emptyTableView } from '@ringset/routing-table/testing'
import { imTable, uidIn } from '@ringset/test/support/fake-im-table.ts'
import { position } from '@ringset/test/support/heartbeats.ts'
import { page, TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

describe('connecting', () => {
  it('registers through the logic of its own process, and only then answers CONNECTED', () => {
    const harness = new TransferHarness()
    const connId = harness.open()
    harness.connect(connId)
    expect(harness.links.trusted.has(connId)).toBe(true)
    expect(harness.links.take(connId, 'CONNECTED')).toEqual([])
    const [open] = harness.take('REGISTER')
    expect(open!.to).toBe('logic/l1')
    expect(open!.packet.payload.route).toMatchObject({
      deviceId: 'phone',
      transferId: 't1',
      transferBootId: harness.transfer.transferBootId,
      connId
    })
    harness.reply(open!, 'REGISTER_OK', { newerConnSeq: 0, position })
    const [connected] = harness.links.take(connId, 'CONNECTED')
    expect(connected!.payload).toMatchObject({ heartbeatMinMs: 1_000 })
  })

  it('refuses bad tokens, device ids, and anything before CONNECT', () => {
    const harness = new TransferHarness()
    const bad = harness.open()
    const odd = harness.open()
    const early = harness.open()
    harness.connect(bad, 'bad')
    harness.connect(odd, harness.uid, 'a\nb')
    harness.send(early)
    expect([bad, odd, early].map(connId => harness.links.closed.get(connId))).toEqual([
      'BAD_TOKEN',
      'BAD_PACKET',
      'UNEXPECTED_PACKET'
    ])
    expect(harness.take('REGISTER')).toEqual([])
    expect(harness.transfer.connections).toBe(0)
  })

  it('sends users of another set there', () => {
    const harness = new TransferHarness()
    const connId = harness.open()
    harness.connect(connId, harness.foreigner)
    const [redirect] = harness.links.take(connId, 'REDIRECT')
    expect(redirect!.payload).toEqual({ addresses: ['tcp://127.0.0.1:7150'] })
    expect(harness.links.closed.has(connId)).toBe(true)
    expect(harness.take('REGISTER')).toEqual([])
  })

  it('sends them there too when their slot moves while they are connected', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.view = imTable(3, 0)
    harness.transfer.onTable()
    expect(harness.links.take(connId, 'REDIRECT')).toHaveLength(1)
    expect(harness.take('UNREGISTER')).toHaveLength(1)
  })

  it('redirects them immediately when their slot moves during the registration', () => {
    const harness = new TransferHarness()
    const connId = harness.open()
    harness.connect(connId)
    const [open] = harness.take('REGISTER')
    harness.view = imTable(3, 0)
    harness.transfer.onTable()
    expect(harness.links.take(connId, 'REDIRECT')).toHaveLength(1)
    expect(harness.links.closed.has(connId)).toBe(true)
    harness.reply(open!, 'REGISTER_OK', { newerConnSeq: 0, position })
    expect(harness.links.take(connId, 'CONNECTED')).toEqual([])
    expect(harness.take('UNREGISTER')[0]!.packet.payload.route).toEqual(open!.packet.payload.route)
  })

  it('refuses clients without a table', () => {
    const harness = new TransferHarness()
    harness.view = emptyTableView
    const connId = harness.open()
    harness.connect(connId)
    expect(harness.links.closed.get(connId)).toBe('NO_TABLE')
  })

  it('waits for CONNECT only for a limited time', () => {
    const harness = new TransferHarness()
    const connId = harness.open()
    harness.pass(5_100)
    expect(harness.links.closed.get(connId)).toBe('HANDSHAKE_TIMEOUT')
  })

  it('accepts all connections of its links, however many are still being closed there', () => {
    const harness = new TransferHarness()
    for (let count = 0; count < 60_000; count++) harness.open()
    harness.online()
    expect(harness.links.closed.size).toBe(0)
  })

  it('unregisters the route when the client left during REGISTER, or its outcome is unknown', () => {
    const gone = new TransferHarness()
    const connId = gone.open()
    gone.connect(connId)
    const [open] = gone.take('REGISTER')
    gone.transfer.onClientClosed(connId)
    expect(gone.take('UNREGISTER')).toEqual([])
    gone.reply(open!, 'REGISTER_OK', { newerConnSeq: 0, position })
    expect(gone.take('UNREGISTER')[0]!.packet.payload.route).toEqual(open!.packet.payload.route)

    const silent = new TransferHarness()
    const second = silent.open()
    silent.connect(second)
    silent.pass(5_100)
    expect(silent.links.closed.get(second)).toBe('TIMEOUT')
    expect(silent.take('UNREGISTER').length).toBeGreaterThan(0)
  })

  it('refuses packets while it is still opening, and a second CONNECT', () => {
    const harness = new TransferHarness()
    const connId = harness.open()
    harness.connect(connId)
    harness.send(connId, 7)
    expect(harness.links.take(connId, 'ERROR')[0]).toMatchObject({
      sequence: 7,
      payload: { code: errorCodes.UNEXPECTED_PACKET.number }
    })
    const online = harness.online(harness.uid, 'other')
    harness.connect(online, harness.uid, 'other')
    expect(harness.links.take(online, 'ERROR')).toHaveLength(1)
    expect(harness.links.closed.has(online)).toBe(false)
  })

  it('prefers the newer connection of a device, in any order of arrival', () => {
    const harness = new TransferHarness()
    const first = harness.online(harness.uid, 'phone', 5)
    const second = harness.online(harness.uid, 'phone', 6)
    expect(harness.links.take(first, 'KICK')).toHaveLength(1)
    expect(harness.links.closed.has(first)).toBe(true)
    const late = harness.open()
    harness.connect(late, harness.uid, 'phone', 5)
    harness.reply(harness.take('REGISTER')[0]!, 'REGISTER_OK', { newerConnSeq: 0, position })
    expect(harness.links.take(late, 'KICK')[0]!.payload).toMatchObject({ connSeq: 6 })
    harness.deliver([second], [page('p2p/a/b', 1, 1)])
    expect(harness.links.take(second, 'PUSH')).toHaveLength(1)
  })

  it('lets a revoked token neither end, refuse nor slow down a connection of its user', () => {
    const harness = new TransferHarness()
    const first = harness.online(harness.uid, 'phone', 5)
    const thief = harness.open()
    harness.connect(thief, harness.uid, 'phone', Number.MAX_SAFE_INTEGER)
    const [register] = harness.take('REGISTER')
    expect(harness.links.closed.has(first)).toBe(false)
    const second = harness.online(harness.uid, 'phone', 6)
    harness.refuse(register!, 'TOKEN_REVOKED')
    expect([thief, second].map(one => harness.links.closed.has(one))).toEqual([true, false])
    expect(harness.links.trusted.get(second)).toBe(harness.uid)
    expect(harness.links.trusted.get(thief)).not.toBe(harness.uid)
  })

  it('names the connSeq to exceed when the router knows a higher one', () => {
    const harness = new TransferHarness()
    const connId = harness.open()
    harness.connect(connId, harness.uid, 'phone', 5)
    harness.reply(harness.take('REGISTER')[0]!, 'REGISTER_OK', { newerConnSeq: 9, position })
    expect(harness.links.take(connId, 'KICK')[0]!.payload).toMatchObject({ connSeq: 9 })
    expect(harness.links.closed.has(connId)).toBe(true)
    expect(harness.take('UNREGISTER')).toEqual([])
  })
})

describe('sending', () => {
  it('returns the outcome with the sequence of the SEND', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.send(connId, 41)
    const [submit] = harness.take('APPEND')
    expect(submit!.packet.payload).toMatchObject({ uid: harness.uid, deviceId: 'phone' })
    harness.reply(submit!, 'APPEND_OK', { msgid: 3, duplicate: true, atMs: 9 })
    const [ack] = harness.links.take(connId, 'ACK')
    expect(ack).toMatchObject({
      bootId: 9,
      sequence: 41,
      payload: { clientMsgId: 41, session: 'p2p/a/b', msgid: 3, duplicate: true, atMs: 9 }
    })
    harness.send(connId, 42)
    harness.refuse(harness.take('APPEND')[0]!, 'FORBIDDEN')
    expect(harness.links.take(connId, 'ERROR')[0]).toMatchObject({
      sequence: 42,
      payload: { code: errorCodes.FORBIDDEN.number }
    })
  })

  it('does not report a message as not sent that a logic may have forwarded before another one refused it', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.send(connId)
    const [first] = harness.take('APPEND')
    harness.transfer.onPeer(first!.to, false)
    harness.refuse(harness.take('APPEND')[0]!, 'DUPLICATE_EXPIRED')
    const [refused] = harness.links.take(connId, 'ERROR')
    expect(refused!.payload.code).toBe(errorCodes.CANCELLED.number)
  })

  it('repeats the same request at another logic, then reports an unknown outcome', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.send(connId, 1)
    const [first] = harness.take('APPEND')
    harness.pass(2_100)
    const [second] = harness.take('APPEND')
    expect([first!.to, second!.to]).toEqual(['logic/l1', 'logic/l2'])
    expect(second!.packet).toMatchObject({
      bootId: first!.packet.bootId,
      sequence: first!.packet.sequence,
      payload: first!.packet.payload
    })
    harness.pass(18_200)
    expect(harness.links.take(connId, 'ERROR')[0]!.payload.code).toBe(errorCodes.TIMEOUT.number)
  })

  it('continues at another logic immediately when the link is lost', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.send(connId)
    const [first] = harness.take('APPEND')
    harness.transfer.onPeer('logic/l1', false)
    const [second] = harness.take('APPEND')
    expect(second!.to).toBe('logic/l2')
    harness.reply(second!, 'APPEND_OK', { msgid: 1, duplicate: false, atMs: 1 })
    harness.reply(first!, 'APPEND_OK', { msgid: 1, duplicate: true, atMs: 1 })
    expect(harness.links.take(connId, 'ACK')).toHaveLength(1)
  })

  it('retries retryable errors of logic, and reports a certain refusal as such', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.send(connId)
    for (let waited = 0; waited < 20_100; waited += 100) {
      for (const submit of harness.take('APPEND')) harness.refuse(submit, 'SLOT_SEALED', 50)
      harness.pass(100)
    }
    expect(harness.links.take(connId, 'ERROR')[0]!.payload.code).toBe(
      errorCodes.SET_UNAVAILABLE.number
    )
  })

  it('limits the body, the unanswered requests of one connection, and the queue', () => {
    const harness = new TransferHarness({ unackedPerConnection: 2, bodyBytes: 10 })
    const connId = harness.online()
    harness.send(connId, 1, Buffer.alloc(11))
    for (const sequence of [2, 3, 4]) harness.send(connId, sequence, undefined, `p2p/a/${sequence}`)
    const codes = harness.links
      .take(connId, 'ERROR')
      .map(({ sequence, payload }) => [sequence, payload.code])
    expect(codes).toEqual([
      [1, errorCodes.BODY_TOO_LARGE.number],
      [4, errorCodes.OVERLOADED.number]
    ])
    expect(harness.take('APPEND')).toHaveLength(2)

    const full = new TransferHarness({ pending: 1 })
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
      const harness = new TransferHarness(limits)
      const senders = ['phone', 'tablet'].map(device => harness.online(harness.uid, device))
      const sendAll = (): number[] => {
        for (const connId of senders) {
          for (const sequence of [1, 2, 3]) harness.send(connId, sequence, Buffer.alloc(10))
        }
        const errors = senders.flatMap(connId => harness.links.take(connId, 'ERROR'))
        expect(new Set(errors.map(({ payload }) => payload.code))).toEqual(
          new Set([errorCodes[code].number])
        )
        return errors.map(({ sequence }) => sequence)
      }
      const first = sendAll()
      expect(first).toEqual(refused)
      for (let sent = harness.take('APPEND'); sent.length > 0; sent = harness.take('APPEND')) {
        for (const request of sent)
          harness.reply(request, 'APPEND_OK', { msgid: 1, duplicate: false, atMs: 1 })
      }
      expect(sendAll(), 'answers make room').toEqual(refused)
    }
  )

  it('has room for messages to other sets while one does not answer, up to a total limit', () => {
    const harness = new TransferHarness({ heldBytes: 40 })
    const table = harness.view.table!
    const ids = ['s1', 's2', 's3', 's4', 's5']
    const more = ids.slice(2).map(id => ({ ...table.sets[0]!, id, transfers: [], logics: [] }))
    harness.view = compileTable({
      ...table,
      sets: [...table.sets, ...more],
      runs: ids.map((setId, i) => ({ first: 12 * i, count: i < 4 ? 12 : 16, setId, slotEpoch: 1 }))
    })
    const connId = harness.online(uidIn(harness.view, 's1'))
    const sessions = ids.map(id =>
      p2pSession(uidIn(harness.view, id), uidIn(harness.view, id, 'v'))
    )
    const accepted = sessions.map(session => {
      for (const sequence of [1, 2]) harness.send(connId, sequence, Buffer.alloc(10), session)
      return harness.take('APPEND').length
    })
    expect(accepted).toEqual([1, 1, 1, 1, 0])
  })
})

describe('leaving', () => {
  it('unregisters the route, however long its set does not answer', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.client(connId, packet('BYE', {}))
    harness.transfer.onClientClosed(connId)
    const closes = harness.take('UNREGISTER')
    expect(closes).toHaveLength(1)
    expect(closes[0]!.packet.payload.route).toMatchObject({ connId } satisfies Partial<Route>)
    harness.pass(300_000)
    harness.take('UNREGISTER')
    harness.pass(10_000)
    const [close] = harness.take('UNREGISTER').slice(-1)
    expect(close!.packet.payload).toEqual(closes[0]!.packet.payload)
    harness.reply(close!, 'UNREGISTER_OK', { removed: true })
    harness.pass(20_000)
    expect(harness.take('UNREGISTER')).toEqual([])
  })

  it('unregisters all routes in the end, even when there are too many for one turn', () => {
    const harness = new TransferHarness({ pending: 100 })
    const connIds = Array.from({ length: 60 }, (_, i) => harness.online(harness.uid, `d${i}`))
    for (const connId of connIds) harness.transfer.onClientClosed(connId)
    const closed = new Set<number>()
    harness.pass(70_000)
    harness.take('UNREGISTER')
    for (let turns = 0; turns < 1_000; turns++) {
      harness.pass(10)
      for (const close of harness.take('UNREGISTER')) {
        closed.add(close.packet.payload.route.connId)
        harness.reply(close, 'UNREGISTER_OK', { removed: true })
      }
    }
    expect([...closed].sort((a, b) => a - b)).toEqual(connIds)
    expect(harness.take('UNREGISTER')).toEqual([])
  })

  it('kicks connections that the router evicts, if it means this start of the gateway', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    const { transferBootId } = harness.transfer
    const kick = { reason: 'device-limit', by: { deviceId: 'tablet', class: 'mobile' } } as const
    const evict = { transferBootId, connId, ...kick }
    const wrong = { ...evict, transferBootId: transferBootId + 1 }
    harness.transfer.onPacket('router/s1/1', packet('EVICT', wrong))
    expect(harness.links.closed.has(connId)).toBe(false)
    harness.transfer.onPacket('router/s1/1', packet('EVICT', evict))
    expect(harness.links.take(connId, 'KICK')[0]!.payload).toEqual({ ...kick, connSeq: 0 })
    expect(harness.links.closed.has(connId)).toBe(true)
  })

  it('begins with a new id when the lease has expired', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    const { transferBootId } = harness.transfer
    harness.transfer.tick()
    const [renew] = harness.take('RENEW')
    expect(renew!.packet.payload).toEqual({
      registrations: [],
      transferId: 't1',
      transferBootId,
      connections: 1,
      partitions: [{ partition: '', connections: 1 }]
    })
    harness.refuse(renew!, 'TRANSFER_EXPIRED')
    expect(harness.transfer.transferBootId).not.toBe(transferBootId)
    expect(harness.links.take(connId, 'RECONNECT')).toHaveLength(1)
    expect(harness.links.closed.has(connId)).toBe(true)
    expect(harness.transfer.connections).toBe(0)
    harness.transfer.tick()
    const next = harness.take('RENEW')[0]!.packet.payload.transferBootId
    expect(next).toBe(harness.transfer.transferBootId)
    harness.online()
  })

  it('asks its clients to leave, closes the remaining ones, and finishes within a deadline', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    expect(harness.transfer.stopping()).toBe(false)
    expect(harness.links.take(connId, 'RECONNECT')).toHaveLength(1)
    expect(harness.links.closed.has(harness.open())).toBe(true)
    harness.pass(2_100)
    expect(harness.transfer.stopping()).toBe(false)
    expect(harness.links.closed.has(connId)).toBe(true)
    for (const close of harness.take('UNREGISTER'))
      harness.reply(close, 'UNREGISTER_OK', { removed: true })
    expect(harness.transfer.stopping()).toBe(true)

    const deaf = new TransferHarness()
    deaf.online()
    deaf.transfer.stopping()
    deaf.pass(5_100)
    expect(deaf.transfer.stopping()).toBe(true)
  })
})
