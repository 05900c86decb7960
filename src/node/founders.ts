import type { BootstrapPlan } from '@ringset/arbiter'
import { hostPort } from '@ringset/base'
import { setOfRole } from '@ringset/control/config'
import type { Membership } from '@ringset/raft'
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
    tenantSeparator: cluster.tenantSeparator,
    sets: sets.map(({ id, zone, weight }) => {
      return { id, zone, weight, routers: replicasOf(config, id, false) }
    })
  }
}

/** The configured replicas of a group, as one of them sees it. */
export interface InitialRaftGroup {
  /** The initial membership, used until the replica's log overrides it. */
  readonly bootstrap: Membership
  /** Replicas that an operator adds to the table and the group later. */
  readonly joiners: readonly number[]
}

/** @param setId the set id, or undefined for the arbiter group. */
export function initialRaftGroup(
  config: Config,
  setId: string | undefined,
  replicaId: number
): InitialRaftGroup {
  const numbers = (join: boolean) =>
    replicasOf(config, setId, join).map(replica => replica.replicaId)
  const voters = numbers(false)
  const learners = voters.includes(replicaId) ? [] : [replicaId]
  return { bootstrap: { voters, outgoing: [], learners }, joiners: numbers(true) }
}

export function arbiterFounders(config: Config): Founder[] {
  return replicasOf(config, undefined, false)
}

/** @param setId the set id, or undefined for the arbiter group. */
function replicasOf({ nodes }: Config, setId: string | undefined, join: boolean): Founder[] {
  return nodes
    .flatMap(({ id, host, peerPort, roles }) =>
      roles.flatMap(role => {
        if (role.role !== 'router' && role.role !== 'arbiter') return []
        if (setOfRole(role) !== setId || role.join !== join) return []
        return [{ replicaId: role.replica, nodeId: id, address: hostPort(host, peerPort) }]
      })
    )
    .sort((a, b) => a.replicaId - b.replicaId)
}
