import { describe, expect, it } from 'vitest'
import { imTable, uidIn } from '../../../test/support/fake-im-table.ts'
import { FakeRoleEnv } from '../../../test/support/fake-role-env.ts'
import { noChanges, position } from '../../../test/support/heartbeats.ts'
import { type ErrorCode, errorCodes } from '../../base/error-codes/error-codes.ts'
import type { KindName, PayloadOf } from '../../protocol/packets/kinds.ts'
import { answer, type Packet, packet } from '../../protocol/packets/packet.ts'
import { p2pSession, parseSession } from '../../protocol/session.ts'
import { emptyTableView } from '../../protocol/table/compile-table.ts'
import { Logic } from './logic.ts'
import { defaultLogicLimits } from './logic-options.ts'

const asker = 'transfer/t1'

/** A logic `l1` of set `s1`; the test plays gateway and routers. */
class Bench {
  readonly env = new FakeRoleEnv('logic/l1', 66)
  view = imTable(2)
  readonly ann = uidIn(this.view, 's1', 'ann')
  readonly bob = uidIn(this.view, 's2', 'bob')
  readonly logic: Logic
  #sequence = 0

  constructor() {
    this.env.view = () => this.view
    this.logic = new Logic(this.env, {
      ...defaultLogicLimits,
      id: 'l1',
      setId: 's1',
      nodeId: 'n1',
      address: '127.0.0.1:7001',
      version: '1',
      arbiters: [],
      bodyLimitBytes: 100
    })
  }

