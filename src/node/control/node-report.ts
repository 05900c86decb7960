import { hostPort, version } from '@ringset/base'
import { clientPorts, entriesOf, homeZoneOf, relayAddresses } from '@ringset/control/config'
import { outcomeMetrics } from '@ringset/control/health'
import type { NodeObservation, NodeStatus, ReplicaComparison } from '@ringset/control/interface'
import type { Pass, RaftStatus, ReplicaApi } from '@ringset/raft'
import { peekTable } from '@ringset/routing-table/codec'
import { emptyReport } from '../guarantees/guarantee-watch.ts'
import { handlerStatus } from '../monitor/handler-metrics.ts'
import type { History } from '../monitor/history.ts'
import type { NodeParts } from '../node-parts.ts'
import type { ProcessMeter } from '../observe/process-meter.ts'
import type { NodeRoles } from '../roles.ts'
import { isSinkPaused } from '../services/paused-sinks.ts'

/** `status` and `doctor` report a sink whose oldest undelivered event is this old. */
const lagWarningMs = 60_000

const noTable = { epoch: 0, contentHash: 0 }

/** The life cycle of a node, for the control interface. */
export interface Steering {
  /** Whether a supervisor starts the process again after a requested restart. */
  readonly supervised: boolean
  state(): string
  stop(graceful: boolean, restart: boolean): void
  /** Terminates the process immediately. Its next start waits until `downMs` has passed. */
  crash(downMs: number): void
}

/** Describes this node for the control interface. */
export class NodeReport {
  readonly #parts: NodeParts
  readonly #roles: NodeRoles
  readonly #meter: ProcessMeter
  readonly #history: History
  readonly #steering: Steering
  readonly #startedMs: number

  constructor(
    parts: NodeParts,
    roles: NodeRoles,
    meter: ProcessMeter,
    history: History,
    steering: Steering
  ) {
    this.#history = history
    this.#parts = parts
    this.#roles = roles
    this.#meter = meter
    this.#steering = steering
    this.#startedMs = parts.clock.nowMs()
  }

  /** @param isBrief if true, skips the deployment's health checks. */
  status(isBrief = false): NodeStatus {
    const { config, node, bootId, clock, keeper } = this.#parts
    const view = keeper.view()
    return {
      nodeId: node.id,
      pid: process.pid,
      bootId,
      version,
      knownLevel: this.#parts.knownLevel,
      uptimeMs: Math.round(clock.nowMs() - this.#startedMs),
      state: this.#steering.state(),
      supervised: this.#steering.supervised,
      cluster: config.cluster.name,
      clusterId: view.table?.clusterId ?? '',
      epoch: view.epoch,
      nodes: this.#roles.directory.nodes(),
      routers: this.#routers(),
      arbiters: this.#roles.arbiters.map(({ replica, role }) => {
        const issued = role.issuedTable()
        const { epoch, contentHash } = issued === undefined ? noTable : peekTable(issued)
        const raft = replicaStatus(replica, role.listed())
        return {
          raft,
          epoch,
          tableHash: contentHash,
          stateLost: role.stateLost,
          maintenance: role.maintenance(),
          history: role.history()
        }
      }),
      transfers: this.#transfers(),
      logics: this.#logics(),
      entries: entriesOf(config, node),
      apiServers: node.roles.flatMap(role => (role.role === 'api' ? role.id : [])),
      publicUrl: config.entry.publicUrl ?? '',
      process: this.#process(),
      metrics: {
        ...this.#parts.metrics.snapshot(),
        ...this.#parts.forecast.metrics(),
        ...this.#history.metrics(),
        ...outcomeMetrics(this.#parts.metrics.failures.recent()),
        node_isolated: Number(this.#parts.isolation.check())
      },
      peerAddress: hostPort(node.host, node.peerPort),
      wallMs: clock.wallMs(),
      tableHash: view.contentHash,
      secretIds: this.#parts.secrets.secretIds(),
      authorityIds: this.#parts.secrets.authorityIds(),
      shortages: this.#parts.shortages.check(),
      ...this.#parts.network.backends(),
      limits: this.#parts.metrics.limitedCallers.report(),
      backupRecipients: config.backup.recipients,
      leftovers: isBrief ? [] : this.#parts.leftovers.report(),
      ...(isBrief ? emptyReport : this.#parts.promises.report())
    }
  }

  #routers(): NodeStatus['routers'] {
    return this.#roles.routers.map(({ setId, replica, role, counts }) => {
      const status = role.status()
      const { slots, leaving, routeEpoch, users, sessions, messages, outboxes, fence } = status
      return {
        set: setId,
        home: homeZoneOf(this.#parts.config, setId) ?? '',
        raft: replicaStatus(replica, role.listed()),
        slots,
        users,
        sessions,
        appends: messages,
        acceptedMessages: counts.value('router_accepted_messages_total'),
        reads: counts.value('router_reads_total'),
        leaving,
        routeEpoch,
        fence,
        appliedAtMs: role.appliedAtMs(),
        missingSlots: role.missingSlots(),
        heldSlots: role.heldSlots(),
        history: role.history(),
        exportedMessages: counts.value('router_exported_messages'),
        ...role.deletions(),
        leases: role.gatewayLeases(),
        sinks: role.sinks().map(status => ({
          ...status,
          exporter: status.exporter.replace('control/', ''),
          paused: isSinkPaused(this.#parts.config, this.#parts.keeper.view().table, status.sink),
          behind: status.lagMs >= lagWarningMs
        })),
        archive: role.archive(),
        channels: outboxes.map(({ targetSet, items, ageMs }) => ({
          targetSet,
          waiting: items,
          ageMs
        }))
      }
    })
  }

  #transfers(): NodeStatus['transfers'] {
    const { node } = this.#parts
    return this.#roles.transfers.map(({ config, role, counts }) => {
      return {
        id: config.id,
        set: config.set,
        state: role.departure.state,
        isCutOff: role.departure.cutOff,
        connections: role.connections,
        connectionsLimit: counts.value('transfer_connections_limit'),
        authenticated: role.connections,
        sends: counts.value('transfer_sends_total'),
        acks: counts.value('transfer_acks_total'),
        pushes: counts.value('transfer_pushed_messages_total'),
        droppedPushes: counts.value('transfer_pushes_dropped_total'),
        waiting: counts.value('transfer_logic_pending'),
        clientAddresses: clientPorts(this.#parts.config, node.host, config).map(
          port => port.address
        ),
        recentRequests: counts.value('transfer_recent_requests'),
        recentUnserved: counts.value('transfer_recent_unserved_requests'),
        stalledSets: role.stalledSets,
        moved: role.departure.moved ?? 0,
        ...handlerStatus(role.handlers, this.#parts.clock.nowMs()),
        relays: this.#parts.config.cluster.relays.map(relay => ({
          id: relay.id,
          addresses: relayAddresses(relay),
          links: 0,
          connections: 0,
          ...this.#roles.relayPorts.get(config.id)?.useBy(relay.id)
        }))
      }
    })
  }

  #logics(): NodeStatus['logics'] {
    return this.#roles.logics.map(({ config, counts }) => ({
      id: config.id,
      set: config.set,
      requests: counts.value('logic_requests_total'),
      errors: counts.value('logic_refused_total'),
      waiting: counts.value('logic_route_pending')
    }))
  }

  #process(): NodeStatus['process'] {
    const { metrics } = this.#parts
    const { rssBytes, heapUsedBytes, cpuMicros, eventLoopDelayMs } = this.#meter.read()
    const all = metrics.snapshot()
    return {
      rssBytes,
      heapUsedBytes,
      cpuMicros,
      eventLoopDelayMs,
      syncs: all.storage_synced_batches_total ?? 0,
      syncMs: metrics.distribution('storage_batch_ms'),
      batchSize: metrics.distribution('router_entry_commands')
    }
  }

  sight(): NodeObservation {
    const { routers, arbiters } = this.#roles
    return {
      pid: process.pid,
      bootId: this.#parts.bootId,
      epoch: this.#parts.keeper.view().epoch,
      rssBytes: process.memoryUsage.rss(),
      replicas: [
        ...routers.map(({ setId, replica }) => observationOf(setId, replica)),
        ...arbiters.map(({ replica }) => observationOf('', replica))
      ]
    }
  }
}

