import { p2pSession } from '@ringset/protocol'
import { noSlot, type Packet } from '@ringset/protocol/packets'
import { codeOf } from '@ringset/test/support/codes.ts'
import { route } from '@ringset/test/support/router-entries.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { appendPayload, RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'

const leader = 'router/s1/1'

describe('presence', () => {
  it('evicts the connection that a newer one replaced', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    world.register(leader, 'ann', route({ connId: 1, connSeq: 1 }))
    world.register(leader, 'ann', route({ connId: 2, connSeq: 2, transferId: 't2' }))
    expect(world.take('EVICT')).toEqual([
      {
        to: 'transfer/t1',
        payload: {
          transferBootId: 11,
          connId: 1,
          reason: 'same-device',
          by: { deviceId: 'phone', class: 'mobile' }
        }
      }
    ])
    world.register(leader, 'ann', route({ deviceId: 'other', connId: 3 }))
    expect(world.take('EVICT')).toEqual([
      {
        to: 'transfer/t2',
        payload: {
          transferBootId: 11,
          connId: 2,
          reason: 'device-limit',
          by: { deviceId: 'other', class: 'mobile' }
        }
      }
    ])
    const late = world.register(leader, 'ann', route({ deviceId: 'other', connSeq: 0 }))
    expect(late.payload).toMatchObject({ newerConnSeq: 1 })
    const gone = world.ask(
      leader,
      'UNREGISTER',
      { uid: 'ann', route: route({ deviceId: 'other', connId: 3 }) },
      world.routedBy('ann')
    )
    expect(gone.payload).toEqual({ removed: true })
  })

  it('the new leader evicts for a registration whose proposer was lost', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    world.register(leader, 'ann', route({ connId: 1, connSeq: 1 }))
    const group = world.groups.get('s1')!
    group.stuck = true
    const next = { uid: 'ann', route: route({ connId: 2, connSeq: 2 }), issuedAtMs: 1 }
    world.post(leader, 'REGISTER', next, world.routedBy('ann'))
    world.settle()
    group.committed = group.log.length
    group.leader = 2
    group.term++
    world.node('s1', 2).router.flush()
    world.settle()
    expect(world.take('EVICT')).toMatchObject([{ to: 'transfer/t1', payload: { connId: 1 } }])
  })

  const renew = (world: RouterWorld, to: string, from = 'transfer/t1', transferBootId = 11) =>
    world.ask(
      to,
      'RENEW',
      { transferId: 't1', transferBootId, connections: 5 },
      { slot: noSlot },
      from
    )
  const online = (world: RouterWorld, to: string): number => {
    const answer = world.ask(to, 'LOOKUP', { uids: ['ann'] }, world.routedBy('ann'))
    return (answer as Packet<'LOOKUP_OK'>).payload.users[0]!.routes.length
  }

  /** Ann's phone at t1 was replaced by a phone at t2, but t1 missed the eviction. */
  function evicted() {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    const old = route({ connId: 1, connSeq: 1 })
    world.register(leader, 'ann', old)
    world.register(leader, 'ann', route({ deviceId: 'other', transferId: 't2', connId: 2 }))
    expect(world.take('EVICT')).toHaveLength(1)
    const evictions = (from: string, to = leader) => {
      const transferId = from.slice('transfer/'.length)
      const lease = { transferId, transferBootId: 11, connections: 1 }
      expect(world.ask(to, 'RENEW', lease, { slot: noSlot }, from).kind).toBe('RENEW_OK')
      return world.take('EVICT').map(({ to, payload }) => `${to} ${payload.connId}`)
    }
    return { world, old, evictions }
  }

  it('evicts again when the gateway renews its lease, until the connection has ended', () => {
    const { world, old, evictions } = evicted()
    expect(evictions('transfer/t2')).toEqual([])
    expect(evictions('transfer/t1')).toEqual(['transfer/t1 1'])
    expect(evictions('transfer/t1')).toEqual(['transfer/t1 1'])
    world.ask(leader, 'UNREGISTER', { uid: 'ann', route: old }, world.routedBy('ann'))
    expect(evictions('transfer/t1')).toEqual([])
  })

  it('evicts again at three renewals, even after a late change of the leader', () => {
    const { world, evictions } = evicted()
    world.pass(900)
    world.lead('s1', 2)
    for (const expected of [['transfer/t1 1'], ['transfer/t1 1'], ['transfer/t1 1'], []]) {
      world.pass(200)
      expect(evictions('transfer/t1', 'router/s1/2')).toEqual(expected)
    }
  })

  it('declares an instance dead that does not renew, and no other', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'], { transferLeaseMs: 500 })
    world.register(leader, 'ann', route())
    for (let i = 0; i < 5; i++) {
      world.pass(300)
      expect(renew(world, leader).payload).toEqual({ leaseMs: 500 })
    }
    expect(online(world, leader)).toBe(1)
    world.pass(520)
    expect(online(world, leader)).toBe(0)
    expect(codeOf(renew(world, leader))).toBe('TRANSFER_EXPIRED')
    expect(codeOf(world.register(leader, 'ann', route()))).toBe('TRANSFER_EXPIRED')
    expect(renew(world, leader, 'transfer/t1', 12).kind).toBe('RENEW_OK')
  })

  it('waits longer for the renewal of a starved instance', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'], { transferLeaseMs: 500 })
    world.register(leader, 'ann', route())
    world.leader('s1').env.link.lagMs = 300
    world.pass(1_400)
    expect(online(world, leader)).toBe(1)
    world.pass(200)
    expect(online(world, leader)).toBe(0)
  })

  it('takes a renewal only from the transfer itself, and only as leader', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    expect(codeOf(renew(world, leader, 'transfer/t2'))).toBe('FORBIDDEN')
    expect(codeOf(renew(world, leader, 'logic/l1'))).toBe('FORBIDDEN')
    expect(codeOf(renew(world, 'router/s1/2'))).toBe('NOT_LEADER')
  })

  it('a new leader grants one full lease first', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'], { transferLeaseMs: 500 })
    world.register(leader, 'ann', route())
    world.pass(450)
    world.lead('s1', 2)
    world.pass(450)
    expect(online(world, 'router/s1/2')).toBe(1)
    world.pass(100)
    expect(online(world, 'router/s1/2')).toBe(0)
  })

  it('a process that was stalled does not count the time of the stall', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'], { transferLeaseMs: 500 })
    world.register(leader, 'ann', route())
    world.pass(100)
    const { env, router } = world.leader('s1')
    env.now += 60_000
    router.tick()
    world.settle()
    expect(online(world, leader)).toBe(1)
    expect(renew(world, leader).kind).toBe('RENEW_OK')
    world.pass(450)
    expect(online(world, leader)).toBe(1)
  })
})

