import { answer, packet } from '@ringset/protocol/packets'
import { hint, RouteHarness } from '@ringset/test/support/route-harness.ts'
import { oneSetTable, twoSetTable } from '@ringset/test/support/router-table.ts'
import { describe, expect, it } from 'vitest'

describe('a request without faults', () => {
  it('goes to the owner of the slot, stamped, in one hop', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(2, 4))
    harness.append()
    const sent = harness.one()
    expect(sent.to).toBe('router/s1/2')
    expect(sent.packet).toMatchObject({
      kind: 'APPEND',
      slot: 5,
      slotEpoch: 1,
      term: 4,
      bootId: 77,
      deadlineMs: 5_000
    })
    expect(sent.packet.sequence).toBeGreaterThan(0)
    harness.ok(sent)
    harness.pass(10_000)
    expect(harness.results).toHaveLength(1)
    expect(harness.results[0]).toMatchObject({ kind: 'APPEND_OK' })
    expect(harness.client.counters).toEqual({ requests: 1, sends: 1, extraHops: 0, pending: 0 })
  })

  it('remembers the replica that answered', () => {
    const harness = new RouteHarness()
    harness.append()
    const first = harness.one()
    harness.ok(first)
    for (let i = 0; i < 5; i++) {
      harness.append()
      const next = harness.one()
      expect(next.to).toBe(first.to)
      harness.ok(next)
    }
  })

  it('probes the replicas in turn while no leader is known', () => {
    const harness = new RouteHarness()
    for (let i = 0; i < 3; i++) harness.append()
    expect(new Set(harness.take().map(({ to }) => to)).size).toBe(3)
  })

  it('can be for a set instead of a slot', () => {
    const harness = new RouteHarness()
    const lease = { transferId: 't1', transferBootId: 1, connections: 0 }
    const results: unknown[] = []
    harness.client.request({ setId: 's1' }, 'RENEW', lease, {
      deadlineMs: 1_000,
      onDone: result => results.push(result)
    })
    const sent = harness.one()
    expect(sent.packet).toMatchObject({ slot: 0xffff, slotEpoch: 0 })
    harness.client.onPacket(sent.to, answer(sent.packet, 'RENEW_OK', { leaseMs: 5 }, 1))
    expect(results).toHaveLength(1)
  })
})

describe('leader hints', () => {
  it('are followed immediately, outside the budget, and the newest term wins', () => {
    const harness = new RouteHarness({ retryBurst: 0, retryFloorPerSecond: 0.001 })
    harness.client.learn(hint(1, 7))
    harness.append()
    harness.error(harness.one(), 'NOT_LEADER', { hint: hint(3, 8) })
    const second = harness.one()
    expect(second.to).toBe('router/s1/3')
    expect(second.packet.term).toBe(8)
    harness.ok(second, 8)
    harness.client.learn(hint(1, 7))
    expect(harness.client.leaderOf('s1')).toBe(3)
    harness.client.learn(hint(2, 9))
    expect(harness.client.leaderOf('s1')).toBe(2)
  })

  it('of an older term do not restore a deposed leader', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(1, 7))
    harness.append()
    harness.error(harness.one(), 'NOT_LEADER', { hint: hint(2, 6) })
    expect(harness.client.leaderOf('s1')).toBe(0)
    expect(harness.one().to).not.toBe('router/s1/1')
  })

  it('in a WELCOME count too', () => {
    const harness = new RouteHarness()
    const welcome = { nodeId: 'n', bootId: 1, endpoints: [], secretIds: [], hints: [hint(2, 3)] }
    expect(harness.client.onPacket('router/s1/2', packet('WELCOME', welcome))).toBe(true)
    expect(harness.client.leaderOf('s1')).toBe(2)
  })

  it('wake all requests that wait for a leader, and those at an older one', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(1, 2))
    harness.append()
    harness.append()
    const [first] = harness.take()
    harness.error(first!, 'NO_LEADER', { retryAfterMs: 1_000 })
    expect(harness.take()).toEqual([])
    harness.client.learn(hint(2, 3))
    expect(harness.take().map(({ to }) => to)).toEqual(['router/s1/2', 'router/s1/2'])
  })

  it('tries each other replica once before it waits, when the leader is unknown', () => {
    const harness = new RouteHarness()
    harness.append()
    const asked = [harness.one()]
    for (let i = 0; i < 2; i++) {
      harness.error(asked.at(-1)!, 'NOT_LEADER')
      asked.push(harness.one())
      expect(asked.at(-1)!.to).not.toBe(asked.at(-2)!.to)
    }
    harness.error(asked.at(-1)!, 'NOT_LEADER')
    harness.error(harness.one(), 'NOT_LEADER')
    expect(harness.take()).toEqual([])
  })
})

