import { hostPort } from '../base/host-port.ts'
import type { Membership } from '../raft/types.ts'
import type { BootstrapPlan } from '../roles/arbiter/first-table.ts'
import type { NodeParts } from './node-parts.ts'

type Config = NodeParts['config']

/** A replica of a group, and the node that hosts it. */
interface Founder {
  readonly replicaId: number
  readonly nodeId: string
  readonly address: string
}

/** The first routing table of a new cluster. */
export function bootstrapPlan(config: Config): BootstrapPlan {
  const { cluster, sets } = config
  return {
    slotCount: cluster.slotCount,
    tenants: cluster.tenants,
    sets: sets.map(({ id, zone, weight }) => {
      return { id, zone, weight, routers: routerFounders(config, id) }
    })
  }
}

/** The initial members of a set's group, until the log of the replica names others. */
export function initialMembers(config: Config, setId: string, replicaId: number): Membership {
  const voters = routerFounders(config, setId).map(entry => entry.replicaId)
  const learners = voters.includes(replicaId) ? [] : [replicaId]
  return { voters, outgoing: [], learners }
}

export function arbiterPeers(config: Config): Founder[] {
  return foundersOf(config, role => (role.role === 'arbiter' ? role.replica : 0))
}

/** An operator adds further replicas to the table and the group later. */
function routerFounders(config: Config, setId: string): Founder[] {
  return foundersOf(config, role =>
    role.role === 'router' && role.set === setId && !role.join ? role.replica : 0
  )
}

/** @param replicaOf returns 0 for roles that do not belong to the group. */
function foundersOf(
  { nodes }: Config,
  replicaOf: (role: Config['nodes'][number]['roles'][number]) => number
): Founder[] {
  return nodes
    .flatMap(({ id, host, peerPort, roles }) =>
      roles.flatMap(role => {
        const replicaId = replicaOf(role)
        return replicaId === 0 ? [] : [{ replicaId, nodeId: id, address: hostPort(host, peerPort) }]
      })
    )
    .sort((a, b) => a.replicaId - b.replicaId)
}
