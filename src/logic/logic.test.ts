import { type ErrorCode, errorCodes } from '@ringset/base'
import { p2pSession, parseSession } from '@ringset/protocol'
import { encodeBody } from '@ringset/protocol/content'
import {
  answer,
  blankChange,
  type KindName,
  type Packet,
  type PayloadOf,
  packet,
  prices,
  workOf
} from '@ringset/protocol/packets'
import type { Hook } from '@ringset/protocol/server'
import { emptyTableView } from '@ringset/routing-table/testing'
import { imTable, uidIn } from '@ringset/test/support/fake-im-table.ts'
import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { noChanges, position } from '@ringset/test/support/heartbeats.ts'
import { describe, expect, it } from 'vitest'
import { Logic } from './logic.ts'
import { defaultLogicLimits } from './logic-options.ts'

const asker = 'transfer/t1'

/** A logic `l1` of set `s1`; the test acts as gateway and routers. */
class Harness {
  readonly env = new FakeRoleEnv('logic/l1', 66)
  view = imTable(2)
  readonly ann = uidIn(this.view, 's1', 'ann')
  readonly bob = uidIn(this.view, 's2', 'bob')
  readonly logic: Logic
  #sequence = 0

  constructor(hook?: Hook) {
    this.env.view = () => this.view
    this.logic = new Logic(
      this.env,
      {
        ...defaultLogicLimits,
        id: 'l1',
        setId: 's1',
        nodeId: 'n1',
        address: '127.0.0.1:7001',
        version: '1',
        arbiters: [],
        bodyLimitBytes: 100
      },
      hook
    )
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

  /** Returns the code of the ERROR packet that the caller received, if any. */
  refusal(sequence: number): ErrorCode | undefined {
    const [error] = this.take('ERROR')
    if (!error) return undefined
    expect(error).toMatchObject({ to: asker, packet: { bootId: 55, sequence } })
    const codes = Object.keys(errorCodes) as ErrorCode[]
    return codes.find(code => errorCodes[code].number === error.packet.payload.code)
  }

  pass(ms: number): void {
    for (const end = this.env.now + ms; this.env.now < end;) {
      this.env.now += 10
      this.logic.tick()
    }
  }
}

describe('APPEND', () => {
  it('goes to the home of the session, and the result is returned', () => {
    const harness = new Harness()
    const session = p2pSession(harness.ann, harness.bob)
    const sequence = harness.submit(session, harness.ann)
    const [append] = harness.take('APPEND')
    const slot = harness.view.slotOf(parseSession(session).routingKey)
    expect(append!.to.startsWith(`router/${harness.view.owner(slot)!.setId}/`)).toBe(true)
    expect(append!.packet.slot).toBe(slot)
    const payload = { msgid: 4, duplicate: false, atMs: 8 }
    harness.logic.onPacket(append!.to, answer(append!.packet, 'APPEND_OK', payload))
    const [ok] = harness.take('APPEND_OK')
    expect(ok).toMatchObject({ to: asker, packet: { bootId: 55, sequence, payload } })
  })

  it('is only for members, within the limits, and for well-formed sessions', () => {
    const harness = new Harness()
    const session = p2pSession(harness.ann, harness.bob)
    expect(harness.refusal(harness.submit(session, 'eve'))).toBe('FORBIDDEN')
    expect(harness.refusal(harness.submit('p2p/b/a', 'a'))).toBe('BAD_SESSION')
    expect(harness.refusal(harness.submit('p2p//a', 'a'))).toBe('BAD_SESSION')
    expect(harness.refusal(harness.submit('room/x', 'a'))).toBe('BAD_SESSION')
    const large = Buffer.alloc(101)
    expect(harness.refusal(harness.submit(session, harness.ann, large))).toBe('BODY_TOO_LARGE')
    expect(harness.refusal(harness.submit(session, harness.ann, Buffer.alloc(1), 3))).toBe(
      'BAD_PACKET'
    )
    const latin1 = Buffer.from('grüße', 'latin1')
    expect(harness.refusal(harness.submit(session, harness.ann, latin1, 0))).toBe('BAD_PACKET')
    expect(harness.refusal(harness.submit(session, harness.ann, latin1, 2))).toBe('BAD_PACKET')
    expect(harness.take('APPEND')).toEqual([])
  })

  it("answers before the caller's timeout", () => {
    const harness = new Harness()
    const sequence = harness.submit(p2pSession(harness.ann, harness.bob), harness.ann)
    harness.pass(890)
    expect(harness.refusal(sequence)).toBeUndefined()
    harness.pass(60)
    expect(harness.refusal(sequence)).toBe('TIMEOUT')
  })
})

describe('SIGNAL', () => {
  it("goes to a router of the other member's set, once and without an answer", () => {
    const harness = new Harness()
    const session = p2pSession(harness.ann, harness.bob)
    const signal = { uid: harness.ann, session, name: 'typing' }
    harness.ask('SIGNAL', signal)
    harness.ask('SIGNAL', { ...signal, uid: 'eve' })
    const [sent, ...others] = harness.take('SIGNAL')
    expect(others).toEqual([])
    expect(sent!.to).toMatch(/^router\/s2\//)
    expect(sent!.packet.payload).toEqual(signal)
    harness.pass(3_000)
    expect(harness.env.sent.filter(({ to }) => to === asker)).toEqual([])
    expect(harness.take('SIGNAL')).toEqual([])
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
    const harness = new Harness()
    harness.ask('REGISTER', { uid: harness.ann, route, issuedAtMs: 1 })
    const [register] = harness.take('REGISTER')
    expect(register!.packet).toMatchObject({
      slot: harness.view.slotOf(harness.ann),
      payload: { uid: harness.ann, route }
    })
    harness.logic.onPacket(
      register!.to,
      answer(register!.packet, 'REGISTER_OK', { newerConnSeq: 0, position })
    )
    expect(harness.take('REGISTER_OK')).toHaveLength(1)
    harness.ask('UNREGISTER', { uid: harness.ann, route })
    const [unregister] = harness.take('UNREGISTER')
    const removed = answer(unregister!.packet, 'UNREGISTER_OK', { removed: false })
    harness.logic.onPacket(unregister!.to, removed)
    expect(harness.take('UNREGISTER_OK')).toHaveLength(1)
  })

  it('of a user of another set is refused', () => {
    const harness = new Harness()
    expect(
      harness.refusal(harness.ask('REGISTER', { uid: harness.bob, route, issuedAtMs: 1 }))
    ).toBe('MOVED')
  })
})

describe('reading', () => {
  it("goes to the home of the session, and only to the user's sessions", () => {
    const harness = new Harness()
    const session = p2pSession(harness.ann, harness.bob)
    const home = harness.view.owner(harness.view.slotOf(parseSession(session).routingKey))!.setId
    const range = { session, from: 1, limit: 5_000, copy: false }
    harness.ask('HISTORY_READ', { ...range, uid: harness.ann })
    const [read] = harness.take('HISTORY_READ')
    expect(read!.to.startsWith(`router/${home}/`)).toBe(true)
    expect(read!.packet.payload.limit).toBe(1_000)
    const page = { session, first: 1, latest: 0, messages: [], stale: false }
    harness.logic.onPacket(read!.to, answer(read!.packet, 'HISTORY_READ_OK', page))
    expect(harness.take('HISTORY_READ_OK')[0]!.packet.payload).toEqual(page)
    expect(harness.refusal(harness.ask('HISTORY_READ', { ...range, uid: 'eve' }))).toBe('FORBIDDEN')
  })
})

describe('a logic', () => {
  it('without a table returns a retryable error', () => {
    const harness = new Harness()
    harness.view = emptyTableView
    expect(harness.refusal(harness.submit('p2p/a/b', 'a'))).toBe('NO_TABLE')
  })

  it('that stops refuses new requests and finishes the old ones', () => {
    const harness = new Harness()
    harness.submit(p2pSession(harness.ann, harness.bob), harness.ann)
    expect(harness.logic.stopping()).toBe(false)
    const late = harness.submit(p2pSession(harness.ann, harness.bob), harness.ann)
    expect(harness.refusal(late)).toBe('UNREACHABLE')
    const [append] = harness.take('APPEND')
    const payload = { msgid: 1, duplicate: false, atMs: 1 }
    harness.logic.onPacket(append!.to, answer(append!.packet, 'APPEND_OK', payload))
    expect(harness.logic.stopping()).toBe(true)
    expect(harness.take('APPEND_OK')).toHaveLength(1)
  })

  it('ignores packets that are not for it', () => {
    const harness = new Harness()
    harness.logic.onPacket('router/s1/1', packet('DELIVER', { transferBootId: 1, items: [] }))
    harness.logic.onPacket(
      'router/s1/1',
      packet('APPEND_OK', { msgid: 1, duplicate: false, atMs: 1 })
    )
    expect(harness.take('ERROR')).toEqual([])
    expect(harness.env.counts.get('logic_stray_packets_total')).toBe(2)
  })

  it('passes the cursors of a device to the set of its user, and returns the pages', () => {
    const harness = new Harness()
    const cursors = [{ session: p2pSession(harness.ann, harness.bob), msgid: 3 }]
    harness.ask('SYNC', {
      uid: harness.ann,
      share: 1,
      cursors,
      fromNewest: false,
      position: undefined,
      skip: 0
    })
    const [sync] = harness.take('SYNC')
    expect(sync!.to).toMatch(/^router\/s1\//)
    expect(sync!.packet.payload).toMatchObject({ share: 1, cursors, fromNewest: false })
    const pages = { pages: [], more: false, ...noChanges, next: 0, costBytes: 0 }
    harness.logic.onPacket(sync!.to, answer(sync!.packet, 'SYNC_OK', pages, 0, 2_048))
    const work = harness.take('SYNC_OK').map(({ packet }) => workOf(packet))
    expect(work, 'that of the router, and the request to it').toEqual([2_048 + 512])
  })
})

describe('the answer to a gateway', () => {
  const stored = { msgid: 1, duplicate: false, atMs: 1 }
  function reply<K extends KindName>(harness: Harness, kind: K, payload: object): void {
    const { to, packet: request } = harness.take(kind)[0]!
    harness.logic.onPacket(to, answer(request, `${kind}_OK` as KindName, payload as never))
  }

  it('states the time at the hook, and not that at the set', () => {
    let allow = (): void => {}
    const ask: Hook['ask'] = (_, done) => {
      allow = () => done('allow')
    }
    const harness = new Harness({ concurrency: 10, wants: () => true, ask })
    harness.submit(p2pSession(harness.ann, harness.bob), harness.ann)
    harness.pass(20)
    reply(harness, 'APPEND_CHECK', {})
    harness.pass(400)
    allow()
    harness.pass(30)
    reply(harness, 'APPEND', stored)
    expect(harness.take('APPEND_OK')[0]!.packet.payload.hookMs).toBe(400)
  })

  it('charges the work that readers and members have later', () => {
    const harness = new Harness()
    const { type, body } = encodeBody({ text: 'a', fields: { a: Array(50).fill(0) } }, 'body')
    harness.submit(p2pSession(harness.ann, harness.bob), harness.ann, Buffer.from(body), type)
    reply(harness, 'APPEND', stored)
    expect(workOf(harness.take('APPEND_OK')[0]!.packet)).toBeGreaterThan(50 * prices.contentValue)
    const change = { ...blankChange, action: 'remove' as const, uids: ['a', 'b', 'c'] }
    harness.ask('GROUP_CHANGE', { uid: harness.ann, session: 'group/a', id: 1, change })
    reply(harness, 'GROUP_CHANGE', { msgid: 1, changed: true })
    const { packet: changed } = harness.take('GROUP_CHANGE_OK')[0]!
    expect(workOf(changed)).toBeGreaterThan(3 * prices.namedMember)
  })
})
