import { p2pSession } from '@ringset/protocol'
import type { Packet, PayloadOf } from '@ringset/protocol/packets'
import { route } from '@ringset/test/support/router-entries.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it, vi } from 'vitest'
import { Sessions } from '#kernel/state/sessions/sessions.ts'

/** Gives Ann the specified number of conversations, and a device that is up to date. */
function withDevice(conversations: number) {
  const world = new RouterWorld(oneSetTable(), ['s1'], { transferLeaseMs: 600_000 })
  const leader = (): string => world.leader('s1').endpoint
  for (let i = 0; i < conversations; i++) world.append(leader(), `u${i}`, 'ann', 1)
  const { position } = (world.register(leader(), 'ann', route({})) as Packet<'REGISTER_OK'>).payload
  const sync = (fields: Partial<PayloadOf<'SYNC'>> = {}): PayloadOf<'SYNC_OK'> => {
    const request = { uid: 'ann', share: 0, cursors: [], fromNewest: false, position, skip: 0 }
    const answer = world.ask(leader(), 'SYNC', { ...request, ...fields }, world.routedBy('ann'))
    return (answer as Packet<'SYNC_OK'>).payload
  }
  return { world, leader, position, sync }
}

const session = p2pSession('ann', 'u1')

describe('a comparison of all sessions', () => {
  it('has heads only for skipped sessions that lack a receipt', () => {
    const { world, leader, sync } = withDevice(2)
    world.append(leader(), 'ann', 'bob', 1)
    sync({ cursors: [{ session: p2pSession('ann', 'u0'), msgid: 1 }] })
    world.pass(31_000)
    const { pages, heads } = sync({ share: 1, fromNewest: true, position: undefined })
    expect(pages).toHaveLength(3)
    expect(heads).toEqual([{ session, msgid: 1 }])
  })

  it('is executed once if its caller repeats it meanwhile', () => {
    const { world, leader } = withDevice(2)
    const request = { uid: 'ann', share: 1, cursors: [], fromNewest: true, skip: 0 }
    const header = { ...world.routedBy('ann'), sequence: 777 }
    for (const attempts of [3, 1]) {
      for (let i = 0; i < attempts; i++) world.post(leader(), 'SYNC', request, header)
      world.settle()
      expect(world.answer(777).kind).toBe('SYNC_OK')
      expect(() => world.answer(777)).toThrow('no answer')
    }
  })
})

describe('a heartbeat with a position', () => {
  it('reads only the sessions that have changed, also at a new leader', () => {
    const { world, leader, sync } = withDevice(50)
    world.append(leader(), 'u1', 'ann', 2)
    world.lead('s1', 2)
    const reads = vi.spyOn(Sessions.prototype, 'ifCached')
    const found = sync()
    expect(found).toMatchObject({ heads: [{ session, msgid: 2 }], pages: [], compare: false })
    expect(sync({ position: found.position })).toMatchObject({ heads: [], reads: [] })
    expect(reads).toHaveBeenCalledTimes(1)
    reads.mockRestore()
  })

  it('has a head for a cursor until its messages are fetched and its receipt is stored', () => {
    const { world, sync } = withDevice(2)
    const heads = [{ session, msgid: 1 }]
    expect(sync({ cursors: [{ session, msgid: 0 }] })).toMatchObject({
      heads,
      pages: [{ session }]
    })
    const { position, ...found } = sync({ cursors: heads })
    expect(found).toMatchObject({ heads, pages: [] })
    world.pass(31_000)
    expect(sync({ cursors: heads, position }).heads).toEqual([])
  })

  it('asks for a comparison if the position is of another log', () => {
    const { position, sync } = withDevice(2)
    expect(sync({ position: { ...position, slotEpoch: 9 } })).toMatchObject({
      compare: true,
      position
    })
    expect(sync({ position: { ...position, index: 2 ** 40 } }).compare).toBe(true)
  })
})
