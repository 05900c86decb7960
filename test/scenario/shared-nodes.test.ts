import { describe, expect, it } from 'vitest'
import { balanceAfterMs } from '../../src/verify/sim/cluster/sim-roles.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { play } from '../support/scripted-world.ts'

const world = { sets: 3, routers: 3, arbiters: 3, shared: true, users: 4, sendEveryMs: 1_500 }

/** The number of sets that each node leads, and the sum of the terms of the sets. */
function leadership({ nodes }: World): { leads: number[]; terms: number } {
  const led = nodes.map(({ replicas }) =>
    replicas.filter(({ group, api }) => group !== 'arbiter' && api.leading())
  )
  const terms = led.flat().reduce((sum, { api }) => sum + api.term(), 0)
  return { leads: led.map(own => own.length), terms }
}

it('a node that leads 16 sets shares them out after one wait', () => {
  let leads: number[] = []
  play({ seed: 1, seconds: 9, world: { ...world, sets: 16, tickMs: 50 } }, world => {
    world.kernel.schedule(3_000, () => {
      for (const { group, api } of world.nodes.flatMap(({ replicas }) => replicas))
        if (group !== 'arbiter' && api.leading()) api.handOverLeadership(1)
    })
    // Ten transfers follow one another, each at the next check of its set.
    world.kernel.schedule(3_000 + balanceAfterMs + 10 * 400, () => {
      leads = leadership(world).leads
    })
  })
  expect(leads.toSorted()).toEqual([5, 5, 6])
})

describe('three nodes with three sets', () => {
  it('lead one set each, even after a failure, but not while a node fails repeatedly', () => {
    const seen: ReturnType<typeof leadership>[] = []
    const verdict = play({ seed: 1, seconds: 22, world }, world => {
      const at = (steps: number, event: () => void): void =>
        void world.kernel.schedule(steps * balanceAfterMs, event)
      const node = world.node('m1')
      for (const steps of [5, 6.9, 11, 19, 21.9]) at(steps, () => seen.push(leadership(world)))
      at(5.1, () => node.crash('killed', 0))
      for (const steps of [7, 8, 9, 10]) {
        at(steps, () => node.start())
        at(steps + 0.9, () => node.crash('killed', 0))
      }
      at(11.1, () => node.start())
    })
    expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
    const [started, failed, unstable, returned, later] = seen
    expect(started!.leads).toEqual([1, 1, 1])
    expect(failed!.leads.toSorted()).toEqual([0, 1, 2])
    expect(unstable).toEqual(failed)
    expect(returned).toEqual({ leads: [1, 1, 1], terms: failed!.terms + 1 })
    expect(later).toEqual(returned)
  })

  it('keep the leaders that an operator has chosen while the replicas disagree', () => {
    const seen: ReturnType<typeof leadership>[] = []
    play({ seed: 1, seconds: 22, world: { ...world, compareMs: 2_000 } }, world => {
      const groups = world.topology.groups.filter(group => group !== 'arbiter')
      world.invariants.falsified.add('group/wrong')
      world.kernel.schedule(2_000, () => {
        for (const [i, { disk }] of ['m1', 'm2', 'm3'].map(id => world.node(id)).entries()) {
          const added = new Map([['group/wrong', Buffer.of(i)]])
          for (const group of groups) disk.group(group).write({ added, sync: true }, () => {})
        }
      })
      world.kernel.schedule(10_000, () => {
        for (const { group, api } of world.nodes.flatMap(({ replicas }) => replicas))
          if (group !== 'arbiter' && api.leading()) api.handOverLeadership(1)
      })
      for (const atMs of [10_500, 21_000])
        world.kernel.schedule(atMs, () => seen.push(leadership(world)))
    })
    expect(seen[0]!.leads).toEqual([3, 0, 0])
    expect(seen[1]).toEqual(seen[0])
  })
})
