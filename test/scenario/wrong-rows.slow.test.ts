import { describe, expect, it } from 'vitest'
import type { World } from '../../src/verify/sim/world.ts'
import { leaderOf, moveSlot, play } from '../support/scripted-world.ts'

/** Gives one replica a changed, an added and a missing row, all unknown to the state machine. */
function falsify(world: World, group: string, isLeader: boolean): void {
  const holders = world.nodes.filter(node => node.replicas.some(it => it.group === group))
  const wrong = holders.find(node => (node === leaderOf(world, group)) === isLeader)
  for (const node of holders) {
    const rows = node === wrong ? { changed: 'b', added: 'a' } : { changed: 'a', removed: 'a' }
    const added = new Map(
      Object.entries(rows).map(([name, text]) => [`group/${name}`, Buffer.from(text)])
    )
    for (const key of added.keys()) world.invariants.falsified.add(key)
    node.disk.group(group).write({ added, sync: true }, () => {})
  }
}

const run = (seed: number, compareMs: number, isLeader: boolean) =>
  play({ seed, seconds: 45, world: { compareMs, users: 4, sendEveryMs: 500 } }, world => {
    world.kernel.schedule(2_000, () => {
      for (const group of world.topology.groups) falsify(world, group, isLeader)
    })
    world.kernel.schedule(3_000, () => moveSlot(world, 0))
  })

describe('wrong rows in every group', () => {
  it.each([false, true])('are repaired under traffic; on the leader: %s', isLeader => {
    expect(run(isLeader ? 1 : 2, 5_000, isLeader).text).toBeUndefined()
  })

  it('stay if the replicas are not compared', () => {
    expect(run(3, 0, false).check).toBe('rows')
  })
})
