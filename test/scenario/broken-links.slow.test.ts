import { Prng } from '@ringset/base'
import type { Swarm } from '@ringset/verify/sim'
import { expect, it } from 'vitest'
import { checkLiveness } from '../../src/verify/sim/invariants/liveness-check.ts'
import { Trace } from '../../src/verify/sim/trace.ts'
import { World } from '../../src/verify/sim/world.ts'
import { isLongRun } from '../support/sample.ts'
import { calm, leaderOf } from '../support/scripted-world.ts'
import { isExploring, repetitions, testSeed } from '../support/seed.ts'

type Cut = readonly [from: string, to: string]

const machines = { ...calm, shared: true, backends: 1, tickMs: 50, detours: true }

function directedLinks(count: number): Cut[] {
  const ids = Array.from({ length: count }, (_, i) => `m${i + 1}`)
  return ids.flatMap(from => ids.flatMap((to): Cut[] => (from === to ? [] : [[from, to]])))
}

/** A running cluster in which the machines with these numbers lead s1 and s2. */
function ledBy(leaders: readonly number[], seed: number, swarm: Partial<Swarm> = {}): World {
  const world = new World(seed, new Trace(undefined), undefined, { ...machines, ...swarm })
  for (const device of world.devices) device.sending = false
  for (const backend of world.backends) backend.working = false
  world.kernel.runUntil(2_500)
  for (const [i, number] of leaders.entries()) {
    const set = `s${i + 1}`
    world.leadersOf(set)[0]!.api.handOverLeadership(number)
    world.kernel.runUntil(world.kernel.nowMs() + 300)
    expect(leaderOf(world, set).nodeId).toBe(`m${number}`)
  }
  return world
}

const cases = [1, 2, 3].flatMap(s1 =>
  [1, 2, 3].flatMap(s2 => Array.from({ length: 64 }, (_, mask) => ({ s1, s2, mask })))
)

/** The mask of the same cuts, after two machines have exchanged their names. */
function mirrored(mask: number, a: string, b: string): number {
  const links = directedLinks(3)
  const swap = (id: string): string => (id === a ? b : id === b ? a : id)
  return links.reduce((sum, [from, to], bit) => {
    const twin = links.findIndex(link => link[0] === swap(from) && link[1] === swap(to))
    return sum + (((mask >> bit) & 1) << twin)
  }, 0)
}

/** The leaders share a machine or not. The other cases only rename machines and sets. */
const distinct = cases.filter(
  ({ s1, s2, mask }) => s1 === 1 && s2 <= 2 && mask <= mirrored(mask, s2 === 1 ? 'm3' : 'm1', 'm2')
)

it.each(isExploring ? cases : isLongRun ? distinct : cases.filter((_, i) => i % 98 === 66))(
  'three machines serve their users: leaders m$s1 and m$s2, cuts $mask',
  ({ s1, s2, mask }) => {
    const cuts = directedLinks(3).filter((_, bit) => mask & (1 << bit))
    expect(checkLiveness(ledBy([s1, s2], mask + 1), { cuts }).unmasked).toEqual([])
  }
)

it.each(Array.from({ length: repetitions({ usual: 1, explore: 40 }) }, (_, i) => testSeed() + i))(
  'five machines serve their users: seed %d',
  seed => {
    const random = new Prng(seed, 'cuts')
    const cuts = directedLinks(5).filter(() => random.below(4) === 0)
    const world = ledBy([1 + random.below(5), 1 + random.below(5)], seed, { routers: 5 })
    expect(checkLiveness(world, { cuts }).unmasked).toEqual([])
  }
)

it('the gateways of a minority shed their clients, even if it has the arbiters', () => {
  const isMinor = (id: string): boolean => id <= 'm2'
  const cuts = directedLinks(5).filter(([from, to]) => isMinor(from) !== isMinor(to))
  expect(checkLiveness(ledBy([1, 4], 1, { routers: 5 }), { cuts }).unmasked).toEqual([])
})

it('a back end and a gateway reach a leader behind broken links while the arbiters are down', () => {
  const world = ledBy([], 1, { shared: false, sets: 1, arbiters: 1 })
  const leader = leaderOf(world, 's1').nodeId
  const cuts = ['b0', leader === 's1-a' ? 's1-b' : 's1-a'].map((from): Cut => [from, leader])
  expect(checkLiveness(world, { cuts, crashed: ['a1'] }).unmasked).toEqual([])
  expect(world.network.links.filter(({ via }) => via)).toHaveLength(2)
})

it('without detours, a broken link between two leaders stops deliveries', () => {
  const world = ledBy([1, 2], 1, { detours: false })
  expect(checkLiveness(world, { cuts: [['m1', 'm2']] }).unmasked).not.toEqual([])
})
