import { compareVersions } from '@ringset/base'
import {
  type ClusterMode,
  clusterVersionOf,
  isDrained,
  modeOf,
  nodeOfZone,
  ownersOf,
  type ProcessEntry,
  type ReplicaEntry,
  type RouterEntry,
  type RoutingTable,
  type SetEntry
} from '@ringset/routing-table'
import type { ClusterSample, NodeSample } from './cluster-control.ts'
import type {
  ArbiterStatus,
  ArchiveHealth,
  NodeStatus,
  ReplicaStatus,
  RouterStatus
} from './control-source.ts'
import {
  awaitsHealing,
  type StoppedRaftGroup,
  stoppedRaftGroups,
  stoppedText
} from './histories.ts'
import type {
  ClusterStatus,
  MoveView,
  RaftGroupView,
  ReplicaView,
  SetFence,
  SetView
} from './views/cluster-views.ts'
import { comparisonView } from './views/comparison-view.ts'
import { handlerStatsViews, handlerViews } from './views/handler-views.ts'
import type { LogicView, NodeView, ScrubView, TransferView } from './views/node-views.ts'
import type { RelayView, SinkView } from './views/service-views.ts'

/**
 * A replica missing more entries than this is lagging. The arbiters' limit is lower, because they
 * write few entries and each is a routing table.
 */
export const behindEntriesMax = { router: 1_000, arbiter: 20 } as const

/** Combines the reports of the nodes with the newest table. */
export function clusterStatus(sample: ClusterSample): ClusterStatus {
  const { table } = sample
  const answered = sample.nodes.flatMap(node => node.status ?? [])
  const zones = zonesOf(sample)
  const relays = relayViews(sample)
  const handlers = handlerViews(sample)
  const handlerFigures = handlerStatsViews(sample)
  const mode = modeOf(table ?? {})
  const drainedZones = (table?.drainedZones ?? []).flatMap(({ zone }) =>
    nodeOfZone(zone) ? [] : zone
  )
  const stopped = new Map(stoppedRaftGroups(answered, table).map(group => [group.set, group]))
  const listed = table && withoutRetired(table, sample)
  const setIds = new Set<string>(table?.sets.map(set => set.id))
  for (const status of answered) {
    for (const { set } of [...status.routers, ...status.transfers, ...status.logics])
      setIds.add(set)
  }
  return {
    cluster: answered[0]?.cluster ?? '',
    clusterId: table?.clusterId ?? '',
    mode,
    ...(table?.closure && { closed: table.closure.slots ? 'slots' : 'cluster' }),
    epoch: table?.epoch ?? 0,
    level: table?.level ?? 0,
    clusterVersion: clusterVersionOf(table?.level ?? 0),
    arbiter: groupView(
      answered.flatMap(status => status.arbiters.map(own => ({ status, own }))),
      table?.arbiters ?? [],
      stopped.get('')
    ),
    maintenance: answered.flatMap(({ arbiters }) => arbiters).find(one => one.maintenance)
      ?.maintenance,
    sets: [...setIds].sort().map(id => setView(id, answered, listed, zones, stopped.get(id))),
    moves: table === undefined ? [] : moveViews(table),
    ...(drainedZones.length > 0 && { drainedZones }),
    archive: archiveView(answered),
    sinks: sinkViews(answered, mode),
    ...(relays.length > 0 && { relays }),
    ...(handlers.length > 0 && { handlers }),
    ...(handlerFigures.length > 0 && { handlerFigures }),
    entries: answered.flatMap(({ nodeId: node, entries }) =>
      entries.map(({ id, url, console }) => ({ id, node, url, console }))
    ),
    publicUrl: answered.find(({ publicUrl }) => publicUrl !== '')?.publicUrl,
    nodes: sample.nodes.map(node => ({
      ...nodeView(node, zones),
      ...(isDrained(table, node.id) && { isDrained: true })
    }))
  }
}

/** Returns the sets in the routing table. Unlisted sets have no leader and no data. */
export function listedSets({ sets }: Pick<ClusterStatus, 'sets'>): SetView[] {
  return sets.filter(({ state }) => state !== 'unlisted')
}