describe('delivery', () => {
  it('delivers each message to every online device of both members, merged per transfer', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    world.register(leader, 'ann', route({ connId: 1 }))
    world.register(leader, 'ann', route({ deviceId: 'w', class: 'web', connId: 2 }))
    world.register(leader, 'bob', route({ connId: 3 }))
    world.register(
      leader,
      'bob',
      route({ deviceId: 'w', class: 'web', connId: 4, transferId: 't2' })
    )
    const header = world.sessionHeader('ann', 'bob')
    for (let id = 1; id <= 3; id++) {
      world.post(leader, 'APPEND', appendPayload('ann', 'bob', id), header)
    }
    world.settle()
    const delivered = world.take('DELIVER')
    const page = {
      session: p2pSession('ann', 'bob'),
      first: 1,
      latest: 3,
      messages: [{ msgid: 1 }, { msgid: 2 }, { msgid: 3, from: 'ann' }]
    }
    expect(delivered).toMatchObject([
      { to: 'transfer/t1', payload: { transferBootId: 11, items: [{ connIds: [1, 2, 3], page }] } },
      { to: 'transfer/t2', payload: { transferBootId: 11, items: [{ connIds: [4], page }] } }
    ])
    expect(world.append(leader, 'ann', 'bob', 2).payload).toMatchObject({ duplicate: true })
    expect(world.take('DELIVER')).toEqual([])
  })

  it('splits pages that are too large for one packet, in order', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    world.register(leader, 'bob', route())
    const header = world.sessionHeader('ann', 'bob')
    const text = 'x'.repeat(60_000)
    for (let id = 1; id <= 20; id++) {
      world.post(leader, 'APPEND', appendPayload('ann', 'bob', id, text), header)
    }
    world.settle()
    const packets = world.take('DELIVER')
    expect(packets.length).toBeGreaterThan(3)
    const msgids = packets.flatMap(({ payload }) =>
      payload.items.flatMap(({ page }) => page.messages.map(({ msgid }) => msgid))
    )
    expect(msgids).toEqual(Array.from({ length: 20 }, (_, i) => i + 1))
  })

  it('a dropped DELIVER has no lasting effect', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    world.register(leader, 'bob', route())
    world.leader('s1').env.unreachable.add('transfer/t1')
    expect(codeOf(world.append(leader, 'ann', 'bob', 1))).toBe('OK')
    expect(world.leader('s1').env.counts.get('router_deliveries_dropped_total')).toBe(1)
  })

  it('a new leader delivers the messages that the old one may have missed', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    world.register(leader, 'bob', route())
    world.pass(5_000)
    world.register(leader, 'bob', route({ transferBootId: 12, connSeq: 2 }))
    world.append(leader, 'ann', 'bob', 1)
    world.pass(3_000)
    world.register(leader, 'bob', route({ transferBootId: 13, connSeq: 3 }))
    world.append(leader, 'ann', 'bob', 2)
    world.pass(100)
    world.take('DELIVER')
    world.lead('s1', 2)
    const again = world.take('DELIVER')
    expect(again).toMatchObject([
      { to: 'transfer/t1', payload: { items: [{ page: { messages: [{ msgid: 2 }] } }] } }
    ])
  })

  /** Delivers eighty messages. The next leader will not know that they were delivered. */
  function eighty() {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    world.register(leader, 'bob', route())
    for (let i = 1; i <= 80; i++) world.append(leader, 'ann', 'bob', i)
    const pages = () =>
      world
        .take('DELIVER')
        .flatMap(({ payload }) => payload.items)
        .map(({ page }) => page.messages.map(({ msgid }) => msgid))
    const handedOut = () => pages().flat()
    expect(handedOut().length).toBe(80)
    return { world, pages, handedOut }
  }
  const upTo = (last: number) => Array.from({ length: last }, (_, i) => i + 1)

  it('a new leader does so in parts, because it has more urgent work', () => {
    const { world, handedOut } = eighty()
    world.groups.get('s1')!.lead(2)
    const { env } = world.node('s1', 2)
    const turns: number[][] = []
    do {
      world.settle()
      turns.push(handedOut())
    } while (env.flushesIn.splice(0).length > 0)
    expect(turns.flat()).toEqual(upTo(80))
    expect(Math.max(...turns.map(({ length }) => length))).toBeLessThan(80)
  })

  it('no page has a gap when new messages arrive meanwhile', () => {
    const { world, pages } = eighty()
    world.groups.get('s1')!.lead(2)
    const sent = Array.from({ length: 5 }, (_, i) => {
      world.append('router/s1/2', 'ann', 'bob', 81 + i)
      return pages()
    }).flat()
    expect(sent.flat().toSorted((a, b) => a - b)).toEqual(upTo(85))
    for (const page of sent) expect(page).toEqual(page.map((_, i) => page[0]! + i))
    expect(sent[0]![0]).toBe(1)
  })

  it('a leader that loses leadership meanwhile and regains it continues', () => {
    const { world, handedOut } = eighty()
    const group = world.groups.get('s1')!
    group.lead(2)
    world.settle()
    const first = handedOut()
    expect(first.length).toBeLessThan(80)
    group.lead(0)
    world.settle()
    group.lead(2)
    for (let i = 0; i < 5; i++) world.settle()
    expect([...first, ...handedOut()]).toEqual(upTo(80))
  })
})
