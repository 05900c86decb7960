import type { Random } from '../../../base/ports.ts'
import type { SimProcess } from '../cluster/sim-process.ts'
import { isQuorum } from '../invariants/member-watch.ts'
import { shuffled } from '../swarm.ts'
import { arbiterGroup } from '../topology.ts'
import type { World } from '../world.ts'

/**
 * A random minority of each group that may fail permanently. For any result of a membership change
 * in progress, a majority with complete data remains, and every set keeps a gateway.
 */
export function expendable(world: World, random: Random): SimProcess[] {
  const { memberWatch, topology } = world
  return topology.groups.flatMap(group => {
    const places = topology.replicasOf(group)
    const most = (places.length - 1) >> 1
    // A group that has not had its first election needs all replicas.
    if (most === 0 || group === topology.spare) return []
    const possible = memberWatch.possible(group)
    let left = memberWatch.sound(group)
    let gateways = places.map(({ nodeId }) => nodeId).filter(id => hasGateway(world.node(id)))
    const dead: SimProcess[] = []
    const wanted = 1 + random.below(most)
    for (const { replicaId, nodeId } of shuffled(places, random)) {
      if (dead.length === wanted) break
      const others = left.filter(id => id !== replicaId)
      const open = gateways.filter(id => id !== nodeId)
      const served = group === arbiterGroup || open.length > 0
      if (!served || !possible.every(membership => isQuorum(membership, others))) continue
      dead.push(world.node(nodeId))
      left = others
      gateways = open
    }
    return dead
  })
}

function hasGateway({ endpoints }: SimProcess): boolean {
  return endpoints.some(endpoint => endpoint.startsWith('transfer/'))
}
