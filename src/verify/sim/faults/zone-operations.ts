import { Arbiter } from '@ringset/arbiter'
import type { Prng } from '@ringset/base'
import { isDrained } from '@ringset/routing-table'
import { Transfer } from '@ringset/transfer'
import { pick } from '../swarm.ts'
import { arbiterGroup, zones } from '../topology.ts'
import type { World } from '../world.ts'

/**
 * Simulates an operator who drains a zone or cancels its drain. As with `--force`, no plan is
 * checked, so even all zones may be drained.
 */
export function changeZone(world: World, random: Prng): void {
  const zone = pick(random, zones)
  const step = random.below(2) === 0 ? 'drain' : 'undrain'
  // Omit some nodes, as an operator might. The omitted nodes must then report themselves.
  const nodes = nodesIn(world, zone).filter(() => random.below(5) > 0)
  askArbiters(world, step, zone, nodes)
}

export function nodesIn({ topology }: World, zone: string): string[] {
  return topology.nodes.map(({ id }) => id).filter(id => topology.zoneOf(id) === zone)
}

/** Asks each running arbiter, so that those outside the zone replace a leader inside it. */
export function askArbiters(
  world: World,
  step: 'drain' | 'undrain',
  zone: string,
  nodes: string[],
  reachable = world.nodes
): void {
  for (const node of reachable.filter(({ paused }) => !paused)) {
    for (const [endpoint, role] of node.roles) {
      if (!(role instanceof Arbiter)) continue
      const wasDrained = node.keeper.view().table?.drainedZones?.some(it => it.zone === zone)
      role.changes.changeZone({ step, drained: { zone, nodes } }, refusal => {
        if (refusal !== undefined) return
        if (step === 'drain') world.marks.hit('zone drained')
        else if (wasDrained) world.marks.hit('zone undrained')
      })
      node.wake(endpoint)
    }
  }
}

/** Describes work in a drained zone that another node could do; undefined if there is none. */
export function workInDrainedZones(world: World): string | undefined {
  const living = world.nodes.filter(({ alive }) => alive)
  const { table } = living[0]!.keeper.view()
  if (table?.drainedZones === undefined) return undefined
  const names = table.drainedZones.map(({ zone }) => zone)
  const inside = living.filter(({ nodeId }) => names.includes(world.topology.zoneOf(nodeId)))
  const outside = living.filter(node => !inside.includes(node))
  for (const { nodeId, replicas, roles } of inside) {
    if (!isDrained(table, nodeId)) return `the table does not list ${nodeId} in its drained zone`
    for (const { group, api } of replicas.filter(replica => replica.api.leading())) {
      // The replicas of a set that is not in the table serve no user.
      if (group !== arbiterGroup && !table.sets.some(({ id }) => id === group)) continue
      const { voters } = api.status().membership
      const others = outside.flatMap(node => node.replicas)
      if (others.some(other => other.group === group && voters.includes(other.replicaId))) {
        return `${nodeId} leads ${group} in a drained zone`
      }
    }
    for (const { transfers } of table.sets) {
      if (!transfers.some(gateway => outside.some(node => node.nodeId === gateway.nodeId))) continue
      for (const { id } of transfers) {
        const role = roles.get(`transfer/${id}`)
        if (role instanceof Transfer && role.users > 0) return `${id} has users in a drained zone`
      }
    }
  }
  return undefined
}
