import { p2pSession } from '@ringset/protocol'
import type { Packet, PayloadOf, ReadState } from '@ringset/protocol/packets'
import { route } from '@ringset/test/support/router-entries.ts'
import { oneSetTable, twoSetTable, uidsOf } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { storeAfterMs } from './conversation/delivery/leader/receipts.ts'
import { Proposals } from './kernel/leader/proposals.ts'

const session = p2pSession('ann', 'bob')
/** The gateways of these tests never renew their leases. */
const transferLeaseMs = 10 * storeAfterMs
const annsDevice = route({ connId: 3, deviceId: 'tab', class: 'web' })

/** Ann has sent three messages to bob, who has answered, and ann is online. */
function threeSent(): RouterWorld {
  const world = new RouterWorld(oneSetTable(), ['s1'], { transferLeaseMs })
  for (let id = 1; id <= 3; id++) world.append('router/s1/1', 'ann', 'bob', id)
  world.append('router/s1/1', 'bob', 'ann', 1)
  world.register('router/s1/1', 'ann', annsDevice)
  noticed(world)
  return world
}

/** Reports, as the set's gateway, that a device has received all messages up to `msgid`. */
function report(world: RouterWorld, msgid: number, uid = 'bob', setId = 's1', at = session): void {
  const items = [{ uid, session: at, msgid }]
  world.post(world.leader(setId).endpoint, 'RECEIPTS', { items }, {}, 'transfer/t1')
  world.settle()
}

function noticed(world: RouterWorld): ReadState[] {
  const items = world.take('NOTIFY').flatMap(({ payload }) => payload.items)
  return items.flatMap(({ notice }) => notice.reads)
}

function listed(world: RouterWorld, uid = 'ann', setId = 's1'): ReadState {
  const list = { uid, limit: 9, after: '' }
  const to = world.leader(setId).endpoint
  const sequence = world.post(to, 'CONVERSATIONS', list, world.routedBy(uid))
  world.pass(20)
  return (world.answer(sequence) as Packet<'CONVERSATIONS_OK'>).payload.conversations[0]!.state
}