  ask<K extends KindName>(kind: K, payload: PayloadOf<K>, deadlineMs = 1_000): number {
    const header = { bootId: 55, sequence: ++this.#sequence, deadlineMs }
    this.logic.onPacket(asker, packet(kind, payload, header) as Packet)
    return this.#sequence
  }

  submit(session: string, uid: string, body = Buffer.from('hi'), type = 0): number {
    return this.ask('APPEND', { session, uid, deviceId: 'd', clientMsgId: 1, type, body })
  }

  take<K extends KindName>(kind: K): { to: string; packet: Packet<K> }[] {
    const taken = this.env.sent.filter(({ packet: one }) => one.kind === kind)
    for (const packet of taken) this.env.sent.splice(this.env.sent.indexOf(packet), 1)
    return taken as unknown as { to: string; packet: Packet<K> }[]
  }

  /** The code of the one ERROR that the caller got. */
  refusal(sequence: number): ErrorCode | undefined {
    const [error] = this.take('ERROR')
    if (!error) return undefined
    expect(error).toMatchObject({ to: asker, packet: { bootId: 55, sequence } })
    const codes = Object.keys(errorCodes) as ErrorCode[]
    return codes.find(code => errorCodes[code].number === error.packet.payload.code)
  }

  pass(ms: number): void {
    for (const end = this.env.now + ms; this.env.now < end; ) {
      this.env.now += 10
      this.logic.tick()
    }
  }
}

describe('APPEND', () => {
  it('goes to the home of the session, and the result is returned', () => {
    const bench = new Bench()
    const session = p2pSession(bench.ann, bench.bob)
    const sequence = bench.submit(session, bench.ann)
    const [append] = bench.take('APPEND')
    const slot = bench.view.slotOf(parseSession(session).routingKey)
    expect(append!.to.startsWith(`router/${bench.view.owner(slot)!.setId}/`)).toBe(true)
    expect(append!.packet.slot).toBe(slot)
    const payload = { msgid: 4, duplicate: false, atMs: 8 }
    bench.logic.onPacket(append!.to, answer(append!.packet, 'APPEND_OK', payload))
    const [ok] = bench.take('APPEND_OK')
    expect(ok).toMatchObject({ to: asker, packet: { bootId: 55, sequence, payload } })
  })

  it('is only for members, within the limits, and for well-formed sessions', () => {
    const bench = new Bench()
    const session = p2pSession(bench.ann, bench.bob)
    expect(bench.refusal(bench.submit(session, 'eve'))).toBe('FORBIDDEN')
    expect(bench.refusal(bench.submit('p2p/b/a', 'a'))).toBe('BAD_SESSION')
    expect(bench.refusal(bench.submit('p2p//a', 'a'))).toBe('BAD_SESSION')
    expect(bench.refusal(bench.submit('room/x', 'a'))).toBe('BAD_SESSION')
    const large = Buffer.alloc(101)
    expect(bench.refusal(bench.submit(session, bench.ann, large))).toBe('BODY_TOO_LARGE')
    expect(bench.refusal(bench.submit(session, bench.ann, Buffer.alloc(1), 3))).toBe('BAD_PACKET')
    const latin1 = Buffer.from('grüße', 'latin1')
    expect(bench.refusal(bench.submit(session, bench.ann, latin1, 0))).toBe('BAD_PACKET')
    expect(bench.refusal(bench.submit(session, bench.ann, latin1, 2))).toBe('BAD_PACKET')
    expect(bench.take('APPEND')).toEqual([])
  })

  it("answers before the caller's timeout", () => {
    const bench = new Bench()
    const sequence = bench.submit(p2pSession(bench.ann, bench.bob), bench.ann)
    bench.pass(890)
    expect(bench.refusal(sequence)).toBeUndefined()
    bench.pass(60)
    expect(bench.refusal(sequence)).toBe('TIMEOUT')
  })
})

describe('SIGNAL', () => {
  it("goes to a router of the other member's set, once and without an answer", () => {
    const bench = new Bench()
    const session = p2pSession(bench.ann, bench.bob)
    const signal = { uid: bench.ann, session, name: 'typing' }
    bench.ask('SIGNAL', signal)
    bench.ask('SIGNAL', { ...signal, uid: 'eve' })
    const [sent, ...others] = bench.take('SIGNAL')
    expect(others).toEqual([])
    expect(sent!.to).toMatch(/^router\/s2\//)
    expect(sent!.packet.payload).toEqual(signal)
    bench.pass(3_000)
    expect(bench.env.sent.filter(({ to }) => to === asker)).toEqual([])
    expect(bench.take('SIGNAL')).toEqual([])
  })
})

describe('presence', () => {
  const route = {
    deviceId: 'd',
    class: 'web' as const,
    transferId: 't1',
    transferBootId: 5,
    connId: 6,
    connSeq: 7,
    sinceMs: 8
  }

  it("is registered and unregistered in the user's set", () => {
    const bench = new Bench()
    bench.ask('REGISTER', { uid: bench.ann, route, issuedAtMs: 1 })
    const [register] = bench.take('REGISTER')
    expect(register!.packet).toMatchObject({
      slot: bench.view.slotOf(bench.ann),
      payload: { uid: bench.ann, route }
    })
    bench.logic.onPacket(
      register!.to,
      answer(register!.packet, 'REGISTER_OK', { newerConnSeq: 0, position })
    )
    expect(bench.take('REGISTER_OK')).toHaveLength(1)
    bench.ask('UNREGISTER', { uid: bench.ann, route })
    const [unregister] = bench.take('UNREGISTER')
    const removed = answer(unregister!.packet, 'UNREGISTER_OK', { removed: false })
    bench.logic.onPacket(unregister!.to, removed)
    expect(bench.take('UNREGISTER_OK')).toHaveLength(1)
  })

  it('of a user of another set is refused', () => {
    const bench = new Bench()
    expect(bench.refusal(bench.ask('REGISTER', { uid: bench.bob, route, issuedAtMs: 1 }))).toBe(
      'MOVED'
    )
  })
})

describe('reading', () => {
  it("goes to the home of the session, and only to the user's sessions", () => {
    const bench = new Bench()
    const session = p2pSession(bench.ann, bench.bob)
    const home = bench.view.owner(bench.view.slotOf(parseSession(session).routingKey))!.setId
    const range = { session, from: 1, limit: 5_000, copy: false }
    bench.ask('HISTORY_READ', { ...range, uid: bench.ann })
    const [read] = bench.take('HISTORY_READ')
    expect(read!.to.startsWith(`router/${home}/`)).toBe(true)
    expect(read!.packet.payload.limit).toBe(1_000)
    const page = { session, first: 1, latest: 0, messages: [], stale: false }
    bench.logic.onPacket(read!.to, answer(read!.packet, 'HISTORY_READ_OK', page))
    expect(bench.take('HISTORY_READ_OK')[0]!.packet.payload).toEqual(page)
    expect(bench.refusal(bench.ask('HISTORY_READ', { ...range, uid: 'eve' }))).toBe('FORBIDDEN')
  })
})

describe('a logic', () => {
  it('without a table returns a retryable error', () => {
    const bench = new Bench()
    bench.view = emptyTableView
    expect(bench.refusal(bench.submit('p2p/a/b', 'a'))).toBe('NO_TABLE')
  })

  it('that stops refuses new requests and finishes the old ones', () => {
    const bench = new Bench()
    bench.submit(p2pSession(bench.ann, bench.bob), bench.ann)
    expect(bench.logic.stopping()).toBe(false)
    const late = bench.submit(p2pSession(bench.ann, bench.bob), bench.ann)
    expect(bench.refusal(late)).toBe('UNREACHABLE')
    const [append] = bench.take('APPEND')
    const payload = { msgid: 1, duplicate: false, atMs: 1 }
    bench.logic.onPacket(append!.to, answer(append!.packet, 'APPEND_OK', payload))
    expect(bench.logic.stopping()).toBe(true)
    expect(bench.take('APPEND_OK')).toHaveLength(1)
  })

  it('ignores packets that are not for it', () => {
    const bench = new Bench()
    bench.logic.onPacket('router/s1/1', packet('DELIVER', { transferBootId: 1, items: [] }))
    bench.logic.onPacket(
      'router/s1/1',
      packet('APPEND_OK', { msgid: 1, duplicate: false, atMs: 1 })
    )
    expect(bench.take('ERROR')).toEqual([])
    expect(bench.env.counts.get('logic_stray_packets_total')).toBe(2)
  })

  it('passes the cursors of a device to the set of its user, and returns the pages', () => {
    const bench = new Bench()
    const cursors = [{ session: p2pSession(bench.ann, bench.bob), msgid: 3 }]
    bench.ask('SYNC', {
      uid: bench.ann,
      share: 1,
      cursors,
      fromNewest: false,
      position: undefined,
      skip: 0
    })
    const [sync] = bench.take('SYNC')
    expect(sync!.to).toMatch(/^router\/s1\//)
    expect(sync!.packet.payload).toMatchObject({ share: 1, cursors, fromNewest: false })
    const pages = { pages: [], more: false, ...noChanges, next: 0, costBytes: 0 }
    bench.logic.onPacket(sync!.to, answer(sync!.packet, 'SYNC_OK', pages))
    expect(bench.take('SYNC_OK')).toHaveLength(1)
  })
})
