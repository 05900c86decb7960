/* Scripts in which the replicas of a simulated set disagree. Scenarios and mutants share them. */

import { slotRowName } from '@ringset/router/rows'
import type { SimProcess } from '../../src/verify/sim/cluster/sim-process.ts'
import { atArbiter } from '../../src/verify/sim/faults/slot-operations.ts'
import { type StoredRows, storedRows } from '../../src/verify/sim/invariants/row-comparison.ts'
import type { World } from '../../src/verify/sim/world.ts'

/** Two quiet sets without faults, whose replicas are compared only on request. */
export const disputeWorld = {
  sets: 2,
  routers: 3,
  users: 6,
  sendEveryMs: 500,
  compareMs: 0,
  backends: 0,
  tiny: false,
  mixed: false,
  shared: false,
  spare: false,
  retention: false,
  amendments: false,
  rollback: 'none',
  faults: []
} as const

export const replicaOn = (node: SimProcess, group: string) =>
  node.replicas.find(replica => replica.group === group)!

/** The running nodes with a replica of a set. The leader comes first. */
export function nodesOf(world: World, group: string): World['nodes'] {
  const leads = (node: SimProcess): number => Number(replicaOn(node, group).api.leading())
  return world.nodes.filter(node => replicaOn(node, group)).sort((a, b) => leads(b) - leads(a))
}

export const leadingReplica = (world: World, group: string) =>
  replicaOn(nodesOf(world, group)[0]!, group).api

/**
 * Has a replica write its held rows, and returns all. The first attempt may only prepare the write.
 */
function flushedRows(node: World['nodes'][number], group: string): StoredRows {
  storedRows(node, group, replicaOn(node, group).api)
  return storedRows(node, group, replicaOn(node, group).api)
}

/** The keys of the messages whose home is a set. */
export function messageKeys(world: World, group: string): string[] {
  const leader = nodesOf(world, group)[0]!
  const isOwn = (key: string): boolean =>
    leader.keeper.view().owner(slotRowName(key).slot)!.setId === group
  const { rows } = flushedRows(leader, group)
  return [...rows.keys()].filter(key => key.includes('/timeline/') && isOwn(key)).sort()
}

/** Replaces or deletes a stored row behind its replica's back. */
export function overwrite(
  world: World,
  node: World['nodes'][number],
  group: string,
  key: string,
  value: Buffer | undefined
): void {
  const { index: applied } = flushedRows(node, group)
  world.invariants.falsified.add(key)
  node.disk.group(group).write({ rows: new Map([[key, value]]), applied, sync: true }, () => {})
}

/** Changes the last byte of a stored row. */
export function falsify(
  world: World,
  node: World['nodes'][number],
  group: string,
  key: string,
  mask = 1
): void {
  const value = Buffer.from(flushedRows(node, group).rows.get(key)!)
  value[value.length - 1]! ^= mask
  world.slotWatch.wrongValues.getOrInsert(key, []).push(value)
  overwrite(world, node, group, key, value)
}

export function moveToS2(world: World, slot: number): void {
  atArbiter(world, ({ changes }) => changes.move([slot], 's2', () => {}))
}

/** Gives the leader of s1 a wrong message, and then moves the slot of that message. */
export function moveWrongMessage(world: World): void {
  world.kernel.schedule(4_000, () => {
    const [key] = messageKeys(world, 's1')
    if (key === undefined) return
    falsify(world, nodesOf(world, 's1')[0]!, 's1', key)
    moveToS2(world, slotRowName(key).slot)
  })
}

/** Has a follower of s1 outvoted, and compares again while it is stopped. */
export function compareWithoutOutvoted(world: World): void {
  const { kernel } = world
  kernel.schedule(4_000, () => {
    const [key] = messageKeys(world, 's1')
    const wrong = nodesOf(world, 's1')[1]!
    if (key === undefined) return
    falsify(world, wrong, 's1', key)
    leadingReplica(world, 's1').compare()
    kernel.schedule(1_500, () => wrong.crash('killed', 0))
    kernel.schedule(2_000, () => leadingReplica(world, 's1').compare())
    kernel.schedule(5_500, () => wrong.start())
  })
}