/** Counts the voters of a group, the healthy ones, and how many more of those may fail. */
export function redundancyOf({ replicas }: RaftGroupView, { nodes }: ClusterStatus) {
  const voters = replicas.filter(({ voter }) => voter)
  const healthy = voters.filter(({ node, role, isBehind, isolated }) => {
    if (isolated || ['unreachable', 'quarantined', 'halted', 'stalled'].includes(role)) return false
    if (nodes.find(({ id }) => id === node)?.scrub?.repairPending) return false
    return !isBehind
  }).length
  return { voters: voters.length, healthy, spare: healthy - Math.floor(voters.length / 2) - 1 }
}

/** The number of committed entries that a replica is missing. */
export const lagOf = (
  { commit }: Pick<RaftGroupView, 'commit'>,
  { match }: Pick<ReplicaView, 'match'>
): number => Math.max(0, commit - match)

function relayViews({ nodes }: ClusterSample): RelayView[] {
  const uses = nodes
    .flatMap(({ status }) => status?.transfers ?? [])
    .flatMap(({ id: gateway, relays }) => relays.map(use => ({ gateway, ...use })))
  return [...new Set(uses.map(({ id }) => id))].map(id => {
    const own = uses.filter(use => use.id === id)
    return {
      id,
      addresses: own[0]!.addresses,
      linked: own.filter(({ links }) => links > 0).map(({ gateway }) => gateway),
      unlinked: own.filter(({ links }) => links === 0).map(({ gateway }) => gateway),
      connections: own.reduce((sum, { connections }) => sum + connections, 0)
    }
  })
}

/**
 * Removes the gateways and logics of nodes that have left the cluster, which the table still lists
 * as `down`.
 */
function withoutRetired(table: RoutingTable, { nodes }: ClusterSample): RoutingTable {
  const ids = new Set(nodes.map(({ id }) => id))
  const stays = ({ nodeId, state }: ProcessEntry): boolean => state !== 'down' || ids.has(nodeId)
  const sets = table.sets.map(set => {
    return { ...set, transfers: set.transfers.filter(stays), logics: set.logics.filter(stays) }
  })
  return { ...table, sets }
}

/**
 * Returns the feature level that some nodes support but the cluster has not reached, along with the
 * nodes that are older or unresponsive. Returns undefined if no upgrade is in progress.
 */
export function pendingLevel({
  level,
  nodes
}: Pick<ClusterStatus, 'level' | 'nodes'>): { level: number; waitsFor: string[] } | undefined {
  const highest = Math.max(...nodes.map(({ knownLevel }) => knownLevel))
  if (level === 0 || highest <= level) return undefined
  const waitsFor = nodes.filter(({ knownLevel }) => knownLevel < highest).map(({ id }) => id)
  return { level: highest, waitsFor }
}

/** The distinct versions of the responsive nodes, oldest first. */
export function nodeVersions({ nodes }: Pick<ClusterStatus, 'nodes'>): string[] {
  return [...new Set(nodes.flatMap(({ version }) => version || []))].sort(compareVersions)
}

/** Describes an upgrade that is incomplete or not finalized, with the next step. */
export function openUpgrade(status: ClusterStatus): { text: string; remedy: string } | undefined {
  const versions = nodeVersions(status)
  const pending = pendingLevel(status)
  const running = `nodes run ${versions.join(' and ')}`
  if (pending === undefined) {
    const remedy = 'complete the upgrade with `ringset upgrade`'
    return versions.length > 1 ? { text: running, remedy } : undefined
  }
  return {
    text: `the upgrade is not finalized: ${running}, and the cluster version is ${status.clusterVersion}`,
    remedy:
      pending.waitsFor.length > 0
        ? `upgrade or start ${pending.waitsFor.join(', ')}, or roll back`
        : '`ringset upgrade --finalize` enables the new features; until then you can roll back'
  }
}

/** Node id → zone, from the configurations of the nodes. */
export function zonesOf(sample: ClusterSample): ReadonlyMap<string, string> {
  const answered = sample.nodes.flatMap(({ status }) => status?.nodes ?? [])
  return new Map(answered.map(({ id, zone }) => [id, zone]))
}

