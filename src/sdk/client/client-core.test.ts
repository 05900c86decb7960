import { RingsetError } from '@ringset/base'
import { answer, type Page, type PayloadOf, packet } from '@ringset/protocol/packets'
import { ClientHarness, page } from '@ringset/test/support/client-harness.ts'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { Outgoing } from './sending/outbox.ts'

describe('staying connected', () => {
  it('connects with a growing connSeq, and requests missing messages', () => {
    const harness = new ClientHarness()
    const link = harness.online()
    const [connect] = harness.take(link, 'CONNECT')
    expect(connect!.payload).toMatchObject({ token: 'token', deviceId: 'd', connSeq: 5_000 })
    const [ping] = harness.take(link, 'PING')
    expect(ping!.payload).toMatchObject({ share: 1, cursors: [] })
    link.events.onClose(new RingsetError('UNREACHABLE'))
    harness.pass(300)
    expect(harness.take(harness.open(), 'CONNECT')[0]!.payload.connSeq).toBe(5_001)
    expect(harness.states.map(([state]) => state)).toEqual([
      'connecting',
      'connected',
      'waiting',
      'connecting'
    ])
  })

  it('tries all addresses with growing delays', () => {
    const harness = new ClientHarness()
    for (let i = 0; i < 12; i++) {
      harness.last.events.onClose(new RingsetError('UNREACHABLE'))
      while (harness.dialed.length < i + 2) harness.pass(100)
    }
    expect(harness.dialed).toHaveLength(13)
    expect(new Set(harness.dialed.map(({ address }) => address)).size).toBe(2)
    harness.last.events.onClose(new RingsetError('UNREACHABLE'))
    harness.pass(900)
    expect(harness.dialed).toHaveLength(13)
  })

  it('reconnects with growing delays after short connections, and soon after a stable one', () => {
    const harness = new ClientHarness()
    for (let i = 0; i < 10; i++) {
      harness.online().events.onClose(new RingsetError('UNREACHABLE'))
      while (harness.dialed.length < i + 2) harness.pass(100)
    }
    expect(harness.now).toBeGreaterThan(8_000)
    const link = harness.online()
    harness.pass(1_000)
    link.events.onClose(new RingsetError('UNREACHABLE'))
    harness.pass(200)
    expect(harness.dialed).toHaveLength(12)
  })

  it('gives a gateway its whole timeout after a slow entry point', () => {
    const harness = new ClientHarness()
    harness.tokenDelayMs = 2_000
    harness.last.events.onClose(new RingsetError('UNREACHABLE'))
    while (harness.dialed.length < 2) harness.pass(100)
    const slow = harness.open()
    harness.pass(7_500)
    expect(slow.closed).toBe(false)
    harness.pass(1_000)
    expect(slow.closed).toBe(true)
  })

  it('times out an attempt, and ignores its later events', () => {
    const harness = new ClientHarness()
    const stuck = harness.open()
    harness.pass(9_000)
    expect(stuck.closed).toBe(true)
    expect(harness.dialed.length).toBeGreaterThan(1)
    const states = harness.states.length
    stuck.events.onPacket(packet('KICK', { reason: 'kicked', by: undefined, connSeq: 0 }))
    stuck.events.onClose(undefined)
    expect(harness.states).toHaveLength(states)
  })

  it('waits longer after QUEUED', () => {
    const harness = new ClientHarness()
    const link = harness.open()
    link.events.onPacket(packet('QUEUED', { withinMs: 20_000 }))
    harness.pass(19_000)
    expect(link.closed).toBe(false)
    harness.pass(2_000)
    expect(link.closed).toBe(true)
  })

  it.for([
    ['is woken', (harness: ClientHarness) => harness.core.wake()],
    ['becomes visible', (harness: ClientHarness) => harness.core.setVisible(true)]
  ] as const)('keeps its place in the queue and hurries when it %s', ([, change]) => {
    const harness = new ClientHarness()
    harness.online().events.onClose(undefined)
    harness.pass(300)
    const link = harness.open()
    expect(harness.take(link, 'CONNECT')).toMatchObject([{ payload: { isUrgent: false } }])
    link.events.onPacket(packet('QUEUED', { withinMs: 60_000, mayHurry: true }))
    harness.pass(2_000)
    change(harness)
    harness.pass(2_000)
    expect([link.closed, harness.take(link, 'HURRY').length]).toEqual([false, 1])
  })

  it('returns before its turn in a crowd when it has something to send', () => {
    const harness = new ClientHarness()
    const link = harness.online()
    link.events.onPacket(packet('GATEWAYS', { addresses: [], idleReconnectMs: 100_000 }))
    link.events.onClose(undefined)
    harness.pass(1_000)
    expect(harness.dialed).toHaveLength(1)
    harness.core.request('HISTORY', { session: 's', from: 1, limit: 1 }, 10_000, () => {})
    harness.pass(100)
    expect(harness.take(harness.open(), 'CONNECT')).toMatchObject([{ payload: { isUrgent: true } }])
  })

  it.for([true, false])('asks a silent gateway for a sign of life if visible is %s', isVisible => {
    const harness = new ClientHarness()
    harness.core.setVisible(isVisible)
    const link = harness.online()
    const answerPings = () => harness.take(link, 'PING').map(ping => harness.pong(link, ping))
    while (answerPings().length > 0);
    let signs = 0
    for (let ms = 0; ms < 60_000; ms += 100) {
      harness.pass(100)
      answerPings()
      if (harness.take(link, 'LINK_PING').length === 0) continue
      signs++
      link.events.onPacket(packet('LINK_PONG', {}))
    }
    expect(signs >= 4 && signs <= 6 ? true : signs).toBe(isVisible || 0)
  })

  it('tries at once when it is woken, also instead of an attempt that gets no answer', () => {
    const harness = new ClientHarness()
    for (let i = 0; i < 8; i++) {
      harness.last.events.onClose(new RingsetError('UNREACHABLE'))
      while (harness.dialed.length < i + 2) harness.pass(100)
    }
    harness.last.events.onClose(new RingsetError('UNREACHABLE'))
    harness.core.wake()
    expect(harness.dialed).toHaveLength(10)
    harness.core.wake()
    expect(harness.dialed).toHaveLength(10)
    harness.pass(1_000)
    harness.core.wake()
    expect(harness.dialed).toHaveLength(11)
    const silent = harness.online()
    harness.core.wake()
    harness.pass(400)
    expect(silent.closed).toBe(false)
    harness.pass(200)
    expect(silent.closed).toBe(true)
  })

  it('keeps its connection while timers run once a minute', () => {
    const gatewayMaxMs = 300_000
    const harness = new ClientHarness()
    const link = harness.online(gatewayMaxMs)
    harness.pong(link, harness.take(link, 'PING')[0]!)
    harness.core.ticksRarely(true)
    let heardMs = harness.now
    let idleMs = 0
    for (let minute = 0; minute <= 10; minute++) {
      for (const ping of harness.take(link, 'PING')) {
        idleMs = 2 * Math.min(ping.payload.intervalMs, gatewayMaxMs)
        heardMs = harness.now
        harness.pong(link, ping)
      }
      // The gateway closes a connection that is silent for twice the announced interval.
      expect(harness.now - heardMs).toBeLessThan(idleMs)
      harness.now += 60_000
      harness.core.tick()
    }
    expect(harness.core.state).toBe('connected')
  })

  it('follows REDIRECT immediately, but only a limited number of times', () => {
    const harness = new ClientHarness()
    for (let i = 0; i < 3; i++) {
      const addresses = [`tcp://next${i}:1`]
      harness.open().events.onPacket(packet('REDIRECT', { addresses }))
      expect(harness.last.address).toBe(`tcp://next${i}:1`)
    }
    harness.open().events.onPacket(packet('REDIRECT', { addresses: ['tcp://next4:1'] }))
    expect(harness.states.at(-1)).toEqual(['waiting', 'MOVED'])
  })

  it('waits after a REDIRECT without addresses: the set of the user has no gateway', () => {
    const harness = new ClientHarness()
    harness.open().events.onPacket(packet('REDIRECT', { addresses: [] }))
    expect(harness.states.at(-1)).toEqual(['waiting', 'SET_UNAVAILABLE'])
    expect(harness.dialed).toHaveLength(1)
    harness.pass(1_000)
    expect(harness.dialed).toHaveLength(2)
  })

  it('moves to the given gateway within the given time, and sends open requests there', () => {
    const harness = new ClientHarness()
    const link = harness.online()
    harness.outbox.add(new Outgoing('p2p/a/b', 0, Buffer.from('x'), 60_000, () => {}))
    harness.core.pump()
    const [first] = link.sent.filter(({ kind }) => kind === 'SEND')
    link.events.onPacket(packet('RECONNECT', { withinMs: 2_000, addresses: ['tcp://three:1'] }))
    harness.pass(2_100)
    expect(link.closed).toBe(true)
    expect(harness.dialed).toHaveLength(2)
    expect(harness.last.address).toBe('tcp://three:1')
    const again = harness.online()
    const [second] = again.sent.filter(({ kind }) => kind === 'SEND')
    expect(second!.payload).toEqual(first!.payload)
  })

  it.each([true, undefined])('marks messages that have waited, if the cluster can (%s)', takes => {
    const harness = new ClientHarness()
    const add = (session: string): void => {
      harness.outbox.add(new Outgoing(session, 0, Buffer.from('x'), 60_000, () => {}))
      harness.core.pump()
    }
    const marks = () => harness.take(harness.last, 'SEND').map(one => one.payload.header?.deferred)
    add('group/first')
    const link = harness.online(60_000, takes)
    expect(marks()).toEqual([undefined])
    link.events.onClose(undefined)
    add('group/offline')
    harness.pass(1_000)
    harness.online(60_000, takes)
    add('group/online')
    const refused = harness.last.sent.at(-1)!
    expect(marks()).toEqual([takes, takes, undefined])
    harness.error(harness.last, refused, 'SET_UNAVAILABLE')
    harness.pass(1_000)
    expect(marks()).toEqual([takes])
  })

  it('reconnects to the last reported gateways', () => {
    const harness = new ClientHarness()
    const { events } = harness.online()
    events.onPacket(packet('GATEWAYS', { addresses: ['tcp://three:1'] }))
    events.onClose(undefined)
    harness.pass(1_000)
    expect(harness.last.address).toBe('tcp://three:1')
  })

  it('selects a gateway when none is given', () => {
    const harness = new ClientHarness()
    const { address, events } = harness.online()
    events.onPacket(packet('RECONNECT', { withinMs: 1, addresses: [] }))
    harness.pass(200)
    expect(harness.last.address).not.toBe(address)
  })

  it.each(['BAD_TOKEN', 'TOKEN_EXPIRED'] as const)(
    '%s ends it unless tokens can be fresh',
    code => {
      const fixed = new ClientHarness()
      fixed.error(fixed.open(), packet('CONNECT', {} as PayloadOf<'CONNECT'>), code)
      expect(fixed.states.at(-1)).toEqual(['failed', code])
      const fresh = new ClientHarness(true)
      fresh.error(fresh.open(), packet('CONNECT', {} as PayloadOf<'CONNECT'>), code)
      expect(fresh.states.at(-1)).toEqual(['waiting', code])
      fresh.pass(1_000)
      expect(fresh.dialed).toHaveLength(2)
    }
  )

  it('survives a failed token renewal', () => {
    const harness = new ClientHarness(true)
    harness.last.events.onClose(undefined)
    harness.token = new RingsetError('UNREACHABLE')
    harness.pass(2_000)
    expect(harness.dialed).toHaveLength(1)
    harness.token = 'again'
    harness.pass(5_000)
    expect(harness.dialed.length).toBeGreaterThan(1)
  })

  it('replaces a connection of an earlier run, even if the clock was set back', () => {
    const harness = new ClientHarness()
    const refusal = packet('KICK', { reason: 'same-device', by: undefined, connSeq: 70_000 })
    harness.open().events.onPacket(refusal)
    expect(harness.core.state).toBe('waiting')
    harness.pass(200)
    const link = harness.online()
    expect(harness.take(link, 'CONNECT')[0]!.payload.connSeq).toBe(70_001)
    // A later, higher connSeq belongs to a later run.
    link.events.onClose(undefined)
    harness.pass(300)
    harness.open().events.onPacket(refusal)
    expect(harness.core.state).toBe('kicked')
  })

  it('does not reconnect after it was kicked', () => {
    const harness = new ClientHarness()
    const link = harness.online()
    const ends: unknown[] = []
    harness.outbox.add(new Outgoing('s', 0, Buffer.alloc(0), 90_000, end => ends.push(end)))
    harness.core.pump()
    harness.core.request('HISTORY', { session: 's', from: 1, limit: 1 }, 1_000, end =>
      ends.push(end)
    )
    link.events.onPacket(packet('KICK', { reason: 'kicked', by: undefined, connSeq: 0 }))
    harness.pass(30_000)
    expect(harness.states.at(-1)).toEqual(['kicked', 'KICKED'])
    expect(harness.dialed).toHaveLength(1)
    expect(ends).toHaveLength(2)
    // The message was in flight and may have been stored, so it is cancelled with a reason.
    expect(ends[0]).toMatchObject({ code: 'CANCELLED', facts: { reason: 'KICKED' } })
    expect(ends[1]).toMatchObject({ code: 'KICKED' })
  })

  it('sends BYE', () => {
    const harness = new ClientHarness()
    const link = harness.online()
    harness.core.close()
    expect(harness.take(link, 'BYE')).toHaveLength(1)
    expect(link.closed).toBe(true)
    harness.pass(20_000)
    expect(harness.dialed).toHaveLength(1)
  })
})