describe('a receipt', () => {
  it('reaches the sender at once, and is stored later with all others in one entry', () => {
    const world = threeSent()
    world.append('router/s1/1', 'cid', 'bob', 1)
    const group = world.groups.get('s1')!
    const before = group.committed
    for (const msgid of [1, 2, 3]) {
      report(world, msgid)
      expect(noticed(world)).toMatchObject([{ session, peerDeliveredTo: msgid, peerReadTo: 0 }])
    }
    report(world, 1, 'bob', 's1', p2pSession('cid', 'bob'))
    expect(group.committed).toBe(before)
    world.pass(storeAfterMs + 100)
    expect(group.committed).toBe(before + 1)
    world.lead('s1', 2)
    expect(listed(world)).toMatchObject({ peerDeliveredTo: 3, peerReadTo: 0 })
  })

  it('is in every list that the sender requests later, also from the next leader', () => {
    const world = threeSent()
    report(world, 2)
    expect(listed(world).peerDeliveredTo).toBe(2)
    world.lead('s1', 2)
    expect(listed(world).peerDeliveredTo).toBe(2)
  })

  it('never moves back, and is only for members and their messages', () => {
    const world = threeSent()
    report(world, 3)
    noticed(world)
    report(world, 2)
    report(world, 4)
    report(world, 99)
    report(world, 3, 'eve')
    world.post('router/s1/1', 'RECEIPTS', { items: [{ uid: 'bob', session, msgid: 4 }] })
    world.settle()
    expect(noticed(world)).toEqual([])
    expect(listed(world).peerDeliveredTo).toBe(3)
  })

  it('is hidden until the receiver has answered', () => {
    const world = threeSent()
    const pair = p2pSession('bob', 'eve')
    world.append('router/s1/1', 'eve', 'bob', 1)
    const device = route({ connId: 4, deviceId: 'tab', class: 'web' })
    const { payload } = world.register('router/s1/1', 'eve', device) as Packet<'REGISTER_OK'>
    const { position } = payload
    const sync = (): PayloadOf<'SYNC_OK'> => {
      const of = { uid: 'eve', share: 0, cursors: [], fromNewest: false }
      const asked = { ...of, position, skip: 0 }
      const answer = world.ask('router/s1/1', 'SYNC', asked, world.routedBy('eve'))
      return (answer as Packet<'SYNC_OK'>).payload
    }
    report(world, 1, 'bob', 's1', pair)
    const read = { uid: 'bob', session: pair, msgid: 1 }
    world.ask('router/s1/1', 'READ', read, world.routedBy('bob'))
    expect(noticed(world)).toEqual([])
    expect(sync()).toMatchObject({ reads: [], heads: [] })
    expect(listed(world, 'eve')).toMatchObject({ peerDeliveredTo: 0, peerReadTo: 0 })

    world.append('router/s1/1', 'bob', 'eve', 1)
    const shown = { session: pair, peerDeliveredTo: 1, peerReadTo: 1 }
    expect(noticed(world)).toMatchObject([shown])
    expect(sync().reads).toMatchObject([shown])
  })

  it('that was lost is replaced by the cursors of a PING', () => {
    const world = threeSent()
    const sync = (msgid: number): void => {
      const cursors = [{ session, msgid }]
      const of = {
        uid: 'bob',
        share: 1,
        cursors,
        fromNewest: false,
        position: undefined,
        skip: 0
      }
      world.ask('router/s1/1', 'SYNC', of, world.routedBy('bob'))
    }
    sync(Number.MAX_SAFE_INTEGER)
    expect(noticed(world)).toEqual([])
    sync(3)
    expect(noticed(world)).toMatchObject([{ peerDeliveredTo: 3 }])
  })

  it("reaches the sender's set at once if it can, and otherwise when it is stored", () => {
    const table = twoSetTable()
    const world = new RouterWorld(table, ['s1', 's2'], { transferLeaseMs })
    const ann = uidsOf(table, 's1', 1)[0]!
    const bob = uidsOf(table, 's2', 1)[0]!
    const pair = p2pSession(ann, bob)
    const home = world.leader(table.owner(world.sessionHeader(ann, bob).slot!)!.setId).endpoint
    for (let id = 1; id <= 3; id++) world.append(home, ann, bob, id)
    world.append(home, bob, ann, 1)
    world.register('router/s1/1', ann, annsDevice)
    world.lead('s1', 2)
    noticed(world)
    report(world, 1, bob, 's2', pair)
    expect(noticed(world)).toMatchObject([{ session: pair, peerDeliveredTo: 1 }])
    for (const id of [1, 2, 3]) world.cut.add(`router/s1/${id}`)
    report(world, 2, bob, 's2', pair)
    world.cut.clear()
    expect(noticed(world)).toEqual([])
    world.pass(storeAfterMs + 3_000)
    expect(noticed(world)).toMatchObject([{ session: pair, peerDeliveredTo: 2 }])
    world.lead('s1', 3)
    expect(listed(world, ann).peerDeliveredTo).toBe(2)
  })
})

describe('the receipts of a burst', () => {
  it('are stored slowly beside messages, and quickly when the set is idle', () => {
    const world = threeSent()
    const burst = 1_500
    for (let i = 0; i < burst; i++) world.append('router/s1/1', `u${i}`, `v${i}`, 1)
    for (let i = 0; i < burst; i++) report(world, 1, `v${i}`, 's1', p2pSession(`u${i}`, `v${i}`))
    world.pass(storeAfterMs - 1_000)
    const proposed = vi.spyOn(Proposals.prototype, 'own')
    onTestFinished(() => proposed.mockRestore())
    for (let id = 4; id < 64; id++) {
      world.append('router/s1/1', 'ann', 'bob', id)
      world.pass(50)
    }
    expect(proposed.mock.calls.length).toBeGreaterThan(600)
    expect(proposed.mock.calls.length).toBeLessThan(900)
    world.pass(1_500)
    expect(proposed.mock.calls.length).toBeGreaterThanOrEqual(burst)
  })
})
