import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ClientBench, page } from '../../../test/support/client-bench.ts'
import { RingsetError } from '../../base/errors.ts'
import type { PayloadOf } from '../../protocol/packets/kinds.ts'
import type { Page } from '../../protocol/packets/layouts.ts'
import { answer, packet } from '../../protocol/packets/packet.ts'
import { Outgoing } from './sending/outbox.ts'

describe('staying connected', () => {
  it('connects with a growing connSeq, and requests missing messages', () => {
    const bench = new ClientBench()
    const link = bench.online()
    const [connect] = bench.take(link, 'CONNECT')
    expect(connect!.payload).toMatchObject({ token: 'token', deviceId: 'd', connSeq: 5_000 })
    const [ping] = bench.take(link, 'PING')
    expect(ping!.payload).toMatchObject({ share: 1, cursors: [] })
    link.events.onClose(new RingsetError('UNREACHABLE'))
    bench.pass(300)
    expect(bench.take(bench.open(), 'CONNECT')[0]!.payload.connSeq).toBe(5_001)
    expect(bench.states.map(([state]) => state)).toEqual([
      'connecting',
      'connected',
      'waiting',
      'connecting'
    ])
  })

  it('tries all addresses with growing delays', () => {
    const bench = new ClientBench()
    for (let i = 0; i < 12; i++) {
      bench.last.events.onClose(new RingsetError('UNREACHABLE'))
      while (bench.dialed.length < i + 2) bench.pass(100)
    }
    expect(bench.dialed).toHaveLength(13)
    expect(new Set(bench.dialed.map(({ address }) => address)).size).toBe(2)
    bench.last.events.onClose(new RingsetError('UNREACHABLE'))
    bench.pass(900)
    expect(bench.dialed).toHaveLength(13)
  })

  it('reconnects with growing delays after short connections, and soon after a stable one', () => {
    const bench = new ClientBench()
    for (let i = 0; i < 10; i++) {
      bench.online().events.onClose(new RingsetError('UNREACHABLE'))
      while (bench.dialed.length < i + 2) bench.pass(100)
    }
    expect(bench.now).toBeGreaterThan(20_000)
    const link = bench.online()
    bench.pass(1_000)
    link.events.onClose(new RingsetError('UNREACHABLE'))
    bench.pass(200)
    expect(bench.dialed).toHaveLength(12)
  })

  it('times out an attempt, and ignores its later events', () => {
    const bench = new ClientBench()
    const stuck = bench.open()
    bench.pass(9_000)
    expect(stuck.closed).toBe(true)
    expect(bench.dialed.length).toBeGreaterThan(1)
    const states = bench.states.length
    stuck.events.onPacket(packet('KICK', { reason: 'kicked', by: undefined, connSeq: 0 }))
    stuck.events.onClose(undefined)
    expect(bench.states).toHaveLength(states)
  })

  it('tries at once when it is woken, also instead of an attempt that gets no answer', () => {
    const bench = new ClientBench()
    for (let i = 0; i < 8; i++) {
      bench.last.events.onClose(new RingsetError('UNREACHABLE'))
      while (bench.dialed.length < i + 2) bench.pass(100)
    }
    bench.last.events.onClose(new RingsetError('UNREACHABLE'))
    bench.core.wake()
    expect(bench.dialed).toHaveLength(10)
    bench.core.wake()
    expect(bench.dialed).toHaveLength(10)
    bench.pass(1_000)
    bench.core.wake()
    expect(bench.dialed).toHaveLength(11)
    const silent = bench.online()
    bench.core.wake()
    bench.pass(400)
    expect(silent.closed).toBe(false)
    bench.pass(200)
    expect(silent.closed).toBe(true)
  })

  it('keeps its connection while timers run once a minute', () => {
    const gatewayMaxMs = 300_000
    const bench = new ClientBench()
    const link = bench.online(gatewayMaxMs)
    bench.pong(link, bench.take(link, 'PING')[0]!)
    bench.core.ticksRarely(true)
    let heardMs = bench.now
    let idleMs = 0
    for (let minute = 0; minute <= 10; minute++) {
      for (const ping of bench.take(link, 'PING')) {
        idleMs = 2 * Math.min(ping.payload.intervalMs, gatewayMaxMs)
        heardMs = bench.now
        bench.pong(link, ping)
      }
      // The gateway closes a connection that is silent for twice the announced interval.
      expect(bench.now - heardMs).toBeLessThan(idleMs)
      bench.now += 60_000
      bench.core.tick()
    }
    expect(bench.core.state).toBe('connected')
  })

  it('follows REDIRECT immediately, but only a limited number of times', () => {
    const bench = new ClientBench()
    for (let i = 0; i < 3; i++) {
      const addresses = [`tcp://next${i}:1`]
      bench.open().events.onPacket(packet('REDIRECT', { addresses }))
      expect(bench.last.address).toBe(`tcp://next${i}:1`)
    }
    bench.open().events.onPacket(packet('REDIRECT', { addresses: ['tcp://next4:1'] }))
    expect(bench.states.at(-1)).toEqual(['waiting', 'MOVED'])
  })

  it('waits after a REDIRECT without addresses: the set of the user has no gateway', () => {
    const bench = new ClientBench()
    bench.open().events.onPacket(packet('REDIRECT', { addresses: [] }))
    expect(bench.states.at(-1)).toEqual(['waiting', 'SET_UNAVAILABLE'])
    expect(bench.dialed).toHaveLength(1)
    bench.pass(1_000)
    expect(bench.dialed).toHaveLength(2)
  })

  it('moves to the given gateway within the given time, and sends open requests there', () => {
    const bench = new ClientBench()
    const link = bench.online()
    bench.outbox.add(new Outgoing('p2p/a/b', 0, Buffer.from('x'), 60_000, () => {}))
    bench.core.pump()
    const [first] = link.sent.filter(({ kind }) => kind === 'SEND')
    link.events.onPacket(packet('RECONNECT', { withinMs: 2_000, addresses: ['tcp://three:1'] }))
    bench.pass(2_100)
    expect(link.closed).toBe(true)
    expect(bench.dialed).toHaveLength(2)
    expect(bench.last.address).toBe('tcp://three:1')
    const again = bench.online()
    const [second] = again.sent.filter(({ kind }) => kind === 'SEND')
    expect(second!.payload).toEqual(first!.payload)
  })

  it('reconnects to the last reported gateways', () => {
    const bench = new ClientBench()
    const { events } = bench.online()
    events.onPacket(packet('GATEWAYS', { addresses: ['tcp://three:1'] }))
    events.onClose(undefined)
    bench.pass(1_000)
    expect(bench.last.address).toBe('tcp://three:1')
  })

  it('selects a gateway when none is given', () => {
    const bench = new ClientBench()
    const { address, events } = bench.online()
    events.onPacket(packet('RECONNECT', { withinMs: 1, addresses: [] }))
    bench.pass(200)
    expect(bench.last.address).not.toBe(address)
  })

  it.each(['BAD_TOKEN', 'TOKEN_EXPIRED'] as const)(
    '%s ends it unless tokens can be fresh',
    code => {
      const fixed = new ClientBench()
      fixed.error(fixed.open(), packet('CONNECT', {} as PayloadOf<'CONNECT'>), code)
      expect(fixed.states.at(-1)).toEqual(['failed', code])
      const fresh = new ClientBench(true)
      fresh.error(fresh.open(), packet('CONNECT', {} as PayloadOf<'CONNECT'>), code)
      expect(fresh.states.at(-1)).toEqual(['waiting', code])
      fresh.pass(1_000)
      expect(fresh.dialed).toHaveLength(2)
    }
  )

  it('survives a failed token renewal', () => {
    const bench = new ClientBench(true)
    bench.last.events.onClose(undefined)
    bench.token = new RingsetError('UNREACHABLE')
    bench.pass(2_000)
    expect(bench.dialed).toHaveLength(1)
    bench.token = 'again'
    bench.pass(5_000)
    expect(bench.dialed.length).toBeGreaterThan(1)
  })

  it('replaces a connection of an earlier run, also if the clock was set back', () => {
    const bench = new ClientBench()
    const refusal = packet('KICK', { reason: 'same-device', by: undefined, connSeq: 70_000 })
    bench.open().events.onPacket(refusal)
    expect(bench.core.state).toBe('waiting')
    bench.pass(200)
    const link = bench.online()
    expect(bench.take(link, 'CONNECT')[0]!.payload.connSeq).toBe(70_001)
    // A later, higher connSeq belongs to a later run.
    link.events.onClose(undefined)
    bench.pass(300)
    bench.open().events.onPacket(refusal)
    expect(bench.core.state).toBe('kicked')
  })

  it('does not reconnect after it was kicked', () => {
    const bench = new ClientBench()
    const link = bench.online()
    const ends: unknown[] = []
    bench.outbox.add(new Outgoing('s', 0, Buffer.alloc(0), 90_000, end => ends.push(end)))
    bench.core.pump()
    bench.core.request('HISTORY', { session: 's', from: 1, limit: 1 }, 1_000, end => ends.push(end))
    link.events.onPacket(packet('KICK', { reason: 'kicked', by: undefined, connSeq: 0 }))
    bench.pass(30_000)
    expect(bench.states.at(-1)).toEqual(['kicked', 'KICKED'])
    expect(bench.dialed).toHaveLength(1)
    expect(ends).toHaveLength(2)
    // The message was in transit: it may be stored, and ends with the reason.
    expect(ends[0]).toMatchObject({ code: 'CANCELLED', facts: { reason: 'KICKED' } })
    expect(ends[1]).toMatchObject({ code: 'KICKED' })
  })

  it('sends BYE', () => {
    const bench = new ClientBench()
    const link = bench.online()
    bench.core.close()
    expect(bench.take(link, 'BYE')).toHaveLength(1)
    expect(link.closed).toBe(true)
    bench.pass(20_000)
    expect(bench.dialed).toHaveLength(1)
  })
})

