import { setImmediate as nextTurn } from 'node:timers/promises'
import { type ErrorCode, errorCodes } from '@ringset/base'
import { type Packet, packet } from '@ringset/protocol/packets'
import { fakeTable } from '@ringset/test/support/fake-table-keeper.ts'
import { pongWith } from '@ringset/test/support/heartbeats.ts'
import {
  bye,
  connectPacket,
  dial,
  enter,
  overEach,
  push,
  send,
  start
} from '@ringset/test/support/listener-suite.ts'
import { realClock } from '@ringset/test/support/peer-network-harness.ts'
import { frameOf } from '@ringset/test/support/raw-peer.ts'
import { until } from '@ringset/test/support/until.ts'
import { expect, it } from 'vitest'

const number = (code: ErrorCode) => errorCodes[code].number

overEach('ClientListener', () => {
  it('reports connections and packets in order, with growing ids', async () => {
    const under = await start()
    const [raw, first] = await enter(under)
    const [, second] = await enter(under)
    expect(second).toBeGreaterThan(first)
    for (let i = 0; i < 50; i++) raw.write(frameOf(send(10, i)))
    await until('all', () => under.received.length === 52)
    const own = under.received.filter(r => r.connId === first && r.packet.kind === 'SEND')
    expect(own.map(r => r.packet.sequence)).toEqual(own.map((_, i) => i))
    raw.socket.destroy()
    await until('closed', () => under.closed.length === 1)
    expect([under.opened, under.closed]).toEqual([[first, second], [first]])
    expect(under.listener.send(first, bye)).toBe(false)
    expect(under.listener.connections).toBe(1)
  })

  it('writes the packets of one turn in order, to one or many clients', async () => {
    const under = await start()
    const clients = [await enter(under), await enter(under), await enter(under)]
    const shared = push(100)
    for (let i = 0; i < 20; i++) {
      for (const [, connId] of clients) {
        expect(under.listener.send(connId, shared)).toBe(true)
        const page = pongWith({ serverTimeMs: i })
        expect(under.listener.send(connId, packet('PONG', page))).toBe(true)
      }
      for (const [, connId] of clients) under.listener.send(connId, shared)
    }
    for (const [raw] of clients) {
      await until('all', () => raw.frames.length === 60)
      expect(raw.frames.filter(f => f.packet.kind === 'PUSH').length).toBe(40)
      const times = raw.frames.flatMap(f =>
        f.packet.kind === 'PONG' ? [f.packet.payload.serverTimeMs] : []
      )
      expect(times).toEqual(times.map((_, i) => i))
      expect(raw.frames[0]!.packet.payload).toEqual(shared.payload)
    }
  })

  it('closes on request: sends the reason, closes, and reports it', async () => {
    const under = await start()
    const [raw, connId] = await enter(under)
    under.listener.send(connId, bye)
    under.listener.close(connId, 'KICKED', 'by another')
    expect(under.listener.send(connId, bye)).toBe(false)
    expect(under.closed).toEqual([])
    await raw.gone()
    expect(raw.frames.map(f => f.packet.kind)).toEqual(['BYE', 'ERROR'])
    expect(raw.errors).toEqual([number('KICKED')])
    await until('told', () => under.closed.length === 1)
    under.listener.close(connId)
  })

  it('sends the queued data before it stops', async () => {
    const under = await start()
    const [raw, connId] = await enter(under)
    for (let i = 0; i < 100; i++) under.listener.send(connId, bye)
    await under.listener.stop()
    await raw.gone()
    expect(raw.frames.length).toBe(100)
    const late = dial(under)
    await late.gone()
  })
})

