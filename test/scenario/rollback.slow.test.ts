import { leftBehind } from '@ringset/control/status'
import { planResume } from '@ringset/operations/repair-steps'
import { encodeValue, keyIn } from '@ringset/protocol/records'
import { scheduleRecords } from '@ringset/protocol/server'
import type { RouteClient } from '@ringset/route-client'
import { Router } from '@ringset/router'
import type { SimVerdict, Swarm } from '@ringset/verify/sim'
import { describe, expect, it } from 'vitest'
import { atArbiter } from '../../src/verify/sim/faults/slot-operations.ts'
import { reportsOf, resumeArbiters } from '../../src/verify/sim/lineage/sim-resume.ts'
import { TimeTravel } from '../../src/verify/sim/lineage/time-travel.ts'
import { withRollback } from '../../src/verify/sim/swarm.ts'
import { arbiterGroup } from '../../src/verify/sim/topology.ts'
import { Trace } from '../../src/verify/sim/trace.ts'
import { World } from '../../src/verify/sim/world.ts'
import { mutantNamed } from '../mutants/registry.ts'
import { isLongRun, sample } from '../support/sample.ts'
import { calm, leaderOf, play, repeatedly } from '../support/scripted-world.ts'
import { someSeeds } from '../support/seed.ts'

const mustPass = ({ ok, check, text }: SimVerdict): void =>
  expect(ok, `${check}: ${text}`).toBe(true)

const rolledBack = (
  seed: number,
  rollback: Swarm['rollback'],
  script: (world: World) => void = () => {}
) =>
  play({ seed, seconds: 3, world: { ...withRollback, sets: 3, journal: true, rollback } }, script)

const nodesOf = (world: World, group: string) =>
  world.topology.replicasOf(group).map(({ nodeId }) => world.node(nodeId))

describe('a set whose replicas all start from older disks', () => {
  it.each(someSeeds([1, 2, 3]))('is fenced before its first write, seed %s', seed => {
    const verdict = rolledBack(seed, 'connected')
    mustPass(verdict)
    expect(verdict.marks['outdated set fenced']).toBe(1)
  })

  it.each(someSeeds([1, 2, 3]))('waits for witnesses that start later, seed %s', seed => {
    const world = { ...withRollback, sets: 2, shared: false, rollback: 'first' } as const
    const verdict = play({ seed, seconds: 3, world }, () => {})
    mustPass(verdict)
    expect(verdict.counts.set_awaits_witness).toBeGreaterThan(0)
  })

  it.each(someSeeds([2, 3, 4]))('keeps what it has accepted in isolation, seed %s', seed => {
    const verdict = rolledBack(seed, 'isolated')
    mustPass(verdict)
    expect(verdict.marks['conflicting copy dropped']).toBeGreaterThan(0)
  })

  it.each(['conflicts-kept', 'drop-without-reset'])('fails with the mutant %s', mutant => {
    const world = { sets: 3, rollback: 'isolated' } as const
    const { check } = play({ seed: 2, seconds: 3, world, mutant }, () => {})
    expect(mutantNamed(mutant).noticedBy).toContain(check)
  })

  it.each(sample(someSeeds([2, 3, 4]), 0))(
    'is recovered while other leaders crash, seed %s',
    seed => {
      let crashes = 0
      const verdict = rolledBack(seed, 'connected', world =>
        repeatedly(world, { fromMs: 3_000, untilMs: 60_000, everyMs: 70 }, () => {
          const { sets = [], moves = [] } = leaderOf(world, arbiterGroup)?.keeper.view().table ?? {}
          const isRecovering = sets.some(({ state }) => state === 'lost')
          const leader = isRecovering && moves[0] ? leaderOf(world, moves[0].to) : undefined
          if (leader === undefined || crashes === 8) return
          crashes++
          leader.crash('killed', 0)
          world.kernel.schedule(50, () => leader.start())
        })
      )
      mustPass(verdict)
      expect(crashes).toBeGreaterThan(0)
    }
  )

  if (isLongRun)
    it('is rolled back only once slow links have delivered their packets', () => {
      const swarm = {
        sets: 2,
        rollback: 'connected',
        latencyMeanMs: 8,
        shared: false,
        lanes: false
      } as const
      const verdict = play({ seed: 1, seconds: 3, world: swarm }, world => {
        const slow = (factor: number) => (): void => {
          const own = nodesOf(world, world.rollback!.setId!)
          for (const node of own) {
            for (const other of world.nodes.filter(other => !own.includes(other)))
              world.network.setSlow(node, other, factor)
          }
        }
        world.kernel.schedule(2_000, slow(5_000))
        world.kernel.schedule(2_900, slow(1))
      })
      mustPass(verdict)
    })

  it('is not protected if its witnesses forget it', () => {
    const world = { sets: 3, rollback: 'connected' } as const
    const { check } = play({ seed: 1, seconds: 3, world, mutant: 'witness-forgets' }, () => {})
    expect(mutantNamed('witness-forgets').noticedBy).toContain(check)
  })
})

