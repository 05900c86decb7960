import { Prng } from '@ringset/base'
import { judgeNames } from '@ringset/verify/check'
import type { Swarm } from '@ringset/verify/sim'
import { describe, expect, it } from 'vitest'
import { atArbiter } from '../../src/verify/sim/faults/slot-operations.ts'
import { pick } from '../../src/verify/sim/swarm.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { isLongRun, sample } from '../support/sample.ts'
import { play, repeatedly } from '../support/scripted-world.ts'
import { someSeeds } from '../support/seed.ts'

const namesOf = (world: World): string[] => [
  ...world.devices.map(({ uid }) => uid),
  ...(world.groups?.keys ?? []),
  ...(world.amender?.keys ?? []),
  'lobby'
]

/**
 * Moves the slots of names in use, and their parents, continuously. So tenants are added before the
 * sets have logged that the moves finished, and their slots move as soon as they can.
 */
function addAndMove(world: World, seed: number, untilMs: number): void {
  const random = new Prng(seed, 'script')
  repeatedly(world, { fromMs: 1_000, untilMs, everyMs: 60 }, () =>
    atArbiter(world, ({ changes }, view) => {
      if (view.table === undefined) return
      const name = pick(random, namesOf(world))
      const slot = view.slotOf(name)
      const { moves, slotCount } = view.table
      const to = pick(random, world.topology.firstSets)
      if (moves.length === 0 && random.below(3) === 0) {
        const id = `t${Buffer.from(name).toString('hex')}`
        changes.changeRouting({ type: 'addTenant', id, prefix: name }, () => {})
      } else if (moves.length === 0) {
        for (const one of new Set([slot, slot % slotCount])) {
          if (random.below(3) > 0) changes.move([one], to, () => {})
        }
      } else if (random.below(20) === 0) changes.abort([moves[0]!.slot], () => {})
    })
  )
}

describe('tenants that are added while slots move', () => {
  const worlds: [string, Partial<Swarm>][] = [
    ['groups and sinks', { groups: true, journal: true, rooms: true, users: 3 }],
    ['large groups', { groups: true, largeGroups: true, sets: 3, users: 3, tiny: true }],
    ['expiring messages', { amendments: true, retention: true, journal: true, users: 3 }],
    [
      'changing leaders',
      { groups: true, backends: 2, faults: [{ kind: 'handOver', everyMs: 400 }] }
    ],
    ['crashes', { amendments: true, journal: true, faults: [{ kind: 'crash', everyMs: 700 }] }]
  ]
  it.each(sample(worlds, 1))('lose nothing in a world with %s', (_, world) => {
    // Moves take longer in the worlds with faults, which only the long runs include.
    const seconds = isLongRun ? 10 : 5
    const verdict = play({ seed: 1, seconds, world }, one => addAndMove(one, 1, seconds * 1_000))
    expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
    expect(verdict.marks['split slot moved']).toBeGreaterThan(0)
  })

  // The survivor of s1 is cut off before the split, so its log lacks it.
  it.each(sample(someSeeds([1, 2, 3]), 0))(
    'are recovered from a lost set that lacks the split, seed %s',
    seed => {
      const unjudged = judgeNames.filter(name => name !== 'groups')
      const world = { sets: 3, groups: true, users: 3 }
      const verdict = play({ seed, seconds: 6, world, unjudged }, world => {
        const [survivor, ...others] = world.topology.replicasOf('s1')
        world.kernel.schedule(2_300, () => world.node(survivor!.nodeId).crash('killed', 0))
        repeatedly(world, { fromMs: 2_400, untilMs: 2_900, everyMs: 100 }, () =>
          atArbiter(world, ({ changes }) =>
            changes.changeRouting({ type: 'addTenant', id: 'members', prefix: 'm' }, () => {})
          )
        )
        world.kernel.schedule(3_000, () => {
          for (const { nodeId } of others) world.node(nodeId).retire('killed')
          world.node(survivor!.nodeId).start()
          world.acks.clear()
          atArbiter(world, (_, view) => {
            const { uids, ofLostSet } = world.groups!
            for (const uid of uids)
              if (view.owner(view.slotOf(uid))?.setId === 's1') ofLostSet.add(uid)
          })
        })
        const change = { setId: 's1', epoch: 0, zone: '', weight: 100, routers: [survivor!] }
        repeatedly(world, { fromMs: 3_500, untilMs: 60_000, everyMs: 200 }, () =>
          atArbiter(world, ({ changes }, view) => {
            if (view.set('s1')?.state === 'active')
              changes.changeSet({ ...change, step: 'lose' }, () => {})
            for (let slot = 0; view.owner(slot) !== undefined; slot++) {
              if (view.owner(slot)!.setId === 's1')
                changes.move([slot], `s${2 + (slot % 2)}`, () => {})
            }
            changes.changeSet({ ...change, step: 'remove' }, () => {})
          })
        )
      })
      expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
      expect(verdict.marks['split slot moved']).toBeGreaterThan(0)
    }
  )
})
