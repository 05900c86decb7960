import { Router } from '@ringset/router'
import { slotRowName } from '@ringset/router/rows'
import { describe, expect, it } from 'vitest'
import type { World } from '../../src/verify/sim/world.ts'
import {
  compareWithoutOutvoted,
  disputeWorld,
  falsify,
  leadingReplica,
  messageKeys,
  moveToS2,
  moveWrongMessage,
  nodesOf,
  overwrite,
  replicaOn
} from '../support/disputes.ts'
import { play } from '../support/scripted-world.ts'

const run = (seconds: number, script: (world: World) => void, mutant?: string) =>
  play({ seed: 1, seconds, world: disputeWorld, ...(mutant && { mutant }) }, script)

const ownerOf = (world: World, slot: number) => world.nodes[0]!.keeper.view().owner(slot)!.setId

function routerOfS1(world: World): Router {
  const roles = [...nodesOf(world, 's1')[0]!.roles.values()]
  return roles.find(role => role instanceof Router)!
}

describe('a verdict', () => {
  it('outlasts a pass without its replica', () => {
    let outvoted: readonly number[] = []
    const verdict = run(45, world => {
      compareWithoutOutvoted(world)
      world.kernel.schedule(9_400, () => {
        const status = leadingReplica(world, 's1').comparison()
        expect(status.last).toMatchObject({ number: 2, differingRows: 0 })
        outvoted = status.outvoted
      })
    })
    expect(verdict.text).toBeUndefined()
    expect(outvoted).toHaveLength(1)
  })

  it('that is forgotten fails the simulation', () => {
    expect(run(10, () => {}, 'verdict-forgotten').check).toBe('verdict')
  })
})

describe('a slot move', () => {
  it('takes the rows of the majority if the leader is wrong', () => {
    const verdict = run(45, moveWrongMessage)
    expect(verdict.text).toBeUndefined()
    expect(verdict.marks['slot moved']).toBe(1)
  })

  it('spreads a wrong row without the comparison, which the simulation notices', () => {
    expect(run(10, () => {}, 'move-uncompared').check).toBe('spread')
  })

  it('takes the rows of the majority if the leader has a wrong copy of a session', () => {
    const verdict = run(45, world =>
      world.kernel.schedule(4_000, () => {
        const view = world.nodes[0]!.keeper.view()
        const slots = world.devices.map(({ uid }) => view.slotOf(uid))
        const own = messageKeys(world, 's1').map(key => slotRowName(key))
        const reader = (id: string) => slots.filter((_, i) => id.includes(world.devices[i]!.uid))
        // A session between two slots of s1, so that s2 has no copy yet.
        const { key, id, slot } = own.find(
          ({ id }) => new Set(reader(id).filter(it => ownerOf(world, it) === 's1')).size === 2
        )!
        falsify(world, nodesOf(world, 's1')[0]!, 's1', key)
        moveToS2(world, reader(id).find(it => it !== slot)!)
      })
    )
    expect(verdict.text).toBeUndefined()
    expect(verdict.marks['slot moved']).toBe(1)
  })

  it('waits and says why while no majority decides, and lets other slots pass', () => {
    let isSettled = false
    const verdict = run(75, world => {
      const { kernel } = world
      kernel.schedule(4_000, () => {
        const [first] = messageKeys(world, 's1')
        const { slot } = slotRowName(first!)
        const view = world.nodes[0]!.keeper.view()
        const used = new Set(world.devices.map(({ uid }) => view.slotOf(uid)))
        const other = [...Array(view.table!.slotCount).keys()].find(
          it => ownerOf(world, it) === 's1' && !used.has(it) && it !== slot
        )!
        // The leader is right, and the followers are wrong in different ways.
        const [leader, ...followers] = nodesOf(world, 's1')
        for (const [i, node] of followers.entries()) falsify(world, node, 's1', first!, i + 1)
        moveToS2(world, slot)
        moveToS2(world, other)
        kernel.schedule(5_000, () => {
          expect([ownerOf(world, slot), ownerOf(world, other)]).toEqual(['s1', 's2'])
          const held = routerOfS1(world).heldSlots()
          expect(held).toEqual([{ reason: 'differing', count: 1, firstSlot: slot }])
          leadingReplica(world, 's1').compare(undefined, replicaOn(leader!, 's1').replicaId)
        })
        kernel.schedule(70_000, () => {
          isSettled = ownerOf(world, slot) === 's2' && routerOfS1(world).heldSlots().length === 0
        })
      })
    })
    expect(verdict.text).toBeUndefined()
    expect(isSettled).toBe(true)
  })

  it('says that it waits for a message that all replicas lack', () => {
    let held: unknown
    const verdict = run(7, world =>
      world.kernel.schedule(4_000, () => {
        const key = messageKeys(world, 's1')[0]!
        const row = leadingReplica(world, 's1').getRow(key)!
        const store = (value: Buffer | undefined) => {
          for (const node of nodesOf(world, 's1')) overwrite(world, node, 's1', key, value)
        }
        store(undefined)
        moveToS2(world, slotRowName(key).slot)
        world.kernel.schedule(2_000, () => {
          held = routerOfS1(world).heldSlots()
          store(row)
        })
      })
    )
    expect(verdict.text).toBeUndefined()
    expect(held).toMatchObject([{ reason: 'damaged', count: 1 }])
  })

  it('does not wait for a dead replica', () => {
    let owner = ''
    const verdict = run(8, world => {
      const { kernel } = world
      kernel.schedule(3_000, () => {
        const dead = nodesOf(world, 's1')[2]!
        dead.crash('killed', 0)
        kernel.schedule(4_000, () => dead.start())
      })
      kernel.schedule(4_000, () => {
        const { slot } = slotRowName(messageKeys(world, 's1')[0]!)
        moveToS2(world, slot)
        kernel.schedule(500, () => (owner = ownerOf(world, slot)))
      })
    })
    expect(verdict.text).toBeUndefined()
    expect(owner).toBe('s2')
  })
})