overEach('a client that sends more than its share', () => {
  const unknown = frameOf(send(1))
  unknown[5] = 255

  it('is handled in slices, between which others are served', async () => {
    const under = await start({ limits: { userBytesPerSecond: 0 } })
    const [flooding] = await enter(under, 'mal')
    const [witness, witnessId] = await enter(under, 'ann')
    flooding.write(Buffer.concat(Array<Buffer>(1_000).fill(frameOf(send(1)))))
    // Check in every event-loop turn, because many slices fit between two ticks of a timer.
    while (under.received.length <= 2) await nextTurn()
    witness.write(frameOf(send(1)))
    await until('all', () => under.received.length === 1_003)
    const place = under.received.findLastIndex(({ connId }) => connId === witnessId)
    expect(place).toBeLessThan(500)
  })

  it('is not read until its user has credit again; then nothing is missing', async () => {
    let nowMs = 0
    const clock = { ...realClock, nowMs: () => nowMs }
    const under = await start({ clock, limits: { userBytesPerSecond: 100_000 } })
    const flooding = [await enter(under, 'mal'), await enter(under, 'mal')] as const
    const [witness] = await enter(under, 'ann')
    for (const [raw] of flooding) for (let i = 0; i < 50; i++) raw.write(frameOf(send(1_000, i)))
    const count = () => under.received.filter(({ packet: { kind } }) => kind === 'SEND').length
    const isShort = ({ packet: one }: { packet: Packet }) =>
      one.kind === 'SEND' && one.payload.body.length === 1
    await until('the burst', () => count() >= 15)
    witness.write(frameOf(send(1)))
    await until('the witness', () => under.received.some(isShort))
    expect(count()).toBeLessThan(25)
    await until('the rest', () => {
      nowMs += 100
      return count() === 101
    })
    for (const [, connId] of flooding) {
      const own = under.received.filter(r => r.connId === connId && r.packet.kind === 'SEND')
      expect(own.map(({ packet: { sequence } }) => sequence)).toEqual(own.map((_, i) => i))
    }
  })

  it('pays for requests to handlers only above their own allowance', async () => {
    const clock = { ...realClock, nowMs: () => 0 }
    const limits = { userBytesPerSecond: 100_000, userRequestBytesPerSecond: 1 }
    const under = await start({ clock, limits })
    const [raw] = await enter(under, 'mal')
    const data = Buffer.alloc(60_000)
    const request = packet('REQUEST', { name: 'a', id: 'a', mode: 'once', timeoutMs: 1, data })
    const count = (kind: string) => under.received.filter(one => one.packet.kind === kind).length
    for (let i = 0; i < 16; i++) raw.write(frameOf(request))
    raw.write(frameOf(send(1)))
    await until('the message', () => count('SEND') === 1)
    for (let i = 0; i < 60; i++) raw.write(frameOf(request))
    await until('the allowance', () => count('REQUEST') >= 67)
    const [witness] = await enter(under, 'ann')
    witness.write(frameOf(send(1)))
    await until('the witness', () => count('SEND') === 2)
    expect(count('REQUEST')).toBe(67)
  })

  it('pays more for refused frames', async () => {
    const clock = { ...realClock, nowMs: () => 0 }
    const under = await start({ clock, limits: { userBytesPerSecond: 100_000 } })
    const [flooding] = await enter(under, 'mal')
    flooding.write(Buffer.concat(Array<Buffer>(1_000).fill(unknown)))
    await until('the burst', () => flooding.errors.length >= 19)
    const [witness] = await enter(under, 'ann')
    witness.write(unknown)
    await witness.first('ERROR')
    expect(flooding.errors.length).toBeLessThan(25)
  })
})

