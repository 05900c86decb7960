import { p2pSession } from '@ringset/protocol'
import type { LogPosition, Packet, PayloadOf, ReadState, Route } from '@ringset/protocol/packets'
import { codeOf } from '@ringset/test/support/codes.ts'
import { homeSlot, route } from '@ringset/test/support/router-entries.ts'
import { oneSetTable, twoSetTable, uidsOf } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'
import { examinedMax } from './kernel/state/sessions/read-cursors.ts'
import { sessionKey } from './kernel/state/sessions/sessions.ts'

const leader = 'router/s1/1'
const session = p2pSession('ann', 'bob')

function read(world: RouterWorld, uid: string, msgid: number, id = session): Packet {
  return world.ask(leader, 'READ', { uid, session: id, msgid }, world.routedBy(uid))
}

describe('READ', () => {
  it('returns the read state, which the next leader has too', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    for (let id = 1; id <= 5; id++) world.append(leader, 'ann', 'bob', id)
    const state = { session, latest: 5, unread: 2, readTo: 3, peerReadTo: 0, peerDeliveredTo: 0 }
    expect(read(world, 'bob', 3)).toMatchObject({ kind: 'READ_OK', payload: state })
    world.lead('s1', 2)
    const payload = { uid: 'bob', session, msgid: 1 }
    const again = world.ask('router/s1/2', 'READ', payload, world.routedBy('bob'))
    expect(again.payload).toEqual(state)
  })

  it('passes any number of messages, a part at a time', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    const count = 3 * examinedMax
    for (let id = 1; id <= count; id++) world.append(leader, 'ann', 'bob', id)
    const msgid = 2 * examinedMax
    const payload = { uid: 'bob', session, msgid }
    const sequence = world.post(leader, 'READ', payload, world.routedBy('bob'))
    world.pass(50)
    expect(world.answer(sequence).payload).toMatchObject({ readTo: msgid, unread: count - msgid })
  })

  it('is only for members, and not for banned users', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    expect(codeOf(read(world, 'eve', 1))).toBe('FORBIDDEN')
    expect(codeOf(read(world, 'bob', 1, 'p2p/bob/ann'))).toBe('BAD_SESSION')
    const ban = { uid: 'bob', change: 'ban' as const, after: 0 }
    world.ask(leader, 'USER_CHANGE', ban, world.routedBy('bob'))
    expect(codeOf(read(world, 'bob', 1))).toBe('BANNED')
  })

  it('of a session without messages stores nothing', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    expect(read(world, 'ann', 9).payload).toMatchObject({ latest: 0, readTo: 0 })
    const key = sessionKey(homeSlot(world.view, 'ann', 'bob'), session)
    expect(world.leader('s1').replica.getRow(key)).toBeUndefined()
  })
})

/** The read states in the notices for a connection. */
function noticed(world: RouterWorld, connId: number): ReadState[] {
  return world
    .take('NOTIFY')
    .flatMap(({ payload }) => payload.items)
    .filter(({ connIds }) => connIds.includes(connId))
    .flatMap(({ notice }) => notice.reads)
}

describe('a changed read state', () => {
  const device = (connId: number, deviceId: string): Route =>
    route({ connId, deviceId, class: 'web' })

  it('reaches all devices of the reader, and of the other member', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    world.append(leader, 'ann', 'bob', 1)
    world.append(leader, 'bob', 'ann', 1)
    world.register(leader, 'bob', device(1, 'tab'))
    world.register(leader, 'bob', device(2, 'phone'))
    world.register(leader, 'ann', device(3, 'tab'))
    read(world, 'bob', 1)
    const [notify, ...others] = world.take('NOTIFY')
    expect(others).toEqual([])
    const own = { session, latest: 2, unread: 0, readTo: 1, peerReadTo: 0, peerDeliveredTo: 0 }
    const peers = { ...own, unread: 1, readTo: 0, peerReadTo: 1, peerDeliveredTo: 1 }
    expect(notify).toMatchObject({
      to: 'transfer/t1',
      payload: {
        transferBootId: 11,
        items: [
          { connIds: [3], notice: { reads: [peers] } },
          { connIds: [1, 2], notice: { reads: [own] } }
        ]
      }
    })
    read(world, 'bob', 1)
    expect(world.take('NOTIFY')).toEqual([])
  })

  it('is sent again by the next leader, if it is recent', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    world.append(leader, 'ann', 'bob', 1)
    world.append(leader, 'bob', 'ann', 1)
    world.register(leader, 'ann', device(3, 'tab'))
    read(world, 'bob', 1)
    world.take('NOTIFY')
    world.lead('s1', 2)
    expect(noticed(world, 3)).toMatchObject([{ peerReadTo: 1 }])
    world.pass(5_000)
    world.lead('s1', 3)
    expect(noticed(world, 3)).toEqual([])
  })

  it('is in the answer to SYNC, if it has changed since the position of the device', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    world.append(leader, 'ann', 'bob', 1)
    world.append(leader, 'bob', 'ann', 1)
    world.append(leader, 'cid', 'ann', 1)
    const { payload } = world.register(leader, 'ann', device(3, 'tab')) as Packet<'REGISTER_OK'>
    const sync = (position: LogPosition | undefined): PayloadOf<'SYNC_OK'> => {
      const from = {
        uid: 'ann',
        share: 1,
        cursors: [],
        fromNewest: false,
        position,
        skip: 0
      }
      return (world.ask(leader, 'SYNC', from, world.routedBy('ann')) as Packet<'SYNC_OK'>).payload
    }
    expect(sync(payload.position).reads).toEqual([])
    read(world, 'bob', 1)
    const { reads, position } = sync(payload.position)
    expect(reads).toMatchObject([{ session, peerReadTo: 1 }])
    expect(sync(position).reads).toEqual([])
    expect(sync(undefined).reads).toEqual([])
  })

  it("goes to the other member's set, even after an outage and changes of leader", () => {
    const table = twoSetTable()
    const world = new RouterWorld(table, ['s1', 's2'])
    const ann = uidsOf(table, 's1', 1)[0]!
    const bob = uidsOf(table, 's2', 1)[0]!
    const pair = p2pSession(ann, bob)
    const home = world.leader(table.owner(world.sessionHeader(ann, bob).slot!)!.setId).endpoint
    for (let id = 1; id <= 3; id++) world.append(home, ann, bob, id)
    world.append(home, bob, ann, 1)
    world.register(leader, ann, device(3, 'tab'))
    const readBy = (uid: string, msgid: number): Packet => {
      const to = world.leader(table.owner(table.slotOf(uid))!.setId).endpoint
      return world.ask(to, 'READ', { uid, session: pair, msgid }, world.routedBy(uid))
    }
    readBy(bob, 1)
    expect(noticed(world, 3)).toMatchObject([{ session: pair, peerReadTo: 1, unread: 1 }])
    for (const id of [1, 2, 3]) world.cut.add(`router/s1/${id}`)
    readBy(bob, 2)
    world.lead('s2', 2)
    world.cut.clear()
    world.lead('s1', 3)
    world.pass(3_000)
    expect(readBy(ann, 0).payload).toMatchObject({ peerReadTo: 2, peerDeliveredTo: 2 })
  })
})
