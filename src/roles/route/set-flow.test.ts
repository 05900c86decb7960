import { describe, expect, it } from 'vitest'
import { hint, RouteBench } from '../../../test/support/route-bench.ts'
import type { Packet } from '../../protocol/packets/packet.ts'

type Sent = { to: string; packet: Packet }

/**
 * Plays a set of three routers until no request is left: the leader takes `perTurn` requests in 10
 * ms, in order, and refuses others while `capacity` wait. Returns the highest number that waited.
 */
function serve(bench: RouteBench, leader: number, perTurn: number, capacity = Infinity): number {
  const waiting: Sent[] = []
  let most = 0
  for (let turns = 0; bench.client.counters.pending > 0 && turns < 10_000; turns++) {
    for (const sent of bench.take()) {
      if (sent.to !== `router/s1/${leader}`)
        bench.error(sent, 'NOT_LEADER', { hint: hint(leader, 4) })
      else if (waiting.length >= capacity) bench.error(sent, 'OVERLOADED', { retryAfterMs: 20 })
      else waiting.push(sent)
    }
    most = Math.max(most, waiting.length)
    for (const sent of waiting.splice(0, perTurn)) bench.ok(sent)
    bench.pass(10)
  }
  return most
}

function burst(bench: RouteBench, count: number, deadlineMs = 10_000): void {
  for (let i = 0; i < count; i++) bench.append(deadlineMs)
}

const succeeded = (bench: RouteBench): number =>
  bench.results.filter(result => 'kind' in result && result.kind === 'APPEND_OK').length

describe('a burst of requests', () => {
  it('with an unknown leader costs a hop per follower, not per request', () => {
    const bench = new RouteBench()
    burst(bench, 5_000)
    expect(bench.env.sent).toHaveLength(3)
    serve(bench, 2, 200)
    expect(succeeded(bench)).toBe(5_000)
    expect(bench.client.counters.extraHops).toBeLessThanOrEqual(2)
  })

  it('costs nothing more when the leader takes longer than the timeout of an attempt', () => {
    const bench = new RouteBench()
    bench.client.learn(hint(2, 4))
    burst(bench, 5_000)
    serve(bench, 2, 7)
    expect(succeeded(bench)).toBe(5_000)
    expect(bench.client.counters.extraHops).toBe(0)
  })

  it.each([400, 1_000])('repeats few requests when the leader answers every %i ms', periodMs => {
    const bench = new RouteBench()
    bench.client.learn(hint(2, 4))
    burst(bench, 5_000, 60_000)
    const waiting: Sent[] = []
    while (bench.client.counters.pending > 0) {
      for (const sent of bench.take()) {
        if (sent.to === 'router/s1/2') waiting.push(sent)
        else bench.error(sent, 'NOT_LEADER', { hint: hint(2, 4) })
      }
      if (bench.env.now % periodMs === 0) for (const sent of waiting.splice(0, 200)) bench.ok(sent)
      bench.pass(10)
    }
    expect(succeeded(bench)).toBe(5_000)
    expect(bench.client.counters.extraHops).toBeLessThan(100)
  })

  it('at five times the capacity spends the capacity on requests that end in time', () => {
    const bench = new RouteBench()
    bench.client.learn(hint(2, 4))
    const waiting: Sent[] = []
    for (let turn = 0; turn < 800; turn++) {
      if (turn === 400) bench.results.length = 0
      burst(bench, 100, 2_000)
      waiting.push(...bench.take())
      for (const sent of waiting.splice(0, 20)) bench.ok(sent)
      bench.pass(10)
    }
    expect(succeeded(bench)).toBeGreaterThan(0.95 * 20 * 400)
    expect(waiting.length).toBeLessThan(20 * 50)
  })

  it('adapts to the capacity of the leader', () => {
    const bench = new RouteBench()
    bench.client.learn(hint(2, 4))
    burst(bench, 5_000)
    serve(bench, 2, 20, 100)
    expect(succeeded(bench)).toBe(5_000)
    expect(bench.client.counters.extraHops).toBeLessThan(1_000)
  })

  it('delays the requests of one user, not those of others', () => {
    const bench = new RouteBench()
    bench.client.learn(hint(2, 4))
    burst(bench, 1_000)
    const inFlight = bench.take()
    bench.append(10_000, 5, 'another')
    for (const sent of inFlight.slice(0, 2)) bench.ok(sent)
    const uids = bench.take().map(({ packet }) => 'uid' in packet.payload && packet.payload.uid)
    expect(uids).toContain('another')
  })

  it('uses more of a faster leader', () => {
    const bench = new RouteBench()
    bench.client.learn(hint(2, 4))
    burst(bench, 5_000)
    expect(serve(bench, 2, 1_000)).toBeGreaterThan(500)
  })

  it('meets a new leader with one hop for what was in flight', () => {
    const bench = new RouteBench()
    bench.client.learn(hint(1, 3))
    burst(bench, 5_000)
    const inFlight = bench.take().length
    bench.client.onPeer('router/s1/1', false)
    for (let turn = 0; turn < 50; turn++) {
      for (const sent of bench.take()) bench.error(sent, 'NO_LEADER', { retryAfterMs: 30 })
      bench.pass(10)
    }
    const { extraHops } = bench.client.counters
    expect(extraHops).toBeLessThan(60)
    serve(bench, 3, 200)
    expect(succeeded(bench)).toBe(5_000)
    expect(bench.client.counters.extraHops - extraHops).toBeLessThanOrEqual(inFlight + 2)
  })

  it('returns directly to a leader that has stalled until its link was closed', () => {
    const bench = new RouteBench()
    bench.client.learn(hint(2, 4))
    burst(bench, 5_000)
    const inFlight = bench.take().length
    bench.client.onPeer('router/s1/2', false)
    bench.client.onPeer('router/s1/2', true)
    serve(bench, 2, 200)
    expect(succeeded(bench)).toBe(5_000)
    const probes = 3
    expect(bench.client.counters.extraHops).toBe(inFlight + probes)
  })

  it('leaves the unanswered requests of a dead leader to a few probes', () => {
    const bench = new RouteBench()
    bench.client.learn(hint(1, 3))
    burst(bench, 100)
    bench.take()
    bench.pass(320)
    expect(bench.take().map(({ to }) => to)).not.toContain('router/s1/1')
    expect(bench.client.counters.extraHops).toBeLessThanOrEqual(3)
    bench.client.learn(hint(2, 4))
    serve(bench, 2, 200)
    expect(succeeded(bench)).toBe(100)
  })
})