overEach('a malicious client', scheme => {
  it.each([
    ['text', Buffer.from('GET / HTTP/1.1\r\n\r\n'), 'FRAME_TOO_LARGE'],
    ['a length of 2 GiB', Buffer.from('7fffffff', 'hex'), 'FRAME_TOO_LARGE'],
    ['zeros', Buffer.alloc(100), 'BAD_FRAME'],
    ['a large frame before CONNECT', frameOf(send(5_000)), 'FRAME_TOO_LARGE']
  ] as const)(
    'receives the reason and is closed after %s, without an effect on others',
    async (_, bytes, code) => {
      const under = await start()
      const [witness] = await enter(under)
      const raw = dial(under)
      raw.write(bytes)
      await raw.gone()
      expect(raw.errors).toEqual([number(code)])
      witness.write(frameOf(send(5_000)))
      await until('the witness', () => under.received.length === 2)
      await until('told', () => under.closed.length === 1)
    }
  )

  it('is closed when it sends too much before CONNECT', async () => {
    const under = await start({ limits: { greetingBytes: 1_000 } })
    const raw = dial(under)
    for (let i = 0; i < 100; i++) raw.write(frameOf(bye))
    await raw.gone()
    expect(raw.errors).toEqual([number('UNEXPECTED_PACKET')])
    expect(under.received.length).toBeLessThan(100)
  })

  it('is closed when its first packet is incomplete after the timeout', async () => {
    const under = await start({ limits: { greetingTimeoutMs: 200 } })
    const [kept] = await enter(under)
    const silent = dial(under)
    const dripping = dial(under)
    const drip = setInterval(() => dripping.write('\0'), 50)
    await Promise.all([silent.gone(), dripping.gone()])
    clearInterval(drip)
    expect(silent.errors).toEqual([number('HANDSHAKE_TIMEOUT')])
    expect(kept.closed).toBe(false)
  })

  it('stays connected after an unknown kind or a malformed packet', async () => {
    const under = await start()
    const [raw] = await enter(under)
    const unknown = frameOf(send(1, 7))
    unknown[5] = 255
    const malformed = frameOf(send(1, 8))
    malformed[41] = 255
    raw.write(unknown, malformed, frameOf(send(1, 9)))
    await until('the good one', () => under.received.length === 2)
    await until('answers', () => raw.errors.length === 2)
    expect(raw.errors).toEqual([number('UNKNOWN_KIND'), number('BAD_PACKET')])
    expect(raw.frames.map(f => [f.packet.bootId, f.packet.sequence])).toEqual([
      [3, 7],
      [3, 8]
    ])
  })

  it('is closed after many invalid packets, unless time passes between them', async () => {
    let nowMs = 0
    const clock = { ...realClock, nowMs: () => nowMs }
    const under = await start({ clock, limits: { userBytesPerSecond: 0 } })
    const invalid = frameOf(send(1, 7))
    invalid[5] = 255
    const [slow] = await enter(under, 'ann')
    for (let i = 1; i <= 120; i++) {
      slow.write(invalid)
      await until('the answer', () => slow.errors.length === i)
      nowMs += 1_000
    }
    const [fast] = await enter(under, 'mal')
    fast.write(Buffer.concat(Array<Buffer>(200).fill(invalid)))
    await fast.gone()
    const refusals = Array<number>(101).fill(number('UNKNOWN_KIND'))
    expect(fast.errors).toEqual([...refusals, number('BAD_FRAME')])
    expect(slow.closed).toBe(false)
  })

  it('is refused above the limit of connections from its address', async () => {
    const under = await start({ limits: { connectionsPerAddress: 2, exemptNetworks: [] } })
    const [first] = await enter(under)
    await enter(under)
    const third = dial(under)
    await third.gone()
    expect(third.errors).toEqual(scheme === 'tcp' ? [number('TOO_MANY_CONNECTIONS')] : [])
    expect(under.opened.length).toBe(2)
    first.socket.destroy()
    await until('told', () => under.closed.length === 1)
    await enter(under)
  })

  it('is closed after an unknown kind or a malformed packet before CONNECT', async () => {
    const under = await start()
    for (const [at, value, code] of [
      [5, 255, 'UNKNOWN_KIND'],
      [41, 255, 'BAD_PACKET']
    ] as const) {
      const raw = dial(under)
      const frame = frameOf(send(1, 7))
      frame[at] = value
      raw.write(...Array<Buffer>(20).fill(frame))
      await raw.gone()
      expect(raw.errors).toEqual([number(code)])
    }
  })

  it('is rejected when the remaining file descriptors are reserved', async () => {
    const under = await start({ limits: { descriptors: 1 } })
    const raw = dial(under)
    raw.write(frameOf(connectPacket))
    await raw.gone()
    // When descriptors run out, the socket is closed before the WebSocket handshake.
    expect(raw.errors).toEqual(scheme === 'tcp' ? [number('TOO_MANY_CONNECTIONS')] : [])
    expect(under.opened).toEqual([])
    expect(under.listener.connections).toBe(0)
  })

  it('is rejected above the limit of connections or of unauthenticated ones', async () => {
    const under = await start({ limits: { connections: 3, greetings: 2 } })
    const waiting = [dial(under), dial(under)]
    await until('two wait', () => under.opened.length === 2)
    const third = dial(under)
    await third.gone()
    expect(third.errors).toEqual([number('TOO_MANY_CONNECTIONS')])
    for (const raw of waiting) raw.write(frameOf(connectPacket))
    await until('both are in', () => under.received.length === 2)
    await enter(under)
    const fifth = dial(under)
    await fifth.gone()
    expect(fifth.errors).toEqual([number('TOO_MANY_CONNECTIONS')])
    expect(under.opened.length).toBe(3)
  })

  it('replaces an idle unauthenticated connection', async () => {
    let nowMs = 0
    const under = await start({
      limits: { greetings: 2 },
      clock: { ...realClock, nowMs: () => nowMs }
    })
    const silent = dial(under)
    await until('it waits', () => under.opened.length === 1)
    nowMs = 900
    const younger = dial(under)
    await until('two wait', () => under.opened.length === 2)
    nowMs = 1_000
    const [entered] = await enter(under)
    await silent.gone()
    expect(under.closed).toEqual([under.opened[0]])
    expect([younger.closed, entered.closed]).toEqual([false, false])
  })

  it('from another cluster receives WRONG_CLUSTER and is closed', async () => {
    const under = await start({ clusterTag: 7 })
    const [raw] = await enter(under)
    raw.write(frameOf(send(1), { clusterTag: 8 }))
    await raw.first('ERROR')
    expect(raw.errors).toEqual([number('WRONG_CLUSTER')])
    await raw.gone()
    expect(under.received.length).toBe(1)
  })

  it('that closes within a frame leaves no state', async () => {
    const under = await start()
    const [raw] = await enter(under)
    raw.write(frameOf(send(10_000)).subarray(0, 5_000))
    raw.socket.end()
    await until('told', () => under.closed.length === 1)
    expect(under.listener.connections).toBe(0)
  })
})

overEach('the routing table', () => {
  it('is not sent to clients, nor is its epoch', async () => {
    const under = await start({ clusterTag: 7 })
    const [raw, connId] = await enter(under)
    raw.write(frameOf(packet('TABLE_PULL', {}, { bootId: 1, sequence: 2 })))
    await until('passed on', () => under.received.length === 2)
    const shared = push(100)
    for (const sent of [bye, shared, shared]) under.listener.send(connId, sent)
    await until('all', () => raw.frames.length === 3)
    expect(raw.frames.map(({ table }) => table)).toEqual([undefined, undefined, undefined])
    expect(raw.frames.map(({ packet: { clusterTag, epoch } }) => [clusterTag, epoch])).toEqual([
      [7, 0],
      [7, 0],
      [7, 0]
    ])
  })

  it('is never accepted from a client', async () => {
    const under = await start()
    const [raw] = await enter(under)
    raw.write(frameOf(send(1), { epoch: 50, table: fakeTable(50) }))
    await until('heard', () => under.received.length === 2)
    expect(under.received[1]!.packet.kind).toBe('SEND')
  })
})
