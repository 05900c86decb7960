import { Arbiter } from '@ringset/arbiter'
import type { Prng } from '@ringset/base'
import { parseSession, routerEndpoint } from '@ringset/protocol'
import { Router } from '@ringset/router'
import type { SimProcess } from '../cluster/sim-process.ts'
import { simTenant, simVersion } from '../cluster/sim-roles.ts'
import type { CoveragePoint } from '../coverage-points.ts'
import { pick } from '../swarm.ts'
import { arbiterGroup, slotCount } from '../topology.ts'
import { replayedSessions } from '../users/sim-replayer.ts'
import type { World } from '../world.ts'

/**
 * Asks the leader of the arbiter group to move some slots to other sets, mostly slots with users.
 */
export function moveSlots(world: World, random: Prng): void {
  const { setIds } = world.topology
  const slots = Array.from({ length: 1 + random.below(4) }, () => slotOf(world, random))
  const targets = slots.map(() => pick(random, setIds))
  // Sometimes add a range of slots, to include slots without users.
  const rangeSlots = random.below(4) === 0 ? random.below(12) : 0
  for (let i = 1; i <= rangeSlots; i++) {
    slots.push((slots[0]! + i) % slotCount)
    targets.push(targets[0]!)
  }
  atArbiter(world, (arbiter, view) => {
    for (const to of new Set(targets)) {
      const leaving = slots.filter((slot, i) => targets[i] === to && view.owner(slot)?.setId !== to)
      if (leaving.length > 0) {
        arbiter.changes.move(leaving, to, refusal => {
          if (refusal === undefined) world.marks.hit('slot sent on its way')
        })
      }
    }
  })
  if (random.below(3) === 0) pinSlot(world, random)
}

/** Pins the slot of a user, or removes its pin. Sometimes also changes tenant pins. */
function pinSlot(world: World, random: Prng): void {
  const { uid } = pick(random, world.devices)
  const setId = pick(random, world.topology.setIds)
  const percent = random.below(101)
  const choice = random.below(6)
  const ofTenant = world.swarm.tenants && random.below(2) === 0
  atArbiter(world, ({ changes }) => {
    const none = (): void => {}
    if (ofTenant && choice < 3) {
      changes.changeRouting(
        { type: 'pin', match: 'tenant', value: simTenant.id, setId },
        refusal => {
          if (refusal === undefined) world.marks.hit('tenant pinned')
        }
      )
    } else if (ofTenant) {
      changes.changeRouting({ type: 'unpin', match: 'tenant', value: simTenant.id }, none)
    } else if (choice < 3) {
      changes.changeRouting({ type: 'pin', match: 'uid', value: uid, setId }, refusal => {
        if (refusal === undefined) world.marks.hit('slot pinned')
      })
    } else if (choice === 3)
      changes.changeRouting({ type: 'unpin', match: 'uid', value: uid }, none)
    else if (choice === 4) {
      const rule = { version: simVersion, percent, uids: [uid], prefixes: [] }
      changes.changeRouting({ type: 'setCanary', rule }, none)
    } else changes.changeRouting({ type: 'removeCanary', version: '' }, none)
  })
}

/**
 * Adds the spare set, moves slots to it, drains it and removes it. Each call performs one step, or
 * one that is refused. A removed name cannot be used again.
 */
export function changeSets(world: World, random: Prng): void {
  const { spare, firstSets } = world.topology
  if (spare === undefined) return
  const choice = random.below(4)
  const wanted = Array.from({ length: 4 }, () => slotOf(world, random))
  const elsewhere = pick(random, firstSets)
  const routers = [...world.topology.replicasOf(spare)]
  const change = { setId: spare, epoch: 0, zone: 'default', weight: 100, routers }
  atArbiter(world, (arbiter, view) => {
    const { changes } = arbiter
    const step = (name: 'add' | 'drain' | 'remove', mark?: CoveragePoint): void =>
      changes.changeSet({ ...change, step: name }, refusal => {
        if (refusal === undefined && mark !== undefined) world.marks.hit(mark)
      })
    const set = view.set(spare)
    if (set === undefined) step('add', 'set added')
    else if (set.state === 'draining' && choice < 3) {
      for (const run of view.table!.runs) {
        if (run.setId !== spare) continue
        for (let slot = run.first; slot < run.first + run.count; slot++) {
          changes.move([slot], elsewhere, () => {})
        }
      }
      step('remove', 'set removed')
    } else if (set.state === 'draining') step('add')
    else if (choice === 0) step('drain')
    else for (const slot of wanted) changes.move([slot], spare, () => {})
  })
}

/** Asks the arbiter to abort one or two moves, which may be part of a batch. */
export function abortMove(world: World, random: Prng): void {
  const at = random.float()
  const count = 1 + random.below(2)
  atArbiter(world, (arbiter, view) => {
    const moves = view.table?.moves ?? []
    const aborted = moves.slice(Math.floor(at * moves.length)).slice(0, count)
    const slots = aborted.map(({ slot }) => slot)
    if (slots.length > 0) arbiter.changes.abort(slots, () => {})
  })
}

/** Sends a request to the leader of the arbiter group, if there is one. */
export function atArbiter(
  world: World,
  change: (
    arbiter: Arbiter,
    view: SimProcess['keeper'] extends { view(): infer V } ? V : never
  ) => void
): void {
  for (const node of world.nodes) {
    for (const { group, api, endpoint } of node.replicas) {
      const role = node.roles.get(endpoint)
      if (group !== arbiterGroup || !api.leading() || node.paused) continue
      if (!(role instanceof Arbiter)) continue
      change(role, node.keeper.view())
      node.wake(endpoint)
      return
    }
  }
}

function slotOf(world: World, random: Prng): number {
  const view = world.nodes[0]!.keeper.view()
  const session = pick(random, world.sessions)
  const device = pick(random, world.devices)
  const choice = random.below(4)
  if (view.table === undefined) return 0
  if (world.swarm.retention && world.amender !== undefined && random.below(3) > 0) {
    return view.slotOf(pick(random, world.amender.keys))
  }
  if (world.groups !== undefined && random.below(3) > 0) {
    return view.slotOf(pick(random, world.groups.keys))
  }
  if (world.replayer !== undefined && random.below(3) > 0) {
    return view.slotOf(parseSession(pick(random, replayedSessions)).routingKey)
  }
  if (choice === 0) return random.below(view.table.slotCount)
  if (choice === 1) return view.slotOf(parseSession(session).routingKey)
  return view.slotOf(device.uid)
}

/** Describes an unfinished slot move, or messages for other sets that were not sent. */
export function slotsOnTheirWay(world: World): string | undefined {
  for (const node of world.nodes) {
    if (!node.alive) continue
    const moving = node.keeper.view().table?.moves[0]
    if (moving !== undefined) return `slot ${moving.slot} is still moving to ${moving.to}`
    for (const { group, replicaId, api } of node.replicas) {
      const role = node.roles.get(routerEndpoint(group, replicaId))
      if (!(role instanceof Router) || !api.leading()) continue
      // A recovered set has left the table, and never finishes the moves in its snapshot.
      if (world.rollback?.hasHappened && world.rollback.setId === group) continue
      const slot = role.unsettledSlots()[0]
      if (slot !== undefined) return `slot ${slot} is not settled at ${node.nodeId}`
      // Every outbox must be empty.
      const waiting = role.status().outboxes.find(({ items }) => items > 0)
      if (waiting !== undefined) return `messages of ${group} wait for ${waiting.targetSet}`
    }
  }
  return undefined
}