describe('requests', () => {
  it('for history survive a reconnect, and end at their deadline', () => {
    const bench = new ClientBench()
    const results: (Page | RingsetError)[] = []
    bench.core.request('HISTORY', { session: 's', from: 1, limit: 5 }, 5_000, result =>
      results.push(result)
    )
    const link = bench.online()
    expect(bench.take(link, 'HISTORY')).toHaveLength(1)
    link.events.onClose(undefined)
    bench.pass(300)
    const next = bench.online()
    const [again] = bench.take(next, 'HISTORY')
    next.events.onPacket(answer(again!, 'HISTORY_OK', page(1, 2)))
    next.events.onPacket(answer(again!, 'HISTORY_OK', page(1, 2)))
    expect(results).toHaveLength(1)
    bench.core.request('HISTORY', { session: 's', from: 1, limit: 5 }, 5_000, result =>
      results.push(result)
    )
    bench.error(next, bench.take(next, 'HISTORY')[0]!, 'FORBIDDEN')
    bench.core.request('HISTORY', { session: 's', from: 1, limit: 5 }, 5_000, result =>
      results.push(result)
    )
    bench.pass(5_100)
    expect(results.slice(1).map(result => (result as RingsetError).code)).toEqual([
      'FORBIDDEN',
      'TIMEOUT'
    ])
  })

  it('acknowledge pushes in batches', () => {
    const bench = new ClientBench()
    const link = bench.online()
    bench.push(link, page(1, 2))
    bench.push(link, page(3, 3))
    bench.pass(200)
    expect(bench.take(link, 'PUSH_ACK')).toEqual([])
    bench.pass(100)
    const acks = bench.take(link, 'PUSH_ACK')
    expect(acks.map(({ payload }) => payload.cursors)).toEqual([[{ session: 's', msgid: 3 }]])
    bench.pass(1_000)
    expect(bench.take(link, 'PUSH_ACK')).toEqual([])
    bench.core.ticksRarely(true)
    bench.push(link, page(4, 4))
    expect(bench.take(link, 'PUSH_ACK')).toMatchObject([
      { payload: { cursors: [{ session: 's', msgid: 4 }] } }
    ])
  })
})

