import type { Random } from '@ringset/base'
import type { SimProcess } from '../cluster/sim-process.ts'
import { isQuorum } from '../invariants/member-watch.ts'
import { shuffled } from '../swarm.ts'
import { arbiterGroup } from '../topology.ts'
import type { World } from '../world.ts'

/**
 * Picks a random minority of each group that may fail permanently. For any result of a membership
 * change in progress, a majority with complete data remains, and every set keeps a gateway.
 */
export function expendable(world: World, random: Random): SimProcess[] {
  const { memberWatch, topology } = world
  const dead = new Set<string>()
  const survivesWithout = (group: string, nodeId: string): boolean => {
    const places = topology.replicasOf(group)
    if (!places.some(place => place.nodeId === nodeId)) return true
    const left = places.filter(place => place.nodeId !== nodeId && !dead.has(place.nodeId))
    const sound = memberWatch.sound(group).filter(id => left.some(it => it.replicaId === id))
    const served = group === arbiterGroup || left.some(it => hasGateway(world.node(it.nodeId)))
    return served && memberWatch.possible(group).every(membership => isQuorum(membership, sound))
  }
  for (const group of topology.groups) {
    const places = topology.replicasOf(group)
    const most = (places.length - 1) >> 1
    // A group that has not had its first election needs all replicas.
    if (most === 0 || group === topology.spare) continue
    const wanted = 1 + random.below(most)
    for (const { nodeId } of shuffled(places, random)) {
      if (places.filter(place => dead.has(place.nodeId)).length >= wanted) break
      if (topology.groups.every(group => survivesWithout(group, nodeId))) dead.add(nodeId)
    }
  }
  return [...dead].map(nodeId => world.node(nodeId))
}

function hasGateway({ endpoints }: SimProcess): boolean {
  return endpoints.some(endpoint => endpoint.startsWith('transfer/'))
}
