/*
 * The one rule that decides whether nodes may stop, like `ceph osd ok-to-stop`.
 *
 * A node applies it to a fresh sample right before it stops (maintenance-guard.ts). The command
 * line applies it only to show a plan, and for nodes that are too old to decide for themselves.
 */

import { RingsetError } from '@ringset/base/errors.ts'
import { onOtherMachines } from '@ringset/protocol/paths/machines.ts'
import { isDrained } from '@ringset/routing-table/zones.ts'
import type { ClusterSample } from '../control/cluster-control.ts'
import {
  clusterStatus,
  listedSets,
  type RaftGroupView,
  type ReplicaView
} from '../control/cluster-status.ts'

export interface StopScope {
  /** Ignores the arbiter group, and the routing table, which cannot change without it. */
  readonly withoutArbiters?: boolean | undefined
  /** Allows the stop in a cluster without redundancy, at the cost of a brief outage. */
  readonly mayPause?: boolean | undefined
  /** Counts drained nodes as stopped, because their operators may stop them at any moment. */
  readonly withoutDrained?: boolean | undefined
}

export interface NamedGroup {
  /** `arbiter` or the set's id. */
  readonly id: string
  /** The name used in messages. */
  readonly name: string
  readonly view: RaftGroupView
}

/** The nodes that are to stop. */
interface Departure {
  readonly ids: readonly string[]
  /** Their name in messages. */
  readonly name: string
  /** Whether a node keeps running afterwards. */
  stays(nodeId: string): boolean
}

/**
 * Returns the reason why these nodes must not stop now, if any. Stopping them might cost a group
 * its majority, a set its last gateway or logic service, or a broken link its last detour.
 */
export function stopFault(
  sample: ClusterSample,
  ids: readonly string[],
  scope: StopScope = {}
): RingsetError | undefined {
  if (sample.table === undefined) return new RingsetError('NO_TABLE')
  if (scope.mayPause && lacksRedundancy(sample)) return undefined
  const running = new Set(
    sample.nodes.flatMap(({ id, status }) => (status?.state === 'running' ? id : []))
  )
  const departure: Departure = {
    ids,
    name: `${ids.length === 1 ? 'node' : 'nodes'} ${ids.join(', ')}`,
    stays: id =>
      running.has(id) && !ids.includes(id) && !(scope.withoutDrained && isDrained(sample.table, id))
  }
  for (const group of namedGroups(sample, scope)) {
    const fault = majorityFault(group, departure)
    if (fault !== undefined) return fault
  }
  return serviceFault(sample, departure) ?? detourFault(sample, departure)
}

function majorityFault(
  { id: group, name, view }: NamedGroup,
  { ids, name: leaving, stays }: Departure
): RingsetError | undefined {
  const voters = view.replicas.filter(({ voter }) => voter)
  if (!voters.some(({ node }) => ids.includes(node))) return undefined
  const others = voters.filter(({ node }) => !ids.includes(node))
  const unfit = others.filter(
    replica => !stays(replica.node) || !isFit(replica) || replica.isolated || replica.isBehind
  )
  const needed = (voters.length >> 1) + 1
  const left = others.length - unfit.length
  if (left < needed) {
    const why = unfit.length > 0 ? `; unavailable: ${unfit.map(({ node }) => node).join(', ')}` : ''
    const text = `${name}: without ${leaving}, ${left} of ${voters.length} voters would be left, but ${needed} are needed${why}`
    return new RingsetError('QUORUM_AT_RISK', text, { group, node: ids[0] })
  }
  // Without a leader, the lag of the replicas is unknown. A joint configuration has two majorities.
  if (view.leader === null) return new RingsetError('NO_LEADER', `${name}: no leader`, { group })
  if (!view.joint) return undefined
  const text = `${name}: a membership change is in progress`
  return new RingsetError('CHANGE_PENDING', text, { group })
}

/** The table lists a crashed process as `up` for a few seconds, so its node must respond too. */
function serviceFault(
  { table, nodes }: ClusterSample,
  { ids, name, stays }: Departure
): RingsetError | undefined {
  const leaving = nodes.flatMap(({ id, status }) => (ids.includes(id) && status) || [])
  for (const set of table!.sets) {
    for (const role of ['transfers', 'logics'] as const) {
      if (!leaving.some(status => status[role].some(own => own.set === set.id))) continue
      if (set[role].some(({ nodeId, state }) => state === 'up' && stays(nodeId))) continue
      const what = role === 'transfers' ? 'gateway' : 'logic'
      const text = `every running ${what} of set ${set.id} is on ${name}`
      return new RingsetError('LAST_TRANSFER', text, { group: set.id, node: ids[0] })
    }
  }
  return undefined
}

/** Stopping the only detour of a broken link would disconnect the link's two ends. */
function detourFault(
  { nodes }: ClusterSample,
  { ids, stays }: Departure
): RingsetError | undefined {
  const places = nodes.flatMap(({ status }) =>
    status
      ? { nodeId: status.nodeId, address: status.peerAddress, shortages: status.shortages }
      : []
  )
  for (const end of places) {
    for (const { peer, via } of end.shortages.filter(({ via }) => ids.includes(via))) {
      const otherEnd = places.find(place => place.nodeId === peer) ?? end
      const forwarders = onOtherMachines(otherEnd, onOtherMachines(end, places))
      if (forwarders.some(place => stays(place.nodeId))) continue
      const text = `node ${via} is the only path between ${end.nodeId} and ${peer}, so it cannot stop until their link is repaired`
      return new RingsetError('QUORUM_AT_RISK', text, { node: via })
    }
  }
  return undefined
}

/** Whether no group could ever tolerate losing a voter, as on a single server. */
export function lacksRedundancy(sample: ClusterSample): boolean {
  return namedGroups(sample).every(
    ({ view }) => view.replicas.filter(({ voter }) => voter).length < 3
  )
}

/** The arbiters, and the router groups of the sets in the routing table. */
export function namedGroups(sample: ClusterSample, scope?: StopScope): NamedGroup[] {
  const { arbiter, sets } = clusterStatus(sample)
  return [
    ...(scope?.withoutArbiters ? [] : [{ id: 'arbiter', name: 'the arbiters', view: arbiter }]),
    ...listedSets({ sets }).map(({ id, router }) => ({ id, name: `set ${id}`, view: router }))
  ]
}

/** Whether a replica takes part in replication. */
export function isFit({ role }: ReplicaView): boolean {
  return role === 'leader' || role === 'follower' || role === 'learner'
}