function sinkViews(answered: readonly NodeStatus[], mode: ClusterMode): SinkView[] {
  const all = answered.flatMap(({ routers }) => routers.flatMap(({ sinks }) => sinks))
  return [...new Set(all.map(({ sink }) => sink))].sort().map(id => {
    const sets = all.filter(({ sink }) => sink === id)
    const error = sets.find(set => set.error !== '')?.error ?? ''
    const states = [
      ['held', mode !== 'production'],
      ['paused', sets.some(({ paused }) => paused)],
      ['failing', error !== ''],
      ['behind', sets.some(({ behind }) => behind)],
      ['scanning', sets.some(({ scanning }) => scanning > 0)]
    ] as const
    return {
      id,
      state: states.find(([, applies]) => applies)?.[0] ?? 'ok',
      waiting: sets.reduce((sum, { waiting }) => sum + waiting, 0),
      lagMs: Math.max(...sets.map(({ lagMs }) => lagMs)),
      missed: sets.reduce((sum, { missed }) => sum + missed, 0),
      setAside: sets.reduce((sum, { setAside }) => sum + setAside, 0),
      warning: sets.find(set => set.warning !== '')?.warning ?? '',
      error,
      exporters: [...new Set(sets.flatMap(({ exporter }) => exporter || []))].sort()
    }
  })
}

function archiveView(answered: readonly NodeStatus[]): ArchiveHealth | undefined {
  const sets = answered.flatMap(({ routers }) => routers.flatMap(({ archive }) => archive ?? []))
  if (sets.length === 0) return undefined
  return {
    error: sets.find(({ error }) => error !== '')?.error ?? '',
    sink: sets[0]!.sink,
    verifiedAgoMs: Math.max(...sets.map(({ verifiedAgoMs }) => verifiedAgoMs)),
    refilling: sets.reduce((sum, { refilling }) => sum + refilling, 0),
    behindAtMs: Math.max(...sets.map(({ behindAtMs }) => behindAtMs)),
    missing: Math.max(...sets.map(({ missing }) => missing)),
    isRemoved: sets.some(({ isRemoved }) => isRemoved)
  }
}

function moveViews({ moves, runs }: RoutingTable): MoveView[] {
  if (moves.length === 0) return []
  const owners = ownersOf(runs)
  return moves.map(({ slot, to, epoch }) => ({ slot, from: owners[slot] ?? '', to, epoch }))
}

interface Placed<T> {
  readonly status: NodeStatus
  readonly own: T
}

function setView(
  id: string,
  answered: readonly NodeStatus[],
  table: RoutingTable | undefined,
  zones: ReadonlyMap<string, string>,
  stopped: StoppedRaftGroup | undefined
): SetView {
  const entry = table?.sets.find(set => set.id === id)
  const ofSet = <T extends { set: string }>(
    pick: (status: NodeStatus) => readonly T[]
  ): Placed<T>[] =>
    answered.flatMap(status =>
      pick(status)
        .filter(own => own.set === id)
        .map(own => ({ status, own }))
    )
  const replicas = ofSet(status => status.routers)
  const router = groupView(replicas, entry?.routers ?? [], stopped)
  const leading = leaderOf(replicas)
  const runs = table?.runs.filter(run => run.setId === id) ?? []
  const home = (leading ?? replicas[0])?.own.home
  const fence = leading ? leading.own.fence : replicas.find(({ own }) => own.fence)?.own.fence
  const state = stateOf(entry, router, fence, leading?.own.history)
  const isAway = router.leader !== null && zones.get(router.leader) !== home
  return {
    id,
    ...(home && { home, ...(isAway && { isAway }) }),
    state: table !== undefined && entry === undefined ? 'unlisted' : state,
    ...(fence && { fence }),
    slots: runs.reduce((sum, run) => sum + run.count, 0),
    users: leading?.own.users ?? 0,
    sessions: leading?.own.sessions ?? 0,
    appends: leading?.own.appends ?? 0,
    leaving: leading?.own.leaving ?? 0,
    ...(leading?.own.heldSlots?.length ? { heldSlots: leading.own.heldSlots } : {}),
    outboxes: (leading?.own.channels ?? [])
      .filter(({ waiting }) => waiting > 0)
      .map(({ targetSet, waiting }) => ({ to: targetSet, waiting })),
    router,
    transfers: transferViews(
      entry,
      ofSet(status => status.transfers)
    ),
    logics: logicViews(
      entry,
      ofSet(status => status.logics)
    )
  }
}

