import { describe, expect, it } from 'vitest'
import { twoSetTable, uidsOf } from '../../../../test/support/router-table.ts'
import { RouterWorld } from '../../../../test/support/router-world.ts'
import { compileTable } from '../../../protocol/table/compile-table.ts'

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
})
