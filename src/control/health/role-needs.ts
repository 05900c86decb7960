/*
 * What each role needs to keep serving. stop-safety.ts derives every answer about stops and drains
 * from this table. Its type requires an entry for each role of the configuration.
 */

import { type ErrorCode, schemeOf } from '@ringset/base'
import type { RoleConfig } from '#config/schema/schema.ts'
import type { ClusterSample } from '../interface/cluster-control.ts'
import { behindEntriesMax, listedSets } from '../interface/cluster-status.ts'
import type { ClusterStatus, RaftGroupView } from '../interface/views/cluster-views.ts'
import { livingSets } from './zone-work.ts'

/** One instance of a role. */
export interface Provider {
  readonly node: string
  /** Whether it does its work now, provided that its node is running. */
  readonly isFit: boolean
}

/** A service that works as long as enough of its providers do. */
export interface Need {
  /** The set that it belongs to, or `arbiter`. Undefined if it serves the whole cluster. */
  readonly group?: string
  /** The providers' name in messages, such as `API server`. */
  readonly name: string
  readonly providers: readonly Provider[]
  /** Set for a Raft group, which needs a majority of its providers. Other services need one. */
  readonly raft?: RaftGroupView
  /** What happens while the need is not met, as a clause. */
  readonly effect: string
  /** The error of a refused stop. */
  readonly code: ErrorCode
  /**
   * Whether a replicated cluster may have just one provider, and accept a pause when it restarts.
   * Connected devices must not notice that pause.
   */
  readonly mayBeSingle?: boolean
}

interface Scene {
  readonly sample: ClusterSample
  readonly status: ClusterStatus
  /** Nodes that may be faulty, so that their reports about other replicas mean nothing. */
  readonly suspects: readonly string[]
  /** Whether a gateway counts as soon as it accepts clients again, before the table says so. */
  readonly trustsGateways: boolean
}

const roleNeeds: Readonly<Record<RoleConfig['role'], (scene: Scene) => Need[]>> = {
  arbiter: ({ status, suspects }) => [
    {
      ...majorityOf(status.arbiter, behindEntriesMax.arbiter, suspects),
      group: 'arbiter',
      effect: 'the routing table cannot change'
    }
  ],
  router: ({ status, suspects }) =>
    listedSets(status).map(({ id, router }) => ({
      ...majorityOf(router, behindEntriesMax.router, suspects),
      group: id,
      effect: 'its users cannot send or read messages'
    })),
  transfer: ({ sample, status, trustsGateways }) =>
    livingSets(status).flatMap(({ id, transfers }) => {
      const isUp = isUpInTable(sample, id, 'transfers')
      const gateways = transfers.map(({ id, node, state, addresses, downInTable }) => ({
        node,
        isFit: state === 'up' && (trustsGateways ? !downInTable : isUp(id)),
        schemes: addresses.map(schemeOf)
      }))
      const common = { group: id, code: 'LAST_TRANSFER' } as const
      const perProtocol = [...new Set(gateways.flatMap(({ schemes }) => schemes))].map(scheme => ({
        ...common,
        name: `gateway for ${scheme}`,
        providers: gateways.filter(({ schemes }) => schemes.includes(scheme)),
        effect: `its users cannot connect over ${scheme}`,
        mayBeSingle: true
      }))
      return [
        { ...common, name: 'gateway', providers: gateways, effect: 'its users cannot connect' },
        ...perProtocol.filter(({ providers }) => providers.length < gateways.length)
      ]
    }),
  logic: ({ sample, status }) =>
    livingSets(status).map(({ id, logics }) => ({
      group: id,
      name: 'logic',
      providers: logics.map(logic => ({
        node: logic.node,
        isFit: isUpInTable(sample, id, 'logics')(logic.id)
      })),
      effect: 'its users cannot send or read messages',
      code: 'LAST_TRANSFER'
    })),
  entry: ({ sample }) => [
    {
      ...oneServer(sample, 'entry'),
      name: 'entry point',
      effect: 'users cannot sign in or renew tokens'
    }
  ],
  api: ({ sample }) => {
    const servers = oneServer(sample, 'api')
    const providers = servers.providers.filter(
      ({ node }) => !reportsOn(sample, node).some(({ lacksGrpc }) => lacksGrpc)
    )
    const grpc = { name: 'API server for gRPC', providers, effect: 'gRPC clients cannot connect' }
    const isRare = providers.length > 0 && providers.length < servers.providers.length
    return [
      { ...servers, name: 'API server', effect: 'HTTP and gRPC clients cannot connect' },
      ...(isRare ? [{ ...servers, ...grpc }] : [])
    ]
  }
}

/** The needs of all roles in a cluster. */
export function needsOf(scene: Scene): Need[] {
  return Object.values(roleNeeds).flatMap(declare => declare(scene))
}

/** Other nodes send work only to the processes that the routing table lists as up. */
function isUpInTable({ table }: ClusterSample, set: string, role: 'transfers' | 'logics') {
  const listed = table?.sets.find(({ id }) => id === set)?.[role] ?? []
  return (process: string) => listed.some(({ id, state }) => id === process && state === 'up')
}

function majorityOf(raft: RaftGroupView, behindMax: number, suspects: readonly string[]) {
  const voters = raft.replicas.filter(({ voter }) => voter)
  const newest = Math.max(...voters.map(({ applied }) => applied))
  const trustsLeader = raft.leader !== null && !suspects.includes(raft.leader)
  const providers = voters.map(({ node, role, applied, isolated, isBehind }) => ({
    node,
    isFit:
      !['unreachable', 'quarantined', 'halted', 'stalled', 'waiting', 'removed'].includes(role) &&
      (trustsLeader ? !isolated && !isBehind : newest - applied <= behindMax)
  }))
  return { name: 'voters', providers, raft, code: 'QUORUM_AT_RISK' } as const
}

function oneServer(sample: ClusterSample, role: 'entry' | 'api') {
  const providers = hostsOf(sample, role).map(node => ({ node, isFit: true }))
  return { providers, code: 'ZONE_NEEDED', mayBeSingle: true } as const
}

/** The nodes with an HTTP server, which the routing table does not list. */
export function hostsOf(sample: ClusterSample, role: 'entry' | 'api'): string[] {
  const ids = sample.nodes.map(({ id }) => id)
  return ids.filter(id => reportsOn(sample, id).some(({ roles }) => roles.includes(role)))
}

/** A node that responds knows best, because the others may have another configuration. */
function reportsOn({ nodes }: ClusterSample, id: string) {
  const own = nodes.find(node => node.id === id)?.status
  const reports = own ? [own] : nodes.flatMap(({ status }) => status ?? [])
  return reports.flatMap(report => report.nodes.filter(node => node.id === id))
}