function stateOf(
  entry: SetEntry | undefined,
  { leader, stopped }: RaftGroupView,
  fence: SetFence | undefined,
  history: NodeStatus['routers'][number]['history']
): string {
  if (entry?.state === 'lost') return entry.state
  if (fence !== undefined || (stopped && stopped.cause !== 'minority')) return 'fenced'
  if (history?.isResuming) return 'resuming'
  if (history?.awaitsWitness) return 'waiting'
  return leader === null ? 'unavailable' : (entry?.state ?? 'active')
}

function transferViews(
  entry: SetEntry | undefined,
  live: Placed<NodeStatus['transfers'][number]>[]
): TransferView[] {
  const views = live.map(({ status, own }) => ({
    id: own.id,
    node: status.nodeId,
    state: own.state,
    connections: own.connections,
    addresses: own.clientAddresses,
    sends: own.sends,
    acks: own.acks,
    pushes: own.pushes,
    ...(own.isCutOff && { isCutOff: true as const }),
    ...(own.state === 'up' ? tableMark(entry?.transfers, own.id) : {})
  }))
  const silent = (entry?.transfers ?? []).filter(({ id }) => !views.some(view => view.id === id))
  const none = { connections: 0, sends: 0, acks: 0, pushes: 0 }
  for (const { id, nodeId, clientAddresses } of silent) {
    const addresses = clientAddresses.filter(address => !address.startsWith('relay:'))
    views.push({ id, node: nodeId, state: 'unreachable', addresses, ...none })
  }
  return views.sort(byId)
}

function logicViews(
  entry: SetEntry | undefined,
  live: Placed<NodeStatus['logics'][number]>[]
): LogicView[] {
  const views = live.map(({ status, own }) => ({
    id: own.id,
    node: status.nodeId,
    state: 'up',
    requests: own.requests,
    ...tableMark(entry?.logics, own.id)
  }))
  const silent = (entry?.logics ?? []).filter(({ id }) => !views.some(view => view.id === id))
  for (const { id, nodeId } of silent) {
    views.push({ id, node: nodeId, state: 'unreachable', requests: 0 })
  }
  return views.sort(byId)
}

function tableMark(entries: SetEntry['logics'] = [], id: string): { downInTable?: true } {
  return entries.some(entry => entry.id === id && entry.state === 'down')
    ? { downInTable: true }
    : {}
}

const byId = (a: { id: string }, b: { id: string }): number => (a.id < b.id ? -1 : 1)

type GroupMember = Placed<RouterStatus | ArbiterStatus>

function groupView(
  members: readonly GroupMember[],
  known: readonly ReplicaEntry[],
  stopped: StoppedRaftGroup | undefined
): RaftGroupView {
  const leading = leaderOf(members)
  const raft = leading?.own.raft
  const matchOf = (own: ReplicaStatus): number => {
    if (own.replica === raft?.replica) return own.lastIndex
    return raft?.peers.find(peer => peer.replica === own.replica)?.match ?? 0
  }
  const votes = (id: number, otherwise: boolean): boolean =>
    raft === undefined ? otherwise : raft.voters.includes(id) || raft.outgoing.includes(id)
  const replicas: ReplicaView[] = members.flatMap(({ status, own: member }) => {
    const own = member.raft
    if (own === undefined) return []
    const { replica: id, applied, membership } = own
    const voter = votes(id, membership === 'voter')
    const view = { id, node: status.nodeId, role: roleOf(own), voter, match: matchOf(own), applied }
    const isolated = raft?.peers.some(peer => peer.replica === id && !peer.active)
    const stateLost = 'stateLost' in member && member.stateLost
    const lag = lagOf({ commit: raft?.commit ?? 0 }, view)
    const isBehind = lag > behindEntriesMax['set' in member ? 'router' : 'arbiter']
    const marks = { ...(isolated && { isolated }), ...(isBehind && { isBehind }) }
    return [{ ...view, ...marks, ...(stateLost && { stateLost }) }]
  })
  for (const entry of known) {
    const { replicaId: id, nodeId: node } = entry
    if (replicas.some(replica => replica.id === id)) continue
    const match = raft?.peers.find(peer => peer.replica === id)?.match ?? 0
    const voter = votes(id, (entry as Partial<RouterEntry>).role !== 'learner')
    replicas.push({ id, node, role: 'unreachable', voter, match, applied: 0 })
  }
  const damaged = members.filter(
    ({ status, own }) => status.metrics.storage_damaged_files && awaitsHealing(own.raft)
  )
  const damage = 2 * damaged.length >= replicas.length && { isDamaged: true }
  const [newest] = members.toSorted(
    (a, b) => (b.own.raft?.applied ?? 0) - (a.own.raft?.applied ?? 0)
  )
  const comparison = (raft ?? newest?.own.raft)?.comparison
  return {
    leader: leading?.status.nodeId ?? null,
    term: raft?.term ?? Math.max(0, ...members.map(({ own }) => own.raft?.term ?? 0)),
    commit: raft?.commit ?? 0,
    joint: (raft?.outgoing.length ?? 0) > 0,
    replicas: replicas.sort((a, b) => a.id - b.id),
    ...(comparison && { comparison: comparisonView(comparison, replicas) }),
    ...(stopped && { stopped: { cause: stopped.cause, text: stoppedText(stopped), ...damage } })
  }
}