describe('with a gateway that loses, duplicates and reorders messages, and crashes', () => {
  const event = fc.oneof(
    fc.record({ op: fc.constant('store' as const), push: fc.boolean() }),
    fc.record({
      op: fc.constant('push' as const),
      from: fc.integer({ min: 1, max: 30 }),
      length: fc.integer({ min: 1, max: 6 })
    }),
    fc.record({ op: fc.constant('serve' as const), pageSize: fc.integer({ min: 1, max: 4 }) }),
    fc.constant({ op: 'die' as const }),
    fc.record({ op: fc.constant('pass' as const), ms: fc.integer({ min: 100, max: 15_000 }) })
  )

  it('everything stored is delivered exactly once, in order', () => {
    fc.assert(
      fc.property(fc.array(event, { maxLength: 50 }), fc.nat(), (events, seed) => {
        const bench = new ClientBench(false, seed)
        let stored = 0
        let link = bench.online()
        const served = (pageSize: number): void => {
          if (bench.core.state === 'connecting' && bench.last !== link) link = bench.online()
          for (const ping of bench.take(link, 'PING')) {
            const cursor = ping.payload.cursors[0]?.msgid ?? 0
            const to = Math.min(stored, cursor + pageSize)
            if (to > cursor) bench.push(link, page(cursor + 1, to))
            bench.pong(link, ping, to < stored)
          }
        }
        for (const event of events) {
          if (event.op === 'store') {
            stored++
            if (event.push) bench.push(link, page(stored, stored))
          } else if (event.op === 'push') {
            const to = Math.min(event.from + event.length - 1, stored)
            if (event.from <= to) bench.push(link, page(event.from, to))
          } else if (event.op === 'serve') served(event.pageSize)
          else if (event.op === 'die') link.events.onClose(new RingsetError('UNREACHABLE'))
          else bench.pass(event.ms)
          expect(bench.got).toEqual(Array.from({ length: bench.got.length }, (_, i) => i + 1))
        }
        // Two minutes without faults: at least one heartbeat.
        for (let i = 0; i < 1_200; i++) {
          bench.pass(100)
          served(3)
        }
        expect(bench.got).toEqual(Array.from({ length: stored }, (_, i) => i + 1))
      }),
      { numRuns: 40 }
    )
  })
})
