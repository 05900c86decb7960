import { Prng } from '@ringset/base'
import { expect, it } from 'vitest'
import { ReplicaGroup } from '../testing/replica-group.ts'

/** Stalls each of these replicas for 200 to 900 ms, about every other second. */
function starve(group: ReplicaGroup, ids: readonly number[], timeMs: number, random: Prng): void {
  const untilMs = new Map<number, number>()
  const runs = (id: number): boolean => (untilMs.get(id) ?? 0) <= group.nowMs
  for (const endMs = group.nowMs + timeMs; group.nowMs < endMs; group.nowMs += 10) {
    for (const id of ids.filter(runs)) {
      if (random.below(150) === 0) untilMs.set(id, group.nowMs + 200 + random.below(700))
    }
    for (const { id, replica, disk } of group.nodes.filter(({ id }) => runs(id))) {
      replica!.tick()
      const next = () => group.wires.findIndex(({ to }) => to === id)
      while (next() >= 0) group.deliver(next())
      do replica!.flush()
      while (disk.complete())
    }
  }
}

it.each([1, 2, 3])('a starved group settles, and then fails over fast again: seed %i', seed => {
  const group = new ReplicaGroup({ seed, thrifty: true })
  const random = new Prng(seed)
  starve(group, [1, 2, 3], 60_000, random)
  const term = group.replica(1).term()
  expect(group.replica(1).stability().recentElections).toBeGreaterThan(1)
  starve(group, [1, 2, 3], 120_000, random)
  expect(group.replica(1).term() - term).toBeLessThanOrEqual(1)

  group.pass(80_000)
  const { id } = group.leader()
  const startMs = group.nowMs
  group.cut(id)
  group.leader(id)
  expect(group.nowMs - startMs).toBeLessThan(700)
})

it('healthy replicas replace a starved leader, and keep their timeouts', () => {
  const group = new ReplicaGroup()
  const { id } = group.leader()
  starve(group, [id], 30_000, new Prng(1))
  expect(group.leader().id).not.toBe(id)
  expect(group.leader().replica!.stability().timeoutFactor).toBe(1)
})

it('replicas that wait for a CPU bear with a stalling leader, and fail over fast afterwards', () => {
  const group = new ReplicaGroup()
  const { id } = group.leader()
  const term = group.replica(id).term()
  group.cpuWait = 0.6
  starve(group, [id], 30_000, new Prng(1))
  expect(group.replica(id).term()).toBe(term)

  group.cpuWait = 0
  group.pass(1_000)
  const startMs = group.nowMs
  group.cut(id)
  group.leader(id)
  expect(group.nowMs - startMs).toBeLessThan(700)
})
