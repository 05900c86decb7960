import type { SetEntry, SlotMove, TableView } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { routerTable, twoSetTable, uidsOf } from '@ringset/test/support/router-table.ts'
import { ownershipRows, RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'
import { Tasks } from './kernel/leader/tasks.ts'
import { detectEmptySet } from './kernel/moves/empty-set-detector.ts'
import type { SlotState } from './kernel/state/ownership.ts'

const allOf = (setId: string, slotEpoch: number) => [{ first: 0, count: 64, setId, slotEpoch }]

/** All slots belong to `s1`. `s2` is empty and, by default, draining. */
function emptyTable(state: SetEntry['state'] = 'draining', moves: SlotMove[] = []): TableView {
  const { table } = routerTable(9, allOf('s1', 8), ['s1', 's2'])
  const sets = table!.sets.map(set => (set.id === 's2' ? { ...set, state } : set))
  return compileTable({ ...table!, sets, moves })
}

function reports(world: RouterWorld) {
  world.take('MOVE_REPORT')
  world.pass(1_000)
  return world.take('MOVE_REPORT')
}

/** Waiting messages by target set. */
function outboxesOf(world: RouterWorld, setId: string): Record<string, number> {
  const { router, replica } = world.leader(setId)
  Object.assign(replica, { status: () => ({ commit: 0, applied: 0, quarantined: false }) })
  const { outboxes } = router.status()
  return Object.fromEntries(outboxes.map(({ targetSet, items }) => [targetSet, items]))
}

describe('a set that drains', () => {
  const worldOf = (view: TableView, state: SlotState = 'none') =>
    new RouterWorld(view, ['s2'], { rows: ownershipRows(state, 7) })

  it('reports to the arbiters repeatedly that it is empty', () => {
    const reported = reports(worldOf(emptyTable()))
    expect(reported.length).toBeGreaterThan(2)
    expect(new Set(reported.map(({ to }) => to))).toEqual(new Set(['arbiter/1']))
    for (const { payload } of reported)
      expect(payload).toEqual({ slot: 0, epoch: 9, outcome: 'clean' })
  })

  it.each<[string, TableView, SlotState]>([
    ['it takes slots', emptyTable('active'), 'none'],
    [
      'a slot is on its way to it',
      emptyTable('draining', [{ slot: 3, to: 's2', epoch: 9 }]),
      'none'
    ],
    ['its log says that it owns slots', emptyTable(), 'owned']
  ])('says nothing of the kind while %s', (_, view, state) => {
    const reported = reports(worldOf(view, state))
    expect(reported.filter(({ payload }) => payload.outcome === 'clean')).toEqual([])
  })

  it('reports nothing while messages for another set wait, or it may have been deposed', () => {
    const outbox = { acked: 4, last: 5 }
    let nowMs = 0
    let confirmed = true
    const reported: number[] = []
    const host = {
      env: { nowMs: () => nowMs, table: () => emptyTable() },
      replica: { read: (done: (confirmed: boolean) => void) => done(confirmed) },
      machine: {
        ownership: { count: () => 0, unsettled: () => [], routeEpoch: () => 0 },
        channels: { targetSets: () => ['s1'], outbox: () => outbox }
      },
      setId: 's2'
    }
    const tasks = new Tasks(host.env as never, () => true)
    tasks.add({ run: () => detectEmptySet(host as never, epoch => reported.push(epoch)) })
    const look = (): number[] => {
      nowMs += 1_000
      tasks.tick(nowMs)
      return reported
    }
    expect(look()).toEqual([])
    outbox.acked = 5
    confirmed = false
    expect(look()).toEqual([])
    confirmed = true
    expect(look()).toEqual([9])
  })
})

describe('messages for a set that was removed from the table', () => {
  it('go to the present sets of their receivers, and block nothing', () => {
    const table = twoSetTable()
    const world = new RouterWorld(table, ['s1', 's2'])
    for (const { endpoint, setId } of world.nodes.values()) {
      if (setId === 's2') world.cut.add(endpoint)
    }
    const [ann] = uidsOf(table, 's1', 1)
    const bob = uidsOf(table, 's2', 40).find(uid => {
      return table.owner(world.sessionHeader(ann!, uid).slot!)?.setId === 's1'
    })!
    for (const id of [1, 2, 3]) world.append('router/s1/1', ann!, bob, id)
    expect(outboxesOf(world, 's1')).toEqual({ s2: 3 })
    const own = { first: 0, count: 32, setId: 's1', slotEpoch: 1 }
    const runs = [own, { first: 32, count: 32, setId: 's3', slotEpoch: 7 }]
    world.adopt(routerTable(9, runs, ['s1', 's3']))
    world.pass(5_000)
    // The read cursors are queued after the first message.
    expect(outboxesOf(world, 's1')).toEqual({ s2: 0, s3: 4 })
    const { disk } = world.leader('s1')
    const blocks = [...disk.rows.keys()].filter(key => key.includes('outbox-block/s2'))
    expect(blocks).toEqual([])
  })
})
