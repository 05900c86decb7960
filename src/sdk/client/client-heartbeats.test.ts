import { describe, expect, it } from 'vitest'
import { ClientBench, page } from '../../../test/support/client-bench.ts'
import type { Packet } from '../../protocol/packets/packet.ts'
import { Outgoing } from './sending/outbox.ts'

describe('heartbeats', () => {
  it('have an interval that grows while the connection survives', () => {
    const bench = new ClientBench(false, 0)
    const link = bench.online()
    bench.pong(link, bench.take(link, 'PING')[0]!)
    const intervals: number[] = []
    for (let i = 0; i < 4; i++) {
      const startMs = bench.now
      let ping: Packet<'PING'> | undefined
      while (!ping) {
        bench.pass(100)
        ping = bench.take(link, 'PING')[0]
      }
      intervals.push(Math.round((bench.now - startMs) / 1_000))
      bench.pong(link, ping)
    }
    expect(intervals).toEqual([30, 45, 60, 60])
  })

  it('of devices that connect together are spread', () => {
    const pingsByTens = new Map<number, number>()
    for (let seed = 1; seed <= 100; seed++) {
      const bench = new ClientBench(false, seed)
      const link = bench.online(300_000)
      for (let tens = 0; tens < 40; tens++) {
        for (let second = 0; second < 10; second++) {
          for (const ping of bench.take(link, 'PING')) {
            bench.pong(link, ping)
            pingsByTens.set(tens, (pingsByTens.get(tens) ?? 0) + 1)
          }
          bench.pass(1_000)
        }
      }
    }
    // From 100 to 400 s, the mean falls from 16 to 6 in ten seconds.
    const counts = Array.from({ length: 30 }, (_, i) => pingsByTens.get(10 + i) ?? 0)
    expect(Math.max(...counts)).toBeLessThan(30)
    expect(counts.filter(count => count === 0).length).toBeLessThan(2)
  })

  it('without a response end the connection and shorten the interval', () => {
    const bench = new ClientBench(false, 0)
    const link = bench.online()
    bench.pong(link, bench.take(link, 'PING')[0]!)
    bench.pass(30_100)
    expect(bench.take(link, 'PING')).toHaveLength(1)
    bench.pass(10_100)
    expect(link.closed).toBe(true)
    bench.pass(1_000)
    const [ping] = bench.take(bench.online(), 'PING')
    expect(ping!.payload.intervalMs).toBe(24_000)
  })

  it.each([
    { idleMs: 60_000, isHidden: false, closes: 1 },
    { idleMs: 60_000, isHidden: true, closes: 2 },
    { idleMs: 20_000, isHidden: false, closes: 2 }
  ])('stay below the idle timeout of a proxy: %o', ({ idleMs, isHidden, closes }) => {
    const bench = new ClientBench(false, 0)
    bench.core.ticksRarely(isHidden)
    let link = bench.online(300_000)
    let activeAtMs = bench.now
    for (let seconds = 0; seconds < 1_200; seconds++) {
      if (link !== bench.last) link = bench.online(300_000)
      for (const ping of bench.take(link, 'PING')) {
        if (isHidden) expect(ping.payload.intervalMs).toBeGreaterThanOrEqual(90_000)
        bench.pong(link, ping)
        activeAtMs = bench.now
      }
      bench.pass(1_000)
      if (bench.now - activeAtMs >= idleMs && !link.closed) link.events.onClose(undefined)
    }
    expect(bench.dialed).toHaveLength(closes + 1)
  })

  it('keep their interval when a gateway restarts', () => {
    const bench = new ClientBench(false, 0)
    const link = bench.online()
    bench.pong(link, bench.take(link, 'PING')[0]!)
    bench.pass(15_000)
    link.events.onClose(undefined)
    bench.pass(5_000)
    expect(bench.take(bench.online(), 'PING')[0]!.payload.intervalMs).toBe(30_000)
  })

  it('check a connection at once after a pause, also while an earlier one has no response', () => {
    const bench = new ClientBench(false, 0)
    const link = bench.online()
    bench.pong(link, bench.take(link, 'PING')[0]!)
    bench.pass(30_100)
    expect(bench.take(link, 'PING')).toHaveLength(1)
    bench.pass(1_000)
    bench.push(link, page(1, 1))
    bench.core.wake()
    bench.pass(700)
    expect(link.closed).toBe(true)
  })

  const send = (bench: ClientBench): void => {
    bench.outbox.add(new Outgoing('s', 0, Buffer.alloc(0), bench.now + 60_000, () => {}))
    bench.core.pump()
  }
  const ask = (bench: ClientBench): void => {
    bench.core.request('HISTORY', { session: 's', from: 1, limit: 1 }, 60_000, () => {})
  }

  it.each([
    ['a message', send],
    ['a history call', ask]
  ])('are sent early when %s gets no response', (_, request) => {
    const bench = new ClientBench(false, 0)
    const link = bench.online()
    bench.pong(link, bench.take(link, 'PING')[0]!)
    bench.pass(30_100)
    bench.pong(link, bench.take(link, 'PING')[0]!)
    // The next heartbeat would follow after 45 s, and the missing response would be detected 10 s
    // later.
    bench.pass(25_000)
    request(bench)
    bench.pass(5_400)
    expect(bench.take(link, 'PING')).toEqual([])
    bench.pass(200)
    expect(bench.take(link, 'PING')).toHaveLength(1)
    bench.pass(9_700)
    expect(bench.take(link, 'PING')).toEqual([])
    expect(link.closed).toBe(false)
    bench.pass(700)
    expect(link.closed).toBe(true)
    expect(bench.dialed).toHaveLength(2)
  })

  it('are not sent early while data arrives, and only once per timeout', () => {
    const bench = new ClientBench(false, 0)
    const link = bench.online()
    bench.pong(link, bench.take(link, 'PING')[0]!)
    ask(bench)
    bench.pass(4_000)
    bench.push(link, page(1, 1))
    bench.pass(4_000)
    expect(bench.take(link, 'PING')).toEqual([])
    ask(bench)
    bench.pass(5_600)
    const [ping] = bench.take(link, 'PING')
    bench.pong(link, ping!)
    bench.pass(29_000)
    expect(bench.take(link, 'PING')).toEqual([])
    bench.pass(1_100)
    expect(bench.take(link, 'PING')).toHaveLength(1)
  })

  it.each([5_000, 9_000])(
    'end a full connection, too, that falls silent after an answer every %i ms',
    everyMs => {
      const bench = new ClientBench(false, 0)
      const link = bench.online()
      bench.pong(link, bench.take(link, 'PING')[0]!)
      link.full = true
      send(bench)
      for (let i = 1; i <= 4; i++) {
        bench.pass(everyMs)
        bench.push(link, page(i, i))
      }
      bench.pass(9_900)
      expect(link.closed).toBe(false)
      bench.pass(6_000)
      expect(link.closed).toBe(true)
      expect(bench.dialed).toHaveLength(2)
    }
  )

  it('continue immediately while there are more messages, and slowly without progress', () => {
    const bench = new ClientBench(false, 0)
    const link = bench.online()
    const [first] = bench.take(link, 'PING')
    bench.push(link, page(1, 3))
    bench.pong(link, first!, true)
    const [second] = bench.take(link, 'PING')
    expect(second!.payload).toMatchObject({ share: 1, cursors: [{ session: 's', msgid: 3 }] })
    bench.pong(link, second!, true)
    expect(bench.take(link, 'PING')).toEqual([])
    bench.pass(400)
    expect(bench.take(link, 'PING')).toHaveLength(1)
  })

  it('are sent immediately for a gap, and repeated after an error', () => {
    const bench = new ClientBench(false, 0)
    const link = bench.online()
    bench.pong(link, bench.take(link, 'PING')[0]!)
    bench.push(link, page(3, 3))
    const [ping] = bench.take(link, 'PING')
    expect(ping!.payload).toMatchObject({ share: 0, cursors: [{ session: 's', msgid: 0 }] })
    bench.push(link, page(4, 4))
    expect(bench.take(link, 'PING')).toEqual([])
    bench.error(link, ping!, 'TIMEOUT', 500)
    bench.pass(400)
    expect(bench.take(link, 'PING')).toEqual([])
    bench.pass(300)
    const [again] = bench.take(link, 'PING')
    bench.push(link, page(1, 4))
    bench.pong(link, again!)
    expect(bench.got).toEqual([1, 2, 3, 4])
    bench.pass(20_000)
    expect(bench.take(link, 'PING')).toEqual([])
  })
})
