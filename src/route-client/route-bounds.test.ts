import { type ErrorCode, errorCodes } from '@ringset/base'
import { answer, type Packet } from '@ringset/protocol/packets'
import { emptyTableView } from '@ringset/routing-table/testing'
import { hint, RouteHarness } from '@ringset/test/support/route-harness.ts'
import { oneSetTable, twoSetTable } from '@ringset/test/support/router-table.ts'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'

describe('bounds', () => {
  it('a request without a table waits for one', () => {
    const harness = new RouteHarness()
    harness.view = emptyTableView
    harness.append()
    expect(harness.take()).toEqual([])
    harness.view = oneSetTable(1)
    harness.client.onTable()
    harness.ok(harness.one())
    expect(harness.results).toHaveLength(1)
  })

  it('ends with NO_TABLE or UNREACHABLE when nothing was ever sent', () => {
    const harness = new RouteHarness()
    harness.view = emptyTableView
    harness.append(500)
    harness.pass(600)
    expect(harness.code).toBe('NO_TABLE')

    const cut = new RouteHarness()
    for (const id of [1, 2, 3]) cut.env.unreachable.add(`router/s1/${id}`)
    cut.append(500)
    cut.pass(600)
    expect(cut.code).toBe('UNREACHABLE')
  })

  it('refuses requests above the limits, and finishes all others exactly once', () => {
    const harness = new RouteHarness({ maxPending: 2 })
    for (let i = 0; i < 3; i++) harness.append(400)
    expect(harness.results).toHaveLength(1)
    expect(harness.code).toBe('OVERLOADED')
    harness.pass(1_000)
    expect(harness.results).toHaveLength(3)
    expect(harness.client.counters.pending).toBe(0)
    harness.client.cancelAll()
    expect(harness.results).toHaveLength(3)
  })

  it('lets a set that does not answer use only its own share', () => {
    const harness = new RouteHarness({ maxPending: 10, maxPendingPerSet: 2 })
    harness.view = twoSetTable()
    const slotOf = (setId: string): number => {
      const { slotCount } = harness.view.table!
      for (let slot = 0; slot < slotCount; slot++) {
        if (harness.view.owner(slot)?.setId === setId) return slot
      }
      throw new Error(`no slot of ${setId}`)
    }
    for (let i = 0; i < 3; i++) harness.append(400, slotOf('s1'))
    expect(harness.code).toBe('OVERLOADED')
    harness.append(400, slotOf('s2'))
    expect(harness.results).toHaveLength(1)
    harness.pass(1_000)
    expect(harness.results).toHaveLength(4)
    harness.append(400, slotOf('s1'))
    expect(harness.results).toHaveLength(4)
  })

  it('limits blind retries to a tenth of the sends, plus a small floor', () => {
    const harness = new RouteHarness({ retryBurst: 10, retryFloorPerSecond: 20 })
    harness.client.learn(hint(1, 2))
    const requests = 200
    for (let i = 0; i < requests; i++) harness.append(4_000)
    harness.take()
    // The leader answers only requests sent from now on: the others are lost.
    let retries = 0
    for (let turn = 0; turn < 39; turn++) {
      harness.append()
      const sent = harness.take()
      harness.ok(sent.at(-1)!)
      retries += sent.length - 1
      harness.pass(100)
    }
    expect(retries).toBeGreaterThan(20)
    expect(retries).toBeLessThanOrEqual(10 + (requests + 39) / 10 + 4 * 20)
    harness.pass(200)
    expect(harness.results).toHaveLength(requests + 39)
  })

  it('allows retries for a single client', () => {
    const harness = new RouteHarness()
    harness.append(3_000)
    harness.pass(2_000)
    expect(harness.take().length).toBeGreaterThan(2)
  })

  it('never exceeds its deadline by more than a tick', () => {
    const harness = new RouteHarness()
    harness.append(1_234)
    harness.pass(1_250)
    expect(harness.results).toHaveLength(1)
  })

  it('tolerates a table without the set', () => {
    const harness = new RouteHarness()
    const view = oneSetTable(9)
    harness.view = Object.assign(Object.create(view), {
      table: view.table,
      epoch: 9,
      owner: () => ({ setId: 'gone', slotEpoch: 9 }),
      set: () => undefined
    })
    harness.append(300)
    harness.pass(400)
    expect(harness.code).toBe('SET_UNAVAILABLE')
  })

  it('ignores answers to an earlier start and to other clients', () => {
    const harness = new RouteHarness()
    harness.append()
    const sent = harness.one()
    const alien = { ...sent.packet, bootId: 5 }
    const payload = { msgid: 1, duplicate: false, atMs: 1 }
    expect(harness.client.onPacket(sent.to, answer(alien, 'APPEND_OK', payload))).toBe(false)
    const other = { ...sent.packet, sequence: 99 }
    expect(harness.client.onPacket(sent.to, answer(other, 'APPEND_OK', payload))).toBe(false)
    expect(harness.client.onPacket(sent.to, answer(sent.packet, 'RENEW_OK', { leaseMs: 1 }))).toBe(
      false
    )
    expect(harness.results).toHaveLength(0)
  })
})

