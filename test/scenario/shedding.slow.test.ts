import type { Transfer } from '@ringset/transfer'
import type { Swarm } from '@ringset/verify/sim'
import { describe, expect, it } from 'vitest'
import { knownProcesses } from '../../src/arbiter/processes.ts'
import { Trace } from '../../src/verify/sim/trace.ts'
import { World } from '../../src/verify/sim/world.ts'
import { calm, leaderOf, repeatedly } from '../support/scripted-world.ts'

function started(swarm: Partial<Swarm>): World {
  const quiet = { sets: 1, tickMs: 50, sendEveryMs: 2_000, transferLeaseMs: 10_000, tokenMs: 0 }
  const world = new World(1, new Trace(undefined), undefined, { ...calm, ...quiet, ...swarm })
  pass(world, 4_000)
  return world
}

const pass = ({ kernel }: World, forMs: number): void =>
  void kernel.runUntil(kernel.nowMs() + forMs)

function isolate(world: World, nodeId: string, isCut: boolean): void {
  const node = world.node(nodeId)
  for (const other of world.nodes.filter(one => one !== node)) {
    world.network.setCut(node, other, isCut)
    world.network.setCut(other, node, isCut)
  }
}

const usersOn = ({ devices, gates }: World, nodeId: string): number =>
  devices.filter(device => gates.connectionOf(device)?.process.nodeId === nodeId).length

describe('a machine whose links keep opening, and then stall', () => {
  it.each([20, 150, 600])('sheds its users for good if a link works for %i ms', worksMs => {
    const world = started({ shared: true, users: 12 })
    const nodeId = ['m1', 'm2'].find(id => id !== leaderOf(world, 's1').nodeId)!
    const node = world.node(nodeId)
    expect(usersOn(world, nodeId)).toBeGreaterThan(0)
    const untilMs = world.kernel.nowMs() + 30_000
    repeatedly(world, { fromMs: 0, untilMs, everyMs: 2_000 }, () => {
      isolate(world, nodeId, false)
      for (const other of world.nodes) world.network.reset(node, other)
      world.kernel.schedule(worksMs, () => isolate(world, nodeId, true))
    })
    pass(world, 8_000)
    const role = node.roles.get(`transfer/s1-t${nodeId[1]}`) as Transfer
    while (world.kernel.nowMs() < untilMs) {
      expect([usersOn(world, nodeId), role.departure.state]).toEqual([0, 'draining'])
      pass(world, 250)
    }
    isolate(world, nodeId, false)
    pass(world, 10_000)
    expect(role.departure.state).toBe('up')
  })
})

it('the lease of a dead gateway expires although the leader changes every three seconds', () => {
  const world = started({ shared: true, routers: 5 })
  const dead = world.gates.connectionOf(world.devices[0]!)!.process
  dead.crash('powerLoss', 0)
  const untilMs = world.kernel.nowMs() + 14_000
  repeatedly(world, { fromMs: 2_900, untilMs, everyMs: 3_000 }, () => {
    world.leadersOf('s1')[0]!.api.handOverLeadership()
  })
  pass(world, 9_000)
  expect(world.counts.get('transfer_lease_expired')).toBeUndefined()
  pass(world, 5_000)
  expect(world.counts.get('transfer_lease_expired')).toBe(1)
  expect(world.counts.get('transfer_instance_expired')).toBeUndefined()
})

describe('the only arbiter', () => {
  const downIn = (world: World): string[] =>
    knownProcesses(world.node('a1').keeper.view().table!).flatMap(({ nodeId, state }) =>
      state === 'down' ? nodeId : []
    )

  it('marks nobody down while it is isolated, nor when its links return one by one', () => {
    const world = started({ arbiters: 1, users: 3 })
    const arbiter = world.node('a1')
    const { epoch } = arbiter.keeper.view()
    isolate(world, 'a1', true)
    pass(world, 15_000)
    expect(downIn(world)).toEqual([])
    world.network.setCut(arbiter, world.node('s1-c'), false)
    world.network.setCut(world.node('s1-c'), arbiter, false)
    pass(world, 8_000)
    isolate(world, 'a1', false)
    pass(world, 4_000)
    expect(arbiter.keeper.view().epoch).toBe(epoch)
  })

  it('marks all nodes down that refuse its connections', () => {
    const world = started({ arbiters: 1, users: 3 })
    for (const id of ['s1-a', 's1-b', 's1-c']) world.node(id).crash('killed', 0)
    pass(world, 2_000)
    expect(new Set(downIn(world))).toEqual(new Set(['s1-a', 's1-b', 's1-c']))
  })
})
