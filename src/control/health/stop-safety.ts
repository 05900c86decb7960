/*
 * The one rule that decides whether nodes may stop, like `ceph osd ok-to-stop`. It compares what
 * the roles need (role-needs.ts) with what would be left without the nodes.
 *
 * A node applies it to a fresh sample right before it stops (maintenance-guard.ts). The command
 * line and the console apply it to plan a drain or a restart, to say what a stop interrupts, and
 * for nodes that are too old to decide for themselves.
 */

import { RingsetError } from '@ringset/base'
import { onOtherMachines } from '@ringset/protocol'
import { isDrained } from '@ringset/routing-table'
import type { ClusterSample } from '../interface/cluster-control.ts'
import { clusterStatus, listedSets } from '../interface/cluster-status.ts'
import type { RaftGroupView } from '../interface/views/cluster-views.ts'
import { type Need, needsOf } from './role-needs.ts'

export interface StopScope {
  /** Ignores the arbiter group, and the routing table, which cannot change without it. */
  readonly withoutArbiters?: boolean | undefined
  /** Allows the interruption of a role that has no redundancy by design, as on one server. */
  readonly mayPause?: boolean | undefined
  /** Counts drained nodes as stopped, because their operators may stop them at any moment. */
  readonly withoutDrained?: boolean | undefined
  /**
   * Evaluates a drain. The nodes may be faulty, so their reports about other replicas are ignored.
   * They keep serving until others take over, so those need not be in the routing table yet.
   */
  readonly isDrain?: boolean | undefined
}

/** A service that stops working without the nodes. */
export interface Interruption {
  /** Names the role, the nodes, and the effect. */
  readonly text: string
  /** The other nodes with that role that cannot take over. */
  readonly unavailable: readonly string[]
  /** The reason to refuse the stop. Undefined if the scope allows this interruption. */
  readonly fault: RingsetError | undefined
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
  /** Whether a node keeps running afterwards. */
  stays(nodeId: string): boolean
  /** A node's id in messages, which says if it counts as stopped because of a drain. */
  nameOf(nodeId: string): string
}

/** Everything that stops working if these nodes stop now. */
export function interruptionsOf(
  sample: ClusterSample,
  ids: readonly string[],
  scope: StopScope = {}
): Interruption[] {
  const running = new Set(
    sample.nodes.flatMap(({ id, status }) => (status?.state === 'running' ? id : []))
  )
  const isOut = (id: string) => scope.withoutDrained && isDrained(sample.table, id)
  const departure: Departure = {
    ids,
    stays: id => running.has(id) && !ids.includes(id) && !isOut(id),
    nameOf: id => (isOut(id) ? `${id} (drained)` : id)
  }
  const allowsAll = scope.mayPause && lacksRedundancy(sample)
  const unmet = needsServedBy(sample, ids, scope).flatMap(need => {
    const found = shortfallOf(need, departure)
    if (found === undefined) return []
    const isAllowed = scope.mayPause && need.mayBeSingle && found.unavailable.length === 0
    const facts = { ...(need.group && { group: need.group }), node: ids[0] }
    return {
      ...found,
      fault: isAllowed ? undefined : new RingsetError(need.code, found.text, facts)
    }
  })
  const all = [...unmet, ...lostDetours(sample, departure)]
  return allowsAll ? all.map(one => ({ ...one, fault: undefined })) : all
}

/** Returns the first reason why these nodes must not stop now, if any. */
export function stopFault(
  sample: ClusterSample,
  ids: readonly string[],
  scope: StopScope = {}
): RingsetError | undefined {
  if (sample.table === undefined) return new RingsetError('NO_TABLE')
  if (scope.mayPause && lacksRedundancy(sample)) return undefined
  return [
    ...interruptionsOf(sample, ids, scope).map(({ fault }) => fault),
    ...needsServedBy(sample, ids, scope).map(unsettledFault)
  ].find(fault => fault !== undefined)
}

function needsServedBy(sample: ClusterSample, ids: readonly string[], scope: StopScope): Need[] {
  const { isDrain = false } = scope
  const status = clusterStatus(sample)
  return needsOf({ sample, status, suspects: isDrain ? ids : [], trustsGateways: isDrain }).filter(
    ({ group, providers }) =>
      !(scope.withoutArbiters && group === 'arbiter') &&
      providers.some(({ node }) => ids.includes(node))
  )
}

function prefixOf({ group }: Need): string {
  if (group === undefined) return ''
  return group === 'arbiter' ? 'the arbiters: ' : `set ${group}: `
}

function shortfallOf(need: Need, { ids, stays, nameOf }: Departure) {
  const { name, providers, raft, effect } = need
  const left = providers.filter(({ node, isFit }) => isFit && stays(node)).length
  const needed = raft ? (providers.length >> 1) + 1 : 1
  if (left >= needed) return undefined
  const gone = new Set(providers.flatMap(({ node, isFit }) => (isFit && stays(node) ? [] : node)))
  const leaving = [...gone].filter(node => ids.includes(node)).join(', ')
  const unavailable = [...gone].filter(node => !ids.includes(node))
  const lack = raft
    ? `without ${leaving}, ${left} of ${providers.length} ${name} would be left, but it takes ${needed}`
    : `without ${leaving}, no ${name} would be left`
  const why = unavailable.length > 0 ? `; unavailable: ${unavailable.map(nameOf).join(', ')}` : ''
  return { text: `${prefixOf(need)}${lack}${why} (${effect})`, unavailable }
}

/** Without a leader, the replicas' lag is unknown. A joint configuration has two majorities. */
function unsettledFault(need: Need): RingsetError | undefined {
  const { raft, group } = need
  if (raft?.leader === null) {
    return new RingsetError('NO_LEADER', `${prefixOf(need)}no leader`, { group })
  }
  if (!raft?.joint) return undefined
  const text = `${prefixOf(need)}a membership change is in progress`
  return new RingsetError('CHANGE_PENDING', text, { group })
}

/** Stopping the only detour of a broken link would disconnect the link's two ends. */
function lostDetours({ nodes }: ClusterSample, { ids, stays }: Departure): Interruption[] {
  const places = nodes.flatMap(({ status }) =>
    status
      ? { nodeId: status.nodeId, address: status.peerAddress, shortages: status.shortages }
      : []
  )
  return places.flatMap(end =>
    end.shortages.flatMap(({ peer, via }) => {
      if (!ids.includes(via)) return []
      const otherEnd = places.find(place => place.nodeId === peer) ?? end
      const forwarders = onOtherMachines(otherEnd, onOtherMachines(end, places))
      if (forwarders.some(place => stays(place.nodeId))) return []
      const text = `node ${via} is the only path between ${end.nodeId} and ${peer} until their link is repaired`
      const fault = new RingsetError('QUORUM_AT_RISK', text, { node: via })
      return { text, unavailable: [], fault }
    })
  )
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