function observationOf(set: string, api: ReplicaApi): NodeObservation['replicas'][number] {
  const { id: replica, term, leader, commit, lastIndex } = api.status()
  return { set, replica, term, leader, commit, lastIndex }
}

/** @param listed whether the replica is in the routing table. */
export function replicaStatus(
  replica: ReplicaApi,
  listed: boolean
): NodeStatus['arbiters'][number]['raft'] {
  const status = replica.status()
  const { branches, rivals, ...lineage } = replica.lineage()
  const { stalledAt, rows: damagedRows } = replica.damage()
  return {
    ...replica.stability(),
    lineage: { ...lineage, rivals: [...rivals], branches: status.leader === 0 ? branches : [] },
    comparison: comparisonStatus(replica),
    replica: status.id,
    role: status.role,
    term: status.term,
    leader: status.leader,
    commit: status.commit,
    applied: status.applied,
    lastIndex: status.lastIndex,
    lastTerm: status.lastTerm,
    quarantined: status.quarantined,
    damaged: status.damaged ?? false,
    stalledAt,
    damagedRows,
    voters: [...status.membership.voters],
    learners: [...status.membership.learners],
    peers: status.progress
      .filter(({ id }) => id !== status.id)
      .map(({ id, match, state, reachable, quarantined }) => {
        return { replica: id, match, state, active: reachable, quarantined }
      }),
    outgoing: [...status.membership.outgoing],
    membership: membershipOf(status, listed)
  }
}

export function comparisonStatus(replica: ReplicaApi): ReplicaComparison {
  const { running, last, lastDiffering, isOverdue } = replica.comparison()
  return {
    ...(running && { running: passStatus(running) }),
    ...(last && { last: passStatus(last) }),
    ...(lastDiffering && { lastDiffering: passStatus(lastDiffering) }),
    isOverdue
  }
}

/** Leaves out the position of a pass, because the key of a row can name a user. */
function passStatus({ after, startedMs, outvoted, disputed, ...pass }: Pass) {
  return { ...pass, outvoted: outvoted.map(({ id }) => id), disputed: disputed.map(({ id }) => id) }
}

/** The membership of a replica, according to its log and the routing table. */
function membershipOf({ id, membership, lastIndex }: RaftStatus, listed: boolean): string {
  if (!listed) return lastIndex === 0 ? 'waiting' : 'removed'
  const { voters, outgoing, learners } = membership
  if (voters.includes(id) || outgoing.includes(id)) return 'voter'
  return learners.includes(id) ? 'learner' : 'removed'
}