describe('requests', () => {
  it('for history survive a reconnect, and end at their deadline', () => {
    const harness = new ClientHarness()
    const results: (Page | RingsetError)[] = []
    harness.core.request('HISTORY', { session: 's', from: 1, limit: 5 }, 5_000, result =>
      results.push(result)
    )
    const link = harness.online()
    expect(harness.take(link, 'HISTORY')).toHaveLength(1)
    link.events.onClose(undefined)
    harness.pass(300)
    const next = harness.online()
    const [again] = harness.take(next, 'HISTORY')
    next.events.onPacket(answer(again!, 'HISTORY_OK', page(1, 2)))
    next.events.onPacket(answer(again!, 'HISTORY_OK', page(1, 2)))
    expect(results).toHaveLength(1)
    harness.core.request('HISTORY', { session: 's', from: 1, limit: 5 }, 5_000, result =>
      results.push(result)
    )
    harness.error(next, harness.take(next, 'HISTORY')[0]!, 'FORBIDDEN')
    harness.core.request('HISTORY', { session: 's', from: 1, limit: 5 }, 5_000, result =>
      results.push(result)
    )
    harness.pass(5_100)
    expect(results.slice(1).map(result => (result as RingsetError).code)).toEqual([
      'FORBIDDEN',
      'TIMEOUT'
    ])
  })

  it('acknowledge pushes in batches', () => {
    const harness = new ClientHarness()
    const link = harness.online()
    harness.push(link, page(1, 2))
    harness.push(link, page(3, 3))
    harness.pass(200)
    expect(harness.take(link, 'PUSH_ACK')).toEqual([])
    harness.pass(100)
    const acks = harness.take(link, 'PUSH_ACK')
    expect(acks.map(({ payload }) => payload.cursors)).toEqual([[{ session: 's', msgid: 3 }]])
    harness.pass(1_000)
    expect(harness.take(link, 'PUSH_ACK')).toEqual([])
    harness.core.ticksRarely(true)
    harness.push(link, page(4, 4))
    expect(harness.take(link, 'PUSH_ACK')).toMatchObject([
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

  it('everything stored is delivered exactly once, in order', async () => {
    await fc.assert(
      fc.property(fc.array(event, { maxLength: 50 }), fc.nat(), (events, seed) => {
        const harness = new ClientHarness(false, seed)
        let stored = 0
        let link = harness.online()
        const served = (pageSize: number): void => {
          if (harness.core.state === 'connecting' && harness.last !== link) link = harness.online()
          for (const ping of harness.take(link, 'PING')) {
            const cursor = ping.payload.cursors[0]?.msgid ?? 0
            const to = Math.min(stored, cursor + pageSize)
            if (to > cursor) harness.push(link, page(cursor + 1, to))
            harness.pong(link, ping, to < stored)
          }
        }
        for (const event of events) {
          if (event.op === 'store') {
            stored++
            if (event.push) harness.push(link, page(stored, stored))
          } else if (event.op === 'push') {
            const to = Math.min(event.from + event.length - 1, stored)
            if (event.from <= to) harness.push(link, page(event.from, to))
          } else if (event.op === 'serve') served(event.pageSize)
          else if (event.op === 'die') link.events.onClose(new RingsetError('UNREACHABLE'))
          else harness.pass(event.ms)
          expect(harness.got).toEqual(Array.from({ length: harness.got.length }, (_, i) => i + 1))
        }
        // Run for two minutes without faults, which covers at least one heartbeat.
        for (let i = 0; i < 1_200; i++) {
          harness.pass(100)
          served(3)
        }
        expect(harness.got).toEqual(Array.from({ length: stored }, (_, i) => i + 1))
      }),
      { numRuns: 40 }
    )
  })
})