describe('a healthy set whose witnesses are down (I-5)', () => {
  /** Stops all nodes but those of s1 at 3 s, and counts the acknowledgements after 12 s. */
  function alone(script: (world: World, own: ReturnType<typeof nodesOf>) => void, sets = 2) {
    const acks: number[] = []
    const verdict = play({ seed: 1, seconds: 24, world: { sets, shared: false } }, world => {
      const own = nodesOf(world, 's1')
      world.kernel.schedule(3_000, () => {
        for (const node of world.nodes) if (!own.includes(node)) node.crash('powerLoss', 0)
      })
      script(world, own)
      for (const atMs of [12_000, 23_900])
        world.kernel.schedule(atMs, () => acks.push(world.acks.size))
    })
    mustPass(verdict)
    return { serves: acks[1]! > acks[0]!, waited: (verdict.counts.set_awaits_witness ?? 0) > 0 }
  }
  const restart = ({ kernel }: World, nodes: ReturnType<typeof nodesOf>, atMs: number): void => {
    for (const node of nodes) {
      kernel.schedule(atMs, () => node.crash('powerLoss', 0))
      kernel.schedule(atMs + 300, () => node.start())
    }
  }

  it('waits after a start', () => {
    const outcome = alone((world, own) => restart(world, own, 3_000))
    expect(outcome).toEqual({ serves: false, waited: true })
  })

  it('does not wait if it is the only set', () => {
    const outcome = alone((world, own) => restart(world, own, 3_000), 1)
    expect(outcome).toEqual({ serves: true, waited: false })
  })

  it.each(['s2', arbiterGroup])('serves once %s has started', group => {
    const outcome = alone((world, own) => {
      restart(world, own, 3_000)
      for (const node of nodesOf(world, group)) world.kernel.schedule(12_000, () => node.start())
    })
    expect(outcome).toEqual({ serves: true, waited: true })
  })

  it('serves once an operator has told any replica', () => {
    const outcome = alone((world, own) => {
      restart(world, own, 3_000)
      world.kernel.schedule(12_000, () => {
        const follower = own.find(node => node !== leaderOf(world, 's1'))!
        for (const role of follower.roles.values())
          if (role instanceof Router) role.serveUnchecked()
      })
    })
    expect(outcome).toEqual({ serves: true, waited: true })
  })

  it('does not wait after a quick rolling restart', () => {
    const outcome = alone((world, own) => {
      for (const [i, node] of [...own, ...own].entries()) restart(world, [node], 3_000 + i * 1_200)
    })
    expect(outcome).toEqual({ serves: true, waited: false })
  })

  it('does not wait after a partition of all its replicas', () => {
    const outcome = alone(({ kernel, network }, own) => {
      const cut = (isCut: boolean) => () => {
        for (const a of own) for (const b of own) if (a !== b) network.setCut(a, b, isCut)
      }
      kernel.schedule(3_000, cut(true))
      kernel.schedule(11_000, cut(false))
    })
    expect(outcome).toEqual({ serves: true, waited: false })
  })
})