describe('under random faults', () => {
  const event = fc.oneof(
    fc.record({ op: fc.constant('request' as const), ms: fc.integer({ min: 1, max: 3_000 }) }),
    fc.record({ op: fc.constant('ok' as const), at: fc.nat(30) }),
    fc.record({
      op: fc.constant('error' as const),
      at: fc.nat(30),
      code: fc.constantFrom(...(Object.keys(errorCodes) as ErrorCode[])),
      retryAfterMs: fc.nat(500),
      replicaId: fc.nat(4),
      term: fc.nat(9)
    }),
    fc.record({ op: fc.constant('peer' as const), replicaId: fc.nat(4), up: fc.boolean() }),
    fc.record({ op: fc.constant('table' as const), both: fc.boolean() }),
    fc.record({ op: fc.constant('pass' as const), ms: fc.nat(800) })
  )

  it('every request ends exactly once, by its deadline, under one id', async () => {
    await fc.assert(
      fc.property(fc.array(event, { maxLength: 80 }), events => {
        const harness = new RouteHarness()
        const sent: { to: string; packet: Packet }[] = []
        const ends: number[] = []
        let epoch = 3
        for (const step of events) {
          sent.push(...harness.take())
          const target = 'at' in step ? sent[step.at % Math.max(sent.length, 1)] : undefined
          if (step.op === 'request') {
            const number = ends.push(0) - 1
            const message = { session: 's', uid: 'u', deviceId: 'd', clientMsgId: number, type: 0 }
            harness.client.request(
              { slot: 40 },
              'APPEND',
              { ...message, body: Buffer.alloc(0) },
              {
                deadlineMs: step.ms,
                onDone: () => ends[number]!++
              }
            )
          } else if (step.op === 'ok' && target) harness.ok(target)
          else if (step.op === 'error' && target) {
            const { code, retryAfterMs } = step
            harness.error(target, code, { retryAfterMs, hint: hint(step.replicaId, step.term) })
          } else if (step.op === 'peer') {
            harness.client.onPeer(`router/s1/${step.replicaId}`, step.up)
          } else if (step.op === 'table') {
            harness.view = step.both ? twoSetTable(++epoch) : oneSetTable(++epoch)
            harness.client.onTable()
          } else if (step.op === 'pass') harness.pass(step.ms)
          for (const count of ends) expect(count).toBeLessThanOrEqual(1)
        }
        harness.pass(3_100)
        expect(ends.every(count => count === 1)).toBe(true)
        expect(harness.client.counters.pending).toBe(0)
        const ids = new Map<number, number>()
        for (const { packet: one } of [...sent, ...harness.take()] as {
          packet: Packet<'APPEND'>
        }[]) {
          const { clientMsgId } = one.payload
          expect(ids.get(clientMsgId) ?? one.sequence).toBe(one.sequence)
          ids.set(clientMsgId, one.sequence)
        }
      })
    )
  })
})
