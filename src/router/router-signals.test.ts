import { p2pSession } from '@ringset/protocol'
import { route } from '@ringset/test/support/router-entries.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'

const session = p2pSession('ann', 'bob')
const typing = { uid: 'ann', session, name: 'typing' }

function bobOnline(): RouterWorld {
  const world = new RouterWorld(oneSetTable(), ['s1'])
  world.append('router/s1/1', 'bob', 'ann', 1)
  world.register('router/s1/1', 'bob', route({ connId: 1, deviceId: 'tab', class: 'web' }))
  world.register('router/s1/1', 'bob', route({ connId: 2, deviceId: 'phone' }))
  world.register('router/s1/1', 'ann', route({ connId: 3, deviceId: 'tab', class: 'web' }))
  return world
}

describe('a signal', () => {
  it.each([1, 2])('reaches the devices of the other member through replica %i', replicaId => {
    const world = bobOnline()
    const before = world.groups.get('s1')!.committed
    world.post(`router/s1/${replicaId}`, 'SIGNAL', typing)
    world.settle()
    const signals = [{ session, from: 'ann', name: 'typing' }]
    expect(world.take('NOTIFY')).toMatchObject([
      { payload: { items: [{ connIds: [1, 2], notice: { reads: [], signals } }] } }
    ])
    expect(world.groups.get('s1')!.committed).toBe(before)
  })

  it('of others than members, and of clients without a logic, reaches no device', () => {
    const world = bobOnline()
    world.post('router/s1/1', 'SIGNAL', { ...typing, uid: 'eve' })
    world.post('router/s1/1', 'SIGNAL', typing, {}, 'transfer/t1')
    world.settle()
    expect(world.take('NOTIFY')).toEqual([])
  })

  it('does not reach a user who has never written to its sender', () => {
    const world = bobOnline()
    world.append('router/s1/1', 'eve', 'bob', 1)
    const unwanted = { uid: 'eve', session: p2pSession('bob', 'eve'), name: 'typing' }
    world.post('router/s1/1', 'SIGNAL', unwanted)
    world.settle()
    expect(world.take('NOTIFY')).toEqual([])
  })

  it('is dropped above the limit of a turn', () => {
    const world = bobOnline()
    for (let i = 0; i < 1_200; i++) world.post('router/s1/2', 'SIGNAL', typing)
    world.settle()
    const [notify] = world.take('NOTIFY')
    expect(notify!.payload.items[0]!.notice.signals).toHaveLength(1_000)
  })
})