it('a set that has started without the arbiters holds scheduled messages until they answer', () => {
  const due: (number | undefined)[] = []
  const verdict = play({ seed: 1, seconds: 14, world: { sets: 1, permits: true } }, world => {
    const { kernel } = world
    const route = () => (world.scheduler as unknown as { route: RouteClient }).route
    const content = { value: encodeValue({}), dueAtMs: 1, isTask: true }
    const changes = [{ key: keyIn(scheduleRecords.item, 'a'), version: 0, content }]
    const deadlineMs = 1_000
    kernel.schedule(2_000, () => {
      const write = { owner: 'ann', id: 1, changes }
      route().request({ key: 'ann' }, 'RECORDS_WRITE', write, { deadlineMs, onDone() {} })
    })
    const groups = ['s1', arbiterGroup].map(group => nodesOf(world, group))
    kernel.schedule(3_000, () => {
      for (const node of groups.flat()) node.crash('powerLoss', 0)
    })
    for (const [i, atMs] of [3_500, 10_000].entries()) {
      kernel.schedule(atMs, () => {
        for (const node of groups[i]!) node.start()
      })
    }
    const ask = (): void =>
      void route().request(
        { setId: 's1' },
        'RECORDS_DUE',
        { after: '' },
        {
          deadlineMs,
          onDone: result =>
            due.push('payload' in result ? result.payload.records.length : undefined)
        }
      )
    for (const atMs of [2_500, 9_000, 13_500]) kernel.schedule(atMs, ask)
  })
  mustPass(verdict)
  expect(due).toEqual([1, 0, 1])
})

/** One arbiter has revoked the key `a`. The other two were rolled back, and have added `c`. */
function forkedArbiters() {
  const world = new World(1, new Trace(undefined), undefined, { ...calm, arbiters: 3 })
  for (const device of world.devices) device.sending = false
  const pass = (forMs: number) => world.kernel.runUntil(world.kernel.nowMs() + forMs)
  const hashOf = (name: string) => name.repeat(64)
  const addKey = (name: string) => {
    const limits = { createdAtMs: 1, expiresAtMs: 0, callsPerSecond: 0 }
    const key = { name, hash: hashOf(name), scopes: ['tokens'], tenant: '', ...limits }
    atArbiter(world, ({ changes }) => changes.addKey(key, () => {}))
    pass(1_000)
  }
  pass(2_000)
  const chosen = leaderOf(world, arbiterGroup)
  const table = () => chosen.keeper.view().table!
  const others = world.nodes.filter(node => node !== chosen)
  const snapshots = others.map(node => node.snapshot())
  addKey('a')
  addKey('b')
  atArbiter(world, ({ changes }) => changes.revokeKey(hashOf('a'), () => {}))
  while (table().apiKeys!.length > 1) pass(1)
  for (const node of world.nodes) node.crash('killed', 0)
  pass(1_000)

  world.rollback = Object.assign(new TimeTravel(world, 0), { hasHappened: true })
  world.invariants.allowForks()
  for (const rollBack of snapshots) rollBack()
  for (const node of others) node.start()
  pass(5_000)
  addKey('c')
  chosen.start()
  pass(5_000)
  const recover = (): void => {
    resumeArbiters(world, planResume(reportsOf(world), table(), [`arbiters=${chosen.nodeId}`])[0]!)
    pass(2_000)
  }
  return { world, chosen, table, pass, recover }
}

it('the chosen arbiter keeps a revocation that was acknowledged just before a crash', () => {
  const { table, recover } = forkedArbiters()
  recover()
  expect(table().apiKeys!.map(({ name }) => name)).toEqual(['b'])
})

it('an arbiter that was down during a recovery keeps its data, and is reported', () => {
  const { world, chosen, table, pass, recover } = forkedArbiters()
  const arbiterOf = ({ replicas }: typeof chosen) => replicas.find(it => it.group === arbiterGroup)
  const absent = world.nodes.find(node => node !== chosen && arbiterOf(node))!
  const { lastIndex } = arbiterOf(absent)!.api.status()
  absent.crash('killed', 0)
  recover()
  absent.start()
  pass(10_000)
  expect(arbiterOf(absent)!.api.status().lastIndex).toBe(lastIndex)
  const reported = leftBehind(reportsOf(world), table())
  expect(reported.map(({ set, copy }) => [set, copy.node.nodeId])).toEqual([['', absent.nodeId]])
  expect(world.leadersOf(arbiterGroup).length).toBe(1)
})
