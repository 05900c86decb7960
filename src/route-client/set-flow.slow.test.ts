import type { Packet } from '@ringset/protocol/packets'
import { hint, RouteHarness } from '@ringset/test/support/route-harness.ts'
import { describe, expect, it } from 'vitest'

type Sent = { to: string; packet: Packet }

/**
 * Simulates a set of three routers until all requests finish. The leader serves `perTurn` requests
 * every 10 ms, in order, and refuses new requests while `capacity` are queued. Returns the peak
 * queue length.
 */
function serve(
  harness: RouteHarness,
  leader: number,
  perTurn: number,
  capacity = Infinity
): number {
  const waiting: Sent[] = []
  let most = 0
  for (let turns = 0; harness.client.counters.pending > 0 && turns < 10_000; turns++) {
    for (const sent of harness.take()) {
      if (sent.to !== `router/s1/${leader}`)
        harness.error(sent, 'NOT_LEADER', { hint: hint(leader, 4) })
      else if (waiting.length >= capacity) harness.error(sent, 'OVERLOADED', { retryAfterMs: 20 })
      else waiting.push(sent)
    }
    most = Math.max(most, waiting.length)
    for (const sent of waiting.splice(0, perTurn)) harness.ok(sent)
    harness.pass(10)
  }
  return most
}

function burst(harness: RouteHarness, count: number, deadlineMs = 10_000): void {
  for (let i = 0; i < count; i++) harness.append(deadlineMs)
}

const succeeded = (harness: RouteHarness): number =>
  harness.results.filter(result => 'kind' in result && result.kind === 'APPEND_OK').length

describe('a burst of requests', () => {
  it('with an unknown leader costs a hop per follower, not per request', () => {
    const harness = new RouteHarness()
    burst(harness, 5_000)
    expect(harness.env.sent).toHaveLength(3)
    serve(harness, 2, 200)
    expect(succeeded(harness)).toBe(5_000)
    expect(harness.client.counters.extraHops).toBeLessThanOrEqual(2)
  })

  it('costs nothing more when the leader takes longer than the timeout of an attempt', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(2, 4))
    burst(harness, 5_000)
    serve(harness, 2, 7)
    expect(succeeded(harness)).toBe(5_000)
    expect(harness.client.counters.extraHops).toBe(0)
  })

  it.each([400, 1_000])('repeats few requests when the leader answers every %i ms', periodMs => {
    const harness = new RouteHarness()
    harness.client.learn(hint(2, 4))
    burst(harness, 5_000, 60_000)
    const waiting: Sent[] = []
    while (harness.client.counters.pending > 0) {
      for (const sent of harness.take()) {
        if (sent.to === 'router/s1/2') waiting.push(sent)
        else harness.error(sent, 'NOT_LEADER', { hint: hint(2, 4) })
      }
      if (harness.env.now % periodMs === 0)
        for (const sent of waiting.splice(0, 200)) harness.ok(sent)
      harness.pass(10)
    }
    expect(succeeded(harness)).toBe(5_000)
    expect(harness.client.counters.extraHops).toBeLessThan(100)
  })

  it('at five times the capacity spends the capacity on requests that end in time', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(2, 4))
    const waiting: Sent[] = []
    for (let turn = 0; turn < 800; turn++) {
      if (turn === 400) harness.results.length = 0
      burst(harness, 100, 2_000)
      waiting.push(...harness.take())
      for (const sent of waiting.splice(0, 20)) harness.ok(sent)
      harness.pass(10)
    }
    expect(succeeded(harness)).toBeGreaterThan(0.95 * 20 * 400)
    expect(waiting.length).toBeLessThan(20 * 50)
  })

  it('adapts to the capacity of the leader', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(2, 4))
    burst(harness, 5_000)
    serve(harness, 2, 20, 100)
    expect(succeeded(harness)).toBe(5_000)
    expect(harness.client.counters.extraHops).toBeLessThan(1_000)
  })

  it.each(['ROUTER_BEHIND', 'SLOT_SEALED'] as const)('resumes at full speed after %s', code => {
    const harness = new RouteHarness()
    harness.client.learn(hint(2, 4))
    burst(harness, 5_000)
    for (let turn = 0; turn < 50; turn++) {
      for (const sent of harness.take()) harness.error(sent, code, { retryAfterMs: 20 })
      harness.pass(10)
    }
    const servesFromMs = harness.env.now
    serve(harness, 2, 20)
    expect(succeeded(harness)).toBe(5_000)
    expect(harness.env.now - servesFromMs).toBeLessThan(1.1 * 2_500)
  })

  it('finds the next leader although refusals have spent the retry budget', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(2, 4))
    burst(harness, 5_000)
    for (let turn = 0; turn < 150; turn++) {
      const code = turn < 50 ? 'ROUTER_BEHIND' : 'NO_LEADER'
      for (const sent of harness.take()) harness.error(sent, code, { retryAfterMs: 20 })
      harness.pass(10)
    }
    const servesFromMs = harness.env.now
    serve(harness, 3, 200)
    expect(succeeded(harness)).toBe(5_000)
    expect(harness.env.now - servesFromMs).toBeLessThan(500)
  })

  it('delays the requests of one user, not those of others', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(2, 4))
    burst(harness, 1_000)
    const inFlight = harness.take()
    harness.append(10_000, 5, 'another')
    for (const sent of inFlight.slice(0, 2)) harness.ok(sent)
    const uids = harness.take().map(({ packet }) => 'uid' in packet.payload && packet.payload.uid)
    expect(uids).toContain('another')
  })

  it('uses more of a faster leader', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(2, 4))
    burst(harness, 5_000)
    expect(serve(harness, 2, 1_000)).toBeGreaterThan(500)
  })

  it('meets a new leader with one hop for what was in flight', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(1, 3))
    burst(harness, 5_000)
    const inFlight = harness.take().length
    harness.client.onPeer('router/s1/1', false)
    for (let turn = 0; turn < 50; turn++) {
      for (const sent of harness.take()) harness.error(sent, 'NO_LEADER', { retryAfterMs: 30 })
      harness.pass(10)
    }
    const { extraHops } = harness.client.counters
    expect(extraHops).toBeLessThan(60)
    serve(harness, 3, 200)
    expect(succeeded(harness)).toBe(5_000)
    expect(harness.client.counters.extraHops - extraHops).toBeLessThanOrEqual(inFlight + 2)
  })

  it('returns directly to a leader that has stalled until its link was closed', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(2, 4))
    burst(harness, 5_000)
    const inFlight = harness.take().length
    harness.client.onPeer('router/s1/2', false)
    harness.client.onPeer('router/s1/2', true)
    serve(harness, 2, 200)
    expect(succeeded(harness)).toBe(5_000)
    const probes = 3
    expect(harness.client.counters.extraHops).toBe(inFlight + probes)
  })

  it('leaves the unanswered requests of a dead leader to a few probes', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(1, 3))
    burst(harness, 100)
    harness.take()
    harness.pass(320)
    expect(harness.take().map(({ to }) => to)).not.toContain('router/s1/1')
    expect(harness.client.counters.extraHops).toBeLessThanOrEqual(3)
    harness.client.learn(hint(2, 4))
    serve(harness, 2, 200)
    expect(succeeded(harness)).toBe(100)
  })
})

