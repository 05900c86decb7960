import { describe, expect, it } from 'vitest'
import { groupRaftConfig, ReplicaGroup } from '../testing/replica-group.ts'

const tickMs = 10
const turnMs = 120 * groupRaftConfig.electionTicks * tickMs

/** The replicas that may discard their damaged copies now. */
const allowed = (group: ReplicaGroup): number[] =>
  group.nodes.filter(({ replica }) => replica?.status().mayRepair).map(({ id }) => id)

describe('permission to give up a damaged copy', () => {
  it('is given to one replica at a time, and to none that the group needs', () => {
    const group = new ReplicaGroup()
    const leader = group.leader().id
    const followers = [1, 2, 3].filter(id => id !== leader)
    for (const id of followers) group.damaged.add(id)
    group.pass(turnMs / 2)
    expect(allowed(group), 'the leader before may have given permission').toEqual([])

    const seen = new Set<number>()
    for (let i = 0; i < 40 && seen.size < 2; i++) {
      group.pass(turnMs / 4)
      expect(allowed(group).length).toBeLessThanOrEqual(1)
      for (const id of allowed(group)) seen.add(id)
    }
    expect([...seen].sort()).toEqual(followers)

    const [first, second] = followers as [number, number]
    group.crash(first)
    group.pass(2 * turnMs)
    expect(allowed(group), 'with one replica down the other is needed').toEqual([])
    group.damaged.delete(first)
    group.start(first)
    group.passUntil(() => allowed(group).includes(second), 3 * turnMs)
  })

  it('ends with the turn, and when the damage is repaired', () => {
    const group = new ReplicaGroup()
    const damaged = (group.leader().id % 3) + 1
    group.damaged.add(damaged)
    group.passUntil(() => allowed(group).includes(damaged), 2 * turnMs)
    group.passUntil(() => allowed(group).length === 0, turnMs)
    group.damaged.delete(damaged)
    group.pass(2 * turnMs)
    expect(allowed(group)).toEqual([])
  })

  it('is not needed while leading: a damaged leader hands over to an undamaged replica', () => {
    const group = new ReplicaGroup()
    const leader = group.leader()
    const other = (leader.id % 3) + 1
    group.damaged.add(leader.id).add(other)
    group.pass(100)
    expect(leader.replica!.handOverLeadership()).toBeUndefined()
    expect(group.leader(leader.id).id).toBe(6 - leader.id - other)
    group.damaged.delete(other)
    group.passUntil(() => allowed(group).includes(leader.id), 3 * turnMs)
  })
})
