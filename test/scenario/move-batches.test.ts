import { batchLimits } from '@ringset/protocol/packets'
import { ownersOf } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { describe, expect, it } from 'vitest'
import { withMoves, withMovesFinished } from '../../src/arbiter/moves.ts'
import { nextBatch } from '../../src/router/kernel/moves/batches/next-batch.ts'
import { twoSetTable, uidsOf } from '../support/router-table.ts'
import { RouterWorld } from '../support/router-world.ts'

/** Two sets, of which s1 gives all its slots to s2. The test acts as the arbiter. */
class Migration {
  readonly world: RouterWorld
  readonly users: [string, string]
  readonly slots: number[]

  constructor() {
    const view = twoSetTable()
    this.world = new RouterWorld(view, ['s1', 's2'])
    this.users = uidsOf(view, 's1', 2) as [string, string]
    this.slots = ownersOf(view.table!.runs).flatMap((owner, slot) => (owner === 's1' ? slot : []))
  }

  begin(): void {
    const { table, epoch } = this.world.view
    const begun = withMoves(table!, this.slots, 's2', epoch + 1)
    if (typeof begun === 'string') throw new Error(begun)
    this.world.adopt(compileTable({ ...begun, epoch: epoch + 1 }))
  }

  end(slots: readonly number[], isDone: boolean): void {
    const { view } = this.world
    const moves = slots.flatMap(slot => view.move(slot) ?? [])
    const ended = withMovesFinished(view.table!, moves, isDone, view.epoch + 1)
    this.world.adopt(compileTable({ ...ended, epoch: view.epoch + 1 }))
  }

  /** Completes each reported batch in a separate epoch, and returns the batches. */
  complete(): number[][] {
    const batches: number[][] = []
    for (let ticks = 0; this.world.view.table!.moves.length > 0; ticks++) {
      expect(ticks).toBeLessThan(2_000)
      this.world.pass(10)
      for (const { payload } of this.world.take('MOVE_REPORT')) {
        expect(payload.outcome).toBe('imported')
        batches.push(payload.slots ?? [payload.slot])
        this.end(batches.at(-1)!, true)
      }
    }
    this.world.pass(3_000)
    const routers = [...this.world.nodes.values()].map(({ router }) => router)
    expect(routers.flatMap(router => router.unsettledSlots())).toEqual([])
    return batches
  }

  /** Sends a message, and returns its msgid. */
  send(setId: string, id: number): unknown {
    const { payload } = this.world.append(`router/${setId}/1`, ...this.users, id)
    return 'msgid' in payload ? payload.msgid : payload
  }
}

describe('many slots with little data', () => {
  it('move in two batches, so that no user waits for the empty slots', () => {
    const migration = new Migration()
    migration.send('s1', 1)
    migration.begin()
    const used = migration.users.map(uid => migration.world.view.slotOf(uid))
    const batches = migration.complete().sort((a, b) => a.length - b.length)
    expect(batches.map(batch => new Set(batch))).toEqual([
      new Set(used),
      new Set(migration.slots.filter(slot => !used.includes(slot)))
    ])
    expect([migration.send('s2', 1), migration.send('s2', 2)]).toEqual([1, 2])
  })

  it('keep a conversation that begins after they were measured as empty', () => {
    const migration = new Migration()
    const { world } = migration
    world.cut.add('arbiter/1')
    world.pass(3_000)
    migration.begin()
    world.pass(500)
    expect(migration.send('s1', 1)).toBe(1)
    world.cut.delete('arbiter/1')
    expect(migration.complete()).toEqual([migration.slots])
    expect([migration.send('s2', 1), migration.send('s2', 2)]).toEqual([1, 2])
  })

  it.each([
    ['before', 0],
    ['after', 3_000]
  ])('arrive without those whose move is aborted %s the seal', (_when, reachableMs) => {
    const migration = new Migration()
    const { world, slots } = migration
    world.cut.add('arbiter/1')
    world.pass(3_000)
    migration.begin()
    world.pass(500)
    world.cut.delete('arbiter/1')
    world.pass(reachableMs)
    world.take('MOVE_REPORT')
    const aborted = migration.users.map(uid => world.view.slotOf(uid))
    migration.end(aborted, false)
    expect(migration.complete()).toEqual([slots.filter(slot => !aborted.includes(slot))])
    expect(migration.send('s1', 1)).toBe(1)
  })
})

describe('the next batch', () => {
  const measured = (sizes: number[], isPlain = false) =>
    sizes.map((sizeBytes, slot) => ({ slot, sizeBytes, isPlain, isSealed: false, isHeld: false }))
  const slotsOf = (...args: Parameters<typeof nextBatch>) =>
    nextBatch(...args).map(({ slot }) => slot)

  it('has a large slot alone', () => {
    expect(slotsOf(measured([100, batchLimits.largeBytes, 100]), true)).toEqual([1])
  })

  it('ends at its limit of bytes, and of slots with sessions', () => {
    expect(slotsOf(measured([30_000, 30_000, 30_000]), false)).toEqual([0, 1])
    expect(slotsOf(measured(Array(40).fill(100)), false)).toHaveLength(16)
    expect(slotsOf(measured(Array(40).fill(100), true), true)).toHaveLength(40)
  })

  it('waits for further sizes while it has room', () => {
    expect(slotsOf(measured([0, 100]), false)).toEqual([])
  })

  it('has the sealed slots first, because their users wait', () => {
    const [empty, small] = measured([0, 100])
    expect(slotsOf([empty!, { ...small!, isSealed: true }], true)).toEqual([1])
  })
})