describe('a request that was in the queue until its deadline', () => {
  it('certainly had no effect', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(1, 3))
    burst(harness, 1_000, 400)
    const inFlight = harness.take().length
    harness.pass(500)
    expect(harness.results).toHaveLength(1_000)
    const ends = new Map<string, number>()
    for (const result of harness.results) {
      const { code, outcome } = result as { code: string; outcome: string }
      ends.set(`${code} ${outcome}`, (ends.get(`${code} ${outcome}`) ?? 0) + 1)
    }
    expect(ends.get('TIMEOUT unknown')).toBe(inFlight)
    expect(ends.get('SET_UNAVAILABLE not-done')).toBe(1_000 - inFlight)
  })

  it('reports that the set has no leader, or that it is overloaded', () => {
    const without = new RouteHarness()
    burst(without, 10, 400)
    for (let turn = 0; turn < 50; turn++) {
      for (const sent of without.take()) without.error(sent, 'NOT_LEADER')
      without.pass(10)
    }
    const codes = without.results.map(result => (result as { code: string }).code)
    // Leave some slack, because the probes may still be unanswered at that moment.
    expect(codes.filter(code => code === 'NO_LEADER').length).toBeGreaterThanOrEqual(7)

    const busy = new RouteHarness()
    busy.client.learn(hint(2, 4))
    burst(busy, 1_000, 400)
    serve(busy, 2, 1)
    const refused = busy.results.filter(result => 'code' in result && result.code === 'OVERLOADED')
    expect(refused.length).toBeGreaterThan(600)
    expect(refused[0]).toMatchObject({ outcome: 'not-done' })
  })
})
