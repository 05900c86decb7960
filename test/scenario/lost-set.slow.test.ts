import { Prng } from '@ringset/base'
import { eraMessages } from '@ringset/protocol'
import { judgeNames } from '@ringset/verify/check'
import type { Swarm } from '@ringset/verify/sim'
import { describe, expect, it } from 'vitest'
import type { SimProcess } from '../../src/verify/sim/cluster/sim-process.ts'
import { recoverSet } from '../../src/verify/sim/faults/set-recovery.ts'
import { atArbiter } from '../../src/verify/sim/faults/slot-operations.ts'
import { pick } from '../../src/verify/sim/swarm.ts'
import { arbiterGroup } from '../../src/verify/sim/topology.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { isLongRun } from '../support/sample.ts'
import { leaderOf, play, repeatedly } from '../support/scripted-world.ts'
import { repetitions, someSeeds, testSeed } from '../support/seed.ts'

const atMs = 3_000

/** Permanently kills all replicas of s1 except the leader. */
function loseMajority(world: World): void {
  const survivor = leaderOf(world, 's1')
  for (const { nodeId } of world.topology.replicasOf('s1')) {
    if (nodeId !== survivor.nodeId) world.node(nodeId).retire('killed')
  }
}

/** The only surviving replica of s1. */
const survivorOf = (world: World): SimProcess =>
  world.topology
    .replicasOf('s1')
    .map(({ nodeId }) => world.node(nodeId))
    .find(({ retired }) => !retired)!

const recover = (world: World): void => recoverSet(world, 's1', survivorOf(world).nodeId)

/**
 * Sessions resume after a jump in msgids, which the contiguity checks do not expect, and read
 * cursors may be stale.
 */
const unjudged = ['contiguity', 'session-log', 'read-state'] as const

function lose(seed: number, swarm: Partial<Swarm>, more: (world: World) => void = () => {}) {
  return play({ seed, seconds: 12, world: { sets: 3, ...swarm }, unjudged }, world => {
    world.kernel.schedule(atMs, () => loseMajority(world))
    repeatedly(world, { fromMs: atMs + 500, untilMs: 60_000, everyMs: 200 }, () => recover(world))
    more(world)
  })
}

/** Crashes a node, and restarts it a moment later. */
function restart(world: World, node: SimProcess): void {
  node.crash('killed', 0)
  world.kernel.schedule(300, () => node.start())
}

/**
 * The last replica of s1 is a follower that has been cut off, so it lacks messages and group
 * changes that other sets have. The checks of other conversations do not allow for that.
 */
function loseNewestEntries(seed: number) {
  const faults = [{ kind: 'handOver', everyMs: 1_500 }] as const
  const swarm = { sets: 3, groups: true, users: 3, tiny: seed % 2 === 0, faults }
  const others = judgeNames.filter(name => name !== 'groups')
  return play({ seed, seconds: 6, world: swarm, unjudged: others }, world => {
    const nodes = world.topology.replicasOf('s1').map(({ nodeId }) => world.node(nodeId))
    let survivor = nodes[0]!
    world.kernel.schedule(atMs - 700, () => {
      survivor = nodes.find(node => node !== leaderOf(world, 's1'))!
      survivor.crash('killed', 0)
    })
    world.kernel.schedule(atMs, () => {
      for (const node of nodes) if (node !== survivor) node.retire('killed')
      survivor.start()
      world.acks.clear()
      const { uids, ofLostSet } = world.groups!
      const view = world.node(world.topology.replicasOf(arbiterGroup)[0]!.nodeId).keeper.view()
      for (const uid of uids) if (view.owner(view.slotOf(uid))?.setId === 's1') ofLostSet.add(uid)
    })
    const random = new Prng(seed, 'moves')
    repeatedly(world, { fromMs: 500, untilMs: 6_000, everyMs: 300 }, () =>
      atArbiter(world, ({ changes }, view) => {
        if (view.table === undefined) return
        const slot = view.slotOf(pick(random, world.groups!.keys))
        changes.move([slot], pick(random, ['s1', 's2', 's3']), () => {})
      })
    )
    repeatedly(world, { fromMs: atMs + 500, untilMs: 60_000, everyMs: 200 }, () => recover(world))
  })
}

describe('groups after the loss of a set and its newest entries', () => {
  const seeds = Array.from(
    { length: repetitions({ usual: 1, explore: 20 }) },
    (_, i) => testSeed() + i
  )
  it.each(seeds)('agree again, seed %s', seed => {
    const verdict = loseNewestEntries(seed)
    expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
  })
})

describe('a set that has lost its majority for good', () => {
  const mustBeRecovered = (seed: number, more: (world: World) => void = () => {}): void => {
    let removed = false
    let broken = 0
    const verdict = lose(seed, {}, world => {
      more(world)
      repeatedly(world, { fromMs: atMs, untilMs: 60_000, everyMs: 500 }, () => {
        removed ||= world.nodes.some(
          ({ keeper }) => keeper.view().epoch > 1 && keeper.view().set('s1') === undefined
        )
        const held = world.devices.flatMap(device => [...device.held.values()])
        broken = Math.max(broken, held.filter(msgid => msgid >= eraMessages).length)
      })
    })
    expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
    expect(removed).toBe(true)
    expect(broken).toBeGreaterThan(0)
  }

  it.each(someSeeds([1, 2, 3]))('is recovered from its last replica, seed %s', seed =>
    mustBeRecovered(seed)
  )

  if (isLongRun) {
    it('is recovered although that one dies again and again meanwhile', () => {
      mustBeRecovered(4, world => {
        repeatedly(world, { fromMs: atMs + 800, untilMs: atMs + 3_500, everyMs: 900 }, () => {
          const survivor = survivorOf(world)
          if (survivor.alive) restart(world, survivor)
        })
      })
    })

    it('is recovered although leaders of the sets that take its slots die meanwhile', () => {
      mustBeRecovered(5, world => {
        for (const [i, group] of ['s2', 's3', 's2', 's3'].entries()) {
          world.kernel.schedule(atMs + 700 + 500 * i, () => {
            const leader = leaderOf(world, group)
            if (leader !== undefined) restart(world, leader)
          })
        }
      })
    })

    it('is given up although its last replica has lost its folder, too', () => {
      mustBeRecovered(6, world => {
        world.kernel.schedule(atMs + 10, () => {
          const survivor = survivorOf(world)
          survivor.crash('killed', 0)
          survivor.drive.replace()
          // Earlier acknowledged messages are lost, and no device requests them.
          world.acks.clear()
          world.kernel.schedule(300, () => survivor.start())
        })
      })
    })
  }
})
