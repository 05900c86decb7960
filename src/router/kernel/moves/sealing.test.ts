import { p2pSession, parseSession } from '@ringset/protocol'
import type { LogPosition, Packet } from '@ringset/protocol/packets'
import { compileTable } from '@ringset/routing-table/codec'
import { route } from '@ringset/test/support/router-entries.ts'
import { twoSetTable, uidsOf } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'

describe('a moving slot', () => {
  it('stays in service while no arbiter could end its move', () => {
    const before = twoSetTable()
    const [ann, bob] = uidsOf(before, 's1', 2) as [string, string]
    const world = new RouterWorld(before, ['s1', 's2'])
    const { slot } = world.sessionHeader(ann, bob)
    const send = (id: number): string => world.append('router/s1/1', ann, bob, id).kind
    const imported = (): boolean =>
      world.take('MOVE_REPORT').some(({ payload }) => payload.outcome === 'imported')
    world.cut.add('arbiter/1')
    world.pass(3_000)
    const moves = [{ slot: slot!, to: 's2', epoch: 2 }]
    world.adopt(compileTable({ ...before.table!, epoch: 2, moves }))
    world.pass(3_000)
    expect([send(1), imported()]).toEqual(['APPEND_OK', false])
    world.cut.delete('arbiter/1')
    world.pass(3_000)
    expect([send(2), imported()]).toEqual(['ERROR', true])
  })

  it('lets its new set notice that a device has been in another history of the old one', () => {
    const before = twoSetTable()
    const [ann] = uidsOf(before, 's1', 1) as [string]
    const world = new RouterWorld(before, ['s1', 's2'])
    let connSeq = 0
    const connect = (to: string, highWaterMark?: LogPosition) => {
      const request = { uid: ann, route: route({ connSeq: ++connSeq }), issuedAtMs: 2 ** 48 }
      const answer = world.ask(to, 'REGISTER', { ...request, highWaterMark }, world.routedBy(ann))
      return (answer as Packet<'REGISTER_OK'>).payload
    }
    const { position } = connect('router/s1/1')
    world.lead('s1', 2)
    world.move(ann, 's2')
    expect(connect('router/s2/1', position).isRolledBack).toBeUndefined()
    const further = { ...position, index: position.index + 100 }
    expect(connect('router/s2/1', further).isRolledBack).toBe(true)
  })

  it('gets no pushes after the seal, and the newest one if the move is aborted', () => {
    const before = twoSetTable()
    const [ann, bob] = uidsOf(before, 's1', 2) as [string, string]
    const writer = parseSession(p2pSession(ann, bob)).routingKey
    const reader = writer === ann ? bob : ann
    const world = new RouterWorld(before, ['s1', 's2'], { transferLeaseMs: 60_000 })
    const pushed = (): number[] =>
      world
        .take('DELIVER')
        .flatMap(({ payload }) => payload.items.flatMap(({ page }) => page.messages))
        .map(({ msgid }) => msgid)
    world.register('router/s1/1', reader, route({}))
    world.append('router/s1/1', writer, reader, 1)
    expect(pushed()).toEqual([1])

    const moves = [{ slot: before.slotOf(reader), to: 's2', epoch: 2 }]
    world.adopt(compileTable({ ...before.table!, epoch: 2, moves }))
    world.pass(3_000)
    for (const id of [2, 3]) {
      expect(world.append('router/s1/1', writer, reader, id).kind).toBe('APPEND_OK')
    }
    expect(pushed()).toEqual([])

    world.adopt(compileTable({ ...before.table!, epoch: 3 }))
    world.pass(100)
    expect(pushed()).toEqual([3])
  })
})
