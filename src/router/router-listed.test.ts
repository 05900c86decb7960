import { packet } from '@ringset/protocol/packets'
import type { RaftMessage } from '@ringset/raft'
import { encodeRaftMessage } from '@ringset/raft'
import type { TableView } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { oneSetTable, routerTable } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'

/** Returns a one-set table that lists only these routers. */
function tableWith(epoch: number, replicas: readonly number[]): TableView {
  const { table } = oneSetTable(epoch)
  const sets = table!.sets.map(set => ({
    ...set,
    routers: set.routers.filter(({ replicaId }) => replicas.includes(replicaId))
  }))
  return compileTable({ ...table!, sets })
}

const asksForVote: RaftMessage = {
  type: 'preVote',
  from: 1,
  to: 3,
  term: 9,
  lastIndex: 0,
  lastTerm: 0,
  force: false,
  commit: 0,
  commitTerm: 0
}
const heartbeat: RaftMessage = { type: 'heartbeat', from: 1, to: 3, term: 9, commit: 0, round: 0 }

describe('a replica that the table does not list', () => {
  it('sends nothing, gives no vote, and takes part again once it is listed', () => {
    const world = new RouterWorld(oneSetTable(1), ['s1'])
    const { router, replica } = world.node('s1', 3)
    const hear = (message: RaftMessage): number => {
      const before = replica.stepped.length
      router.onPacket('router/s1/1', packet('RAFT', { data: encodeRaftMessage(message) }))
      return replica.stepped.length - before
    }
    const ticksOf = (run: () => void): number => {
      const before = replica.ticks
      run()
      return replica.ticks - before
    }
    expect(hear(asksForVote)).toBe(1)
    world.adopt(tableWith(2, [1, 2]))
    world.outside = []
    expect(router.listed()).toBe(false)
    expect(ticksOf(() => world.pass(3_000))).toBe(0)
    expect(hear(asksForVote)).toBe(0)
    expect(hear(heartbeat)).toBe(1)
    expect(world.outside.filter(({ from }) => from === 'router/s1/3')).toEqual([])
    world.adopt(oneSetTable(3))
    expect(ticksOf(() => world.pass(100))).toBe(10)
    expect(hear(asksForVote)).toBe(1)
  })

  it('does not campaign when the process of its leader has stopped', () => {
    const world = new RouterWorld(oneSetTable(1), ['s1'])
    const { router, replica } = world.node('s1', 3)
    router.onPeer('router/s1/1', false, true)
    expect(replica.gone).toEqual([1])
    world.adopt(tableWith(2, [1, 2]))
    router.onPeer('router/s1/1', false, true)
    expect(replica.gone).toEqual([1])
  })

  it('logs once that it was removed, and nothing while it waits to be added', () => {
    const world = new RouterWorld(oneSetTable(1), ['s1'])
    const group = world.groups.get('s1')!
    const { env } = world.node('s1', 3)
    const reported = () => env.events.filter(({ event }) => event === 'replica_removed').length
    world.pass(100)
    expect(reported()).toBe(0)
    const { term } = group
    group.term = 0
    world.adopt(tableWith(2, [1, 2]))
    world.pass(100)
    expect(reported()).toBe(0)
    group.term = term
    world.pass(100)
    world.adopt(tableWith(3, [1, 2]))
    world.pass(100)
    expect(reported()).toBe(1)
  })

  it('continues while it leads, so that it can hand over', () => {
    const world = new RouterWorld(oneSetTable(1), ['s1'])
    world.lead('s1', 3)
    world.adopt(tableWith(2, [1, 2]))
    const { replica } = world.node('s1', 3)
    const before = replica.ticks
    world.pass(100)
    expect(replica.ticks).toBe(before + 10)
  })

  it('sends nothing while the table does not list its whole set', () => {
    const world = new RouterWorld(oneSetTable(1), ['s1'])
    const { router, replica } = world.node('s1', 3)
    const runs = [{ first: 0, count: 64, setId: 's2', slotEpoch: 1 }]
    world.adopt(routerTable(2, runs, ['s2']))
    const before = replica.ticks
    world.pass(1_000)
    expect([router.listed(), replica.ticks]).toEqual([false, before])
  })
})