describe('the status matrix', () => {
  it.each(['STALE_SLOT', 'MOVED'] as const)(
    '%s with a newer table is routed again at once',
    code => {
      const harness = new RouteHarness()
      harness.append(5_000, 40)
      const first = harness.one()
      harness.view = twoSetTable(4)
      harness.error(first, code)
      const second = harness.one()
      expect(second.to).toMatch(/^router\/s2\//)
      expect(second.packet.sequence).toBe(first.packet.sequence)
      harness.ok(second)
      expect(harness.results).toHaveLength(1)
    }
  )

  it.each(['STALE_SLOT', 'MOVED'] as const)('%s with the same table backs off', code => {
    const harness = new RouteHarness()
    harness.append()
    harness.error(harness.one(), code)
    expect(harness.take()).toEqual([])
    harness.pass(100)
    expect(harness.one().to).toMatch(/^router\/s1\//)
  })

  it('a newer table resumes waiting requests', () => {
    const harness = new RouteHarness()
    harness.append(5_000, 40)
    harness.error(harness.one(), 'SLOT_SEALED', { retryAfterMs: 1_000 })
    harness.view = oneSetTable(4)
    harness.client.onTable()
    expect(harness.take()).toEqual([])
    harness.view = twoSetTable(5)
    harness.client.onTable()
    expect(harness.one().to).toMatch(/^router\/s2\//)
  })

  it.each(['SLOT_SEALED', 'ROUTER_BEHIND', 'NO_LEADER', 'OVERLOADED'] as const)(
    '%s waits at least for retryAfter',
    code => {
      const harness = new RouteHarness()
      harness.append()
      harness.error(harness.one(), code, { retryAfterMs: 200 })
      harness.pass(190)
      expect(harness.take()).toEqual([])
      harness.pass(220)
      const again = harness.one()
      harness.ok(again)
      expect(harness.results).toHaveLength(1)
    }
  )

  it.each(['FORBIDDEN', 'BAD_SESSION', 'DUPLICATE_EXPIRED', 'TRANSFER_EXPIRED'] as const)(
    '%s is final',
    code => {
      const harness = new RouteHarness()
      harness.append()
      harness.error(harness.one(), code)
      harness.pass(10_000)
      expect(harness.take()).toEqual([])
      expect(harness.results).toHaveLength(1)
      expect(harness.code).toBe(code)
    }
  )

  it('a code of a newer peer reads as INTERNAL and is final', () => {
    const harness = new RouteHarness()
    harness.append()
    const sent = harness.one()
    const payload = { code: 9_999, text: '', retryAfterMs: 0, hint: undefined }
    harness.client.onPacket(sent.to, answer(sent.packet, 'ERROR', payload))
    expect(harness.code).toBe('INTERNAL')
  })
})

describe('unknown outcomes', () => {
  it('PROPOSAL_DROPPED is repeated with the same id', () => {
    const harness = new RouteHarness()
    harness.append()
    const first = harness.one()
    harness.error(first, 'PROPOSAL_DROPPED', { retryAfterMs: 10 })
    harness.pass(50)
    const second = harness.one()
    expect(second.packet.sequence).toBe(first.packet.sequence)
    expect(second.packet.payload).toEqual(first.packet.payload)
  })

  it('a silent replica is replaced by another, and a late answer still counts, once', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(1, 2))
    harness.append()
    const first = harness.one()
    harness.pass(310)
    const second = harness.one()
    expect(second.to).not.toBe(first.to)
    harness.ok(first)
    harness.ok(first)
    expect(harness.results).toHaveLength(1)
  })

  it('a refusal after a timeout does not exclude that the message was stored', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(1, 2))
    harness.append()
    harness.take()
    harness.client.onPeer('router/s1/1', false)
    harness.error(harness.one(), 'DUPLICATE_EXPIRED')
    expect(harness.results).toMatchObject([
      { code: 'CANCELLED', outcome: 'unknown', facts: { reason: 'DUPLICATE_EXPIRED' } }
    ])
  })

  it('the loss of the link moves it to another replica immediately', () => {
    const harness = new RouteHarness()
    harness.client.learn(hint(1, 2))
    harness.append()
    expect(harness.one().to).toBe('router/s1/1')
    harness.client.onPeer('router/s1/1', false)
    const second = harness.one()
    expect(second.to).not.toBe('router/s1/1')
    // A follower with outdated information still names the failed leader.
    harness.error(second, 'NOT_LEADER', { hint: hint(1, 2) })
    expect(harness.take().map(({ to }) => to)).not.toContain('router/s1/1')
  })

  it('makes the deadline TIMEOUT, else it is the last certain refusal', () => {
    const silent = new RouteHarness()
    silent.append(1_000)
    silent.pass(1_100)
    expect(silent.code).toBe('TIMEOUT')

    const refused = new RouteHarness()
    refused.append(1_000)
    for (let i = 0; i < 200 && refused.results.length === 0; i++) {
      for (const sent of refused.take()) refused.error(sent, 'SLOT_SEALED', { retryAfterMs: 50 })
      refused.pass(10)
    }
    expect(refused.code).toBe('SLOT_SEALED')
  })
})