function roleOf({ role, membership, quarantined, lineage, stalledAt }: ReplicaStatus): string {
  if (membership === 'waiting' || membership === 'removed') return membership
  if (lineage?.rivals.length) return 'halted'
  if (quarantined) return 'quarantined'
  if (stalledAt) return 'stalled'
  return membership === 'learner' ? 'learner' : role
}

/** If two replicas claim leadership, the one with the higher term wins. */
function leaderOf<T extends RouterStatus | ArbiterStatus>(
  members: readonly Placed<T>[]
): Placed<T> | undefined {
  let best: Placed<T> | undefined
  for (const member of members) {
    if (member.own.raft?.role !== 'leader' || member.own.raft.membership === 'removed') continue
    if (member.own.raft.term > (best?.own.raft?.term ?? 0)) best = member
  }
  return best
}

function nodeView(
  { id, controlAddress, status, error }: NodeSample,
  zones: ReadonlyMap<string, string>
): NodeView {
  return {
    id,
    zone: zones.get(id) ?? '',
    state: status?.state ?? (error === 'WRONG_NODE' ? error : 'unreachable'),
    pid: status?.pid ?? 0,
    version: status?.version ?? '',
    knownLevel: status?.knownLevel ?? 0,
    epoch: status?.epoch ?? 0,
    uptimeMs: status?.uptimeMs ?? 0,
    rssBytes: status?.process?.rssBytes ?? 0,
    cpuMicros: status?.process?.cpuMicros ?? 0,
    eventLoopP99Ms: status?.process?.eventLoopDelayMs?.p99 ?? 0,
    roles: status === undefined ? [] : roleNames(status),
    controlAddress,
    scrub: scrubView(status?.metrics),
    diskShare: diskShareOf(status?.metrics)
  }
}

export function diskShareOf(metrics: NodeStatus['metrics'] = {}): number | undefined {
  const { disk_free_bytes: freeBytes = 0, disk_size_bytes: sizeBytes } = metrics
  return sizeBytes ? 1 - freeBytes / sizeBytes : undefined
}

function scrubView(metrics: NodeStatus['metrics'] | undefined): ScrubView | null {
  const damagedFiles = metrics?.storage_damaged_files
  if (damagedFiles === undefined) return null
  return {
    share: metrics?.storage_scrub_share ?? 0,
    finishedAtMs: metrics?.storage_scrub_finished_ms ?? 0,
    damagedFiles,
    repairPending: metrics?.storage_repair_pending === 1
  }
}

function roleNames(status: NodeStatus): string[] {
  return [
    ...status.arbiters.map(({ raft }) => `arbiter/${raft?.replica ?? 0}`),
    ...status.routers.map(({ set, raft }) => `router/${set}/${raft?.replica ?? 0}`),
    ...status.transfers.map(({ id }) => `transfer/${id}`),
    ...status.logics.map(({ id }) => `logic/${id}`),
    ...status.entries.map(({ id }) => `entry/${id}`),
    ...status.apiServers.map(id => `api/${id}`)
  ]
}