describe('a request that was in the queue until its deadline', () => {
  it('certainly had no effect', () => {
    const bench = new RouteBench()
    bench.client.learn(hint(1, 3))
    burst(bench, 1_000, 400)
    const inFlight = bench.take().length
    bench.pass(500)
    expect(bench.results).toHaveLength(1_000)
    const ends = new Map<string, number>()
    for (const result of bench.results) {
      const { code, outcome } = result as { code: string; outcome: string }
      ends.set(`${code} ${outcome}`, (ends.get(`${code} ${outcome}`) ?? 0) + 1)
    }
    expect(ends.get('TIMEOUT unknown')).toBe(inFlight)
    expect(ends.get('SET_UNAVAILABLE not-done')).toBe(1_000 - inFlight)
  })

  it('reports that the set has no leader, or that it is overloaded', () => {
    const without = new RouteBench()
    burst(without, 10, 400)
    for (let turn = 0; turn < 50; turn++) {
      for (const sent of without.take()) without.error(sent, 'NOT_LEADER')
      without.pass(10)
    }
    const codes = without.results.map(result => (result as { code: string }).code)
    // The probes may be unanswered at that moment.
    expect(codes.filter(code => code === 'NO_LEADER').length).toBeGreaterThanOrEqual(7)

    const busy = new RouteBench()
    busy.client.learn(hint(2, 4))
    burst(busy, 1_000, 400)
    serve(busy, 2, 1)
    const refused = busy.results.filter(result => 'code' in result && result.code === 'OVERLOADED')
    expect(refused.length).toBeGreaterThan(600)
    expect(refused[0]).toMatchObject({ outcome: 'not-done' })
  })
})
