import type { Packet } from '@ringset/protocol/packets'
import { ClientHarness, page } from '@ringset/test/support/client-harness.ts'
import { describe, expect, it } from 'vitest'
import { Outgoing } from './sending/outbox.ts'

describe('heartbeats', () => {
  it('have an interval that grows while the connection survives', () => {
    const harness = new ClientHarness(false, 0)
    const link = harness.online()
    harness.pong(link, harness.take(link, 'PING')[0]!)
    const intervals: number[] = []
    for (let i = 0; i < 4; i++) {
      const startMs = harness.now
      let ping: Packet<'PING'> | undefined
      while (!ping) {
        harness.pass(100)
        ping = harness.take(link, 'PING')[0]
      }
      intervals.push(Math.round((harness.now - startMs) / 1_000))
      harness.pong(link, ping)
    }
    expect(intervals).toEqual([30, 45, 60, 60])
  })

  it('of devices that connect together are spread', () => {
    const pingsByTens = new Map<number, number>()
    for (let seed = 1; seed <= 100; seed++) {
      const harness = new ClientHarness(false, seed)
      const link = harness.online(300_000)
      for (let tens = 0; tens < 40; tens++) {
        for (let second = 0; second < 10; second++) {
          for (const ping of harness.take(link, 'PING')) {
            harness.pong(link, ping)
            pingsByTens.set(tens, (pingsByTens.get(tens) ?? 0) + 1)
          }
          harness.pass(1_000)
        }
      }
    }
    // Between 100 and 400 s, the mean falls from 16 to 6 pings per ten seconds.
    const counts = Array.from({ length: 30 }, (_, i) => pingsByTens.get(10 + i) ?? 0)
    expect(Math.max(...counts)).toBeLessThan(30)
    expect(counts.filter(count => count === 0).length).toBeLessThan(2)
  })

  it('without a response end the connection and shorten the interval', () => {
    const harness = new ClientHarness(false, 0)
    const link = harness.online()
    harness.pong(link, harness.take(link, 'PING')[0]!)
    harness.pass(30_100)
    expect(harness.take(link, 'PING')).toHaveLength(1)
    harness.pass(10_100)
    expect(link.closed).toBe(true)
    harness.pass(1_000)
    const [ping] = harness.take(harness.online(), 'PING')
    expect(ping!.payload.intervalMs).toBe(24_000)
  })

  it.each([
    { idleMs: 60_000, isHidden: false, closes: 1 },
    { idleMs: 60_000, isHidden: true, closes: 2 },
    { idleMs: 20_000, isHidden: false, closes: 2 }
  ])('stay below the idle timeout of a proxy: %o', ({ idleMs, isHidden, closes }) => {
    const harness = new ClientHarness(false, 0)
    harness.core.ticksRarely(isHidden)
    let link = harness.online(300_000)
    let activeAtMs = harness.now
    for (let seconds = 0; seconds < 1_200; seconds++) {
      if (link !== harness.last) link = harness.online(300_000)
      for (const ping of harness.take(link, 'PING')) {
        if (isHidden) expect(ping.payload.intervalMs).toBeGreaterThanOrEqual(90_000)
        harness.pong(link, ping)
        activeAtMs = harness.now
      }
      harness.pass(1_000)
      if (harness.now - activeAtMs >= idleMs && !link.closed) link.events.onClose(undefined)
    }
    expect(harness.dialed).toHaveLength(closes + 1)
  })

  it('keep their interval when a gateway restarts', () => {
    const harness = new ClientHarness(false, 0)
    const link = harness.online()
    harness.pong(link, harness.take(link, 'PING')[0]!)
    harness.pass(15_000)
    link.events.onClose(undefined)
    harness.pass(5_000)
    expect(harness.take(harness.online(), 'PING')[0]!.payload.intervalMs).toBe(30_000)
  })

  it('check a connection at once after a pause, even while an earlier one has no response', () => {
    const harness = new ClientHarness(false, 0)
    const link = harness.online()
    harness.pong(link, harness.take(link, 'PING')[0]!)
    harness.pass(30_100)
    expect(harness.take(link, 'PING')).toHaveLength(1)
    harness.pass(1_000)
    harness.push(link, page(1, 1))
    harness.core.wake()
    harness.pass(700)
    expect(link.closed).toBe(true)
  })

  const send = (harness: ClientHarness): void => {
    harness.outbox.add(new Outgoing('s', 0, Buffer.alloc(0), harness.now + 60_000, () => {}))
    harness.core.pump()
  }
  const ask = (harness: ClientHarness): void => {
    harness.core.request('HISTORY', { session: 's', from: 1, limit: 1 }, 60_000, () => {})
  }

  it.each([
    ['a message', send],
    ['a history call', ask]
  ])('are sent early when %s gets no response', (_, request) => {
    const harness = new ClientHarness(false, 0)
    const link = harness.online()
    harness.pong(link, harness.take(link, 'PING')[0]!)
    harness.pass(30_100)
    harness.pong(link, harness.take(link, 'PING')[0]!)
    // The next heartbeat would follow after 45 s, and the missing response would be detected 10 s
    // later.
    harness.pass(25_000)
    request(harness)
    harness.pass(5_400)
    expect(harness.take(link, 'PING')).toEqual([])
    harness.pass(200)
    expect(harness.take(link, 'PING')).toHaveLength(1)
    harness.pass(9_700)
    expect(harness.take(link, 'PING')).toEqual([])
    expect(link.closed).toBe(false)
    harness.pass(700)
    expect(link.closed).toBe(true)
    expect(harness.dialed).toHaveLength(2)
  })

  it('are not sent early while data arrives, and only once per timeout', () => {
    const harness = new ClientHarness(false, 0)
    const link = harness.online()
    harness.pong(link, harness.take(link, 'PING')[0]!)
    ask(harness)
    harness.pass(4_000)
    harness.push(link, page(1, 1))
    harness.pass(4_000)
    expect(harness.take(link, 'PING')).toEqual([])
    ask(harness)
    harness.pass(5_600)
    const [ping] = harness.take(link, 'PING')
    harness.pong(link, ping!)
    harness.pass(29_000)
    expect(harness.take(link, 'PING')).toEqual([])
    harness.pass(1_100)
    expect(harness.take(link, 'PING')).toHaveLength(1)
  })

  it.each([5_000, 9_000])(
    'end a full connection, too, that falls silent after an answer every %i ms',
    everyMs => {
      const harness = new ClientHarness(false, 0)
      const link = harness.online()
      harness.pong(link, harness.take(link, 'PING')[0]!)
      link.full = true
      send(harness)
      for (let i = 1; i <= 4; i++) {
        harness.pass(everyMs)
        harness.push(link, page(i, i))
      }
      harness.pass(9_900)
      expect(link.closed).toBe(false)
      harness.pass(6_000)
      expect(link.closed).toBe(true)
      expect(harness.dialed).toHaveLength(2)
    }
  )

  it('continue immediately while there are more messages, and slowly without progress', () => {
    const harness = new ClientHarness(false, 0)
    const link = harness.online()
    const [first] = harness.take(link, 'PING')
    harness.push(link, page(1, 3))
    harness.pong(link, first!, true)
    const [second] = harness.take(link, 'PING')
    expect(second!.payload).toMatchObject({ share: 1, cursors: [{ session: 's', msgid: 3 }] })
    harness.pong(link, second!, true)
    expect(harness.take(link, 'PING')).toEqual([])
    harness.pass(400)
    expect(harness.take(link, 'PING')).toHaveLength(1)
  })

  it('are sent immediately for a gap, and repeated after an error', () => {
    const harness = new ClientHarness(false, 0)
    const link = harness.online()
    harness.pong(link, harness.take(link, 'PING')[0]!)
    harness.push(link, page(3, 3))
    const [ping] = harness.take(link, 'PING')
    expect(ping!.payload).toMatchObject({ share: 0, cursors: [{ session: 's', msgid: 0 }] })
    harness.push(link, page(4, 4))
    expect(harness.take(link, 'PING')).toEqual([])
    harness.error(link, ping!, 'TIMEOUT', 500)
    harness.pass(400)
    expect(harness.take(link, 'PING')).toEqual([])
    harness.pass(300)
    const [again] = harness.take(link, 'PING')
    harness.push(link, page(1, 4))
    harness.pong(link, again!)
    expect(harness.got).toEqual([1, 2, 3, 4])
    harness.pass(20_000)
    expect(harness.take(link, 'PING')).toEqual([])
  })
})
