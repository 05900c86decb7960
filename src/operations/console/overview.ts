import { counted } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import { connectionsWatermark, diskOutlooks, type Health } from '@ringset/control/health'
import {
  ackQuantileMs,
  type ClusterPoint,
  type ClusterStatus,
  findingText,
  historyStepMs,
  lagOf,
  listedSets,
  openUpgrade,
  type RaftGroupView,
  redundancyOf,
  type SetView,
  verdictsText
} from '@ringset/control/status'
import { type RoutingTable, slotTotal } from '@ringset/routing-table'
import { advise } from '../autoscale/measured-load.ts'
import type {
  ClusterNode,
  Comparison,
  History,
  Member,
  Overview,
  RaftGroup,
  Ring,
  Verdict
} from './api/console-api.ts'
import type { Observation } from './observer.ts'
import { withoutSecrets } from './without-secrets.ts'

type ClusterFacts = Omit<Overview, 'atMs' | 'servedBy' | 'operator' | 'alerts' | 'tasks' | 'lab'>

/** @param knownEpoch the epoch of the ring that the page already has. */
export function clusterFacts(
  observation: Observation,
  config: ClusterConfig,
  knownEpoch: number
): ClusterFacts {
  const { sample, status, history, rates } = observation
  const { watermarks } = config
  const nodes = nodesOf(observation, config)
  const running = nodes.filter(({ state }) => state !== 'unreachable')
  const backups = sample.nodes.map(
    node => node.status?.metrics.backup_last_success_timestamp_seconds ?? 0
  )
  const advice = advise(sample, history, config)
  return {
    scaling: advice.step || advice.isStuck ? advice.text : undefined,
    mode: status.mode,
    verdict: verdictOf(status, observation.health),
    ring: sample.table && status.epoch !== knownEpoch ? ringOf(sample.table) : undefined,
    arbiters: arbitersOf(status),
    sets: status.sets.map(set => ({
      id: set.id,
      state: set.state,
      slots: set.slots,
      users: set.users,
      ...groupFacts(set.router, status),
      messagesPerSecond: rates.get(set.id) ?? 0,
      members: membersOf(set.router, set)
    })),
    nodes,
    disks: diskOutlooks(sample),
    usersOnline: running.reduce((sum, { id }) => sum + (history.newestOf(id).users ?? 0), 0),
    watermarks: {
      cpu: watermarks.cpuPercent / 100,
      memory: watermarks.memoryPercent / 100,
      disk: watermarks.diskPercent / 100,
      connections: connectionsWatermark
    },
    backupAtMs: Math.max(0, ...backups) * 1_000,
    relays: status.relays ?? [],
    handlers: status.handlers ?? [],
    sinks: status.sinks.map(sink => ({
      ...sink,
      error: withoutSecrets(sink.error),
      warning: withoutSecrets(sink.warning)
    }))
  }
}

/** Whether users are served, and whether data is at risk. */
export function verdictOf(status: ClusterStatus, health: Health): Verdict {
  const { service } = health
  const data = dataVerdictOf(status, health)
  const level = service.level === 'served' ? data.level : 'critical'
  return { ...data, level, service: service.text }
}

function dataVerdictOf(status: ClusterStatus, health: Health): Omit<Verdict, 'service'> {
  const { findings, problems, warnings } = health
  const upgrade = openUpgrade(status)?.text ?? []
  const texts = {
    problems: problems.map(withoutSecrets),
    warnings: warnings.map(withoutSecrets).concat(upgrade)
  }
  const verdict = (level: Verdict['level'], title: string, detail: string) => {
    return { level, title, detail, ...texts }
  }
  const sets = listedSets(status)
    .filter(({ slots }) => slots > 0)
    .map(set => ({ ...set, ...redundancyOf(set.router, status) }))
    .sort((a, b) => a.spare - b.spare)
  const [weakest] = sets
  const lost = sets.find(({ state }) => state === 'lost')
  if (findings.some(({ check }) => check === 'invariants')) {
    const detail = 'A node has seen inconsistent routing. Keep all data directories and logs.'
    return verdict('critical', 'Data may be inconsistent', detail)
  }
  const abandoned = findings.find(({ code }) => code === 'HistoryAbandoned')
  if (abandoned !== undefined) {
    const detail = `A recovery has left messages behind: ${abandoned.text}. Keep its data directory.`
    return verdict('critical', 'Acknowledged messages are missing', detail)
  }
  if (weakest === undefined) {
    const detail = 'No reachable node has a routing table.'
    return verdict('critical', 'The state of the data is unknown', detail)
  }
  const fenced = sets.find(({ state }) => state === 'fenced')
  if (fenced !== undefined) {
    const detail =
      'It is running on stale data directories and rejects its users. Keep all data directories.'
    return verdict('critical', `Data is at risk: set ${fenced.id} is fenced`, detail)
  }
  if (lost !== undefined) {
    const detail = `The last copy of ${counted(lost.slots, 'slot')} is on one replica. The recovery of set ${lost.id} must be completed.`
    return verdict('critical', `Data is at risk: set ${lost.id} is lost`, detail)
  }
  const { id, spare, voters, healthy } = weakest
  const copies = `${healthy} of its ${counted(voters, 'replica')} ${healthy === 1 ? 'is' : 'are'} in service`
  if (spare < 0) {
    const detail = `${copies}, so its users have to wait. The newest messages may be only on the disks of the others. Start these nodes, and keep their folders.`
    return verdict('critical', `Data is at risk: set ${id} has no majority`, detail)
  }
  if (voters === 1) {
    const detail = 'If its disk fails, only a backup has the messages. Use three replicas.'
    return verdict('exposed', `Data is at risk: set ${id} has one copy`, detail)
  }
  if (spare === 0) {
    const detail = `${copies}. No acknowledged message is missing, but the set stops if another one fails.`
    return verdict('exposed', `No data is lost, but set ${id} has no spare replica`, detail)
  }
  const broken = findings.find(
    ({ check, code }) => code === 'PromiseBroken' && check !== 'configuration'
  )
  if (broken !== undefined) {
    return verdict(
      'exposed',
      'Data is at risk: a guarantee is not met',
      withoutSecrets(broken.text)
    )
  }
  if (problems.length > 0) {
    const count = problems.length === 1 ? 'one problem needs' : `${problems.length} problems need`
    return verdict('degraded', `No data is at risk, but ${count} attention`, texts.problems[0]!)
  }
  const hosts = new Set(status.nodes.map(node => node.controlAddress.replace(/:\d+$/, '')))
  const detail = [
    `Every acknowledged message is on a majority of the replicas of its set. Each set can lose ${counted(spare, 'node')}.`,
    ...(hosts.size === 1 ? ['All nodes share one machine.'] : [])
  ]
  return verdict('safe', 'No data is at risk', detail.join(' '))
}

function groupFacts(view: RaftGroupView, status: ClusterStatus) {
  const { leader, term } = view
  return { leader, term, spare: redundancyOf(view, status).spare, comparison: comparisonOf(view) }
}

function comparisonOf({ comparison }: RaftGroupView): Comparison | null {
  if (comparison === undefined || comparison.verdicts.length < 2) return null
  const { last, running, verdicts } = comparison
  const has = (...wanted: string[]) => verdicts.some(({ verdict }) => wanted.includes(verdict))
  const extent = last === null ? 'never' : has('uncompared') ? 'partial' : 'equal'
  return {
    result: has('outvoted', 'disputed') ? 'different' : extent,
    last: last && { atMs: last.endedAtMs, text: findingText(last) },
    replicas: verdictsText(comparison),
    isRunning: running !== null
  }
}

/** The view of the arbiter group. It also lists the nodes that belong to no set. */
function arbitersOf(status: ClusterStatus): RaftGroup {
  const { arbiter, sets, nodes } = status
  const members = membersOf(arbiter, { transfers: [], logics: [] })
  const all = [...members, ...sets.flatMap(set => membersOf(set.router, set))]
  const placed = new Set(all.map(({ node }) => node))
  const others = nodes.filter(({ id }) => !placed.has(id))
  return {
    id: '',
    slots: 0,
    users: 0,
    messagesPerSecond: 0,
    state: arbiter.leader === null ? 'unavailable' : 'active',
    ...groupFacts(arbiter, status),
    members: [
      ...members,
      ...others.map(({ id }) => ({ node: id, replica: null, gateways: [], logics: [] }))
    ]
  }
}

function membersOf(
  { leader, commit, replicas }: RaftGroupView,
  { transfers, logics }: Pick<SetView, 'transfers' | 'logics'>
): Member[] {
  const ids = new Set([...replicas, ...transfers, ...logics].map(({ node }) => node))
  return [...ids].map(node => {
    const replica = replicas.find(replica => replica.node === node)
    // A partitioned leader may not know yet that it has been replaced.
    const isDeposed = replica?.role === 'leader' && leader !== node
    return {
      node,
      replica: replica
        ? {
            id: replica.id,
            role: replica.isolated || isDeposed ? 'isolated' : replica.role,
            lag: leader === null || replica.match === 0 ? null : lagOf({ commit }, replica)
          }
        : null,
      gateways: transfers
        .filter(transfer => transfer.node === node)
        .map(({ id, state, connections, addresses }) => {
          const protocols = [...new Set(addresses.map(address => address.split(':')[0]!))]
          return { id, state, connections, protocols }
        }),
      logics: logics.filter(logic => logic.node === node).map(({ id, state }) => ({ id, state }))
    }
  })
}

function nodesOf({ sample, status, history }: Observation, config: ClusterConfig): ClusterNode[] {
  return status.nodes.map(
    ({ id, state, zone, version, isDrained = false, epoch, rssBytes, diskShare = 0 }) => {
      const own = sample.nodes.find(node => node.id === id)?.status
      const metrics = own?.metrics ?? {}
      const { cores = 0, cpuShare = 0, memoryShare = 0 } = own ? history.newestOf(id) : {}
      const connections =
        (metrics.transfer_connections ?? 0) / (metrics.transfer_connections_limit ?? 1)
      return {
        id,
        state,
        zone,
        isDrained,
        epoch,
        cores,
        rssBytes,
        version,
        adoptedAtMs: metrics.table_adopted_time_ms ?? 0,
        services: (config.nodes.find(node => node.id === id)?.roles ?? []).flatMap(role =>
          'id' in role && !('set' in role) ? `${role.role} ${role.id}` : []
        ),
        usage: { cpu: cpuShare, memory: memoryShare, disk: diskShare, connections }
      }
    }
  )
}

function ringOf(table: RoutingTable): Ring {
  const { epoch, runs, moves } = table
  const slotCount = slotTotal(table)
  const joined: [number, string][] = []
  for (const { count, setId } of runs) {
    const last = joined.at(-1)
    if (last?.[1] === setId) last[0] += count
    else joined.push([count, setId])
  }
  return { epoch, slotCount, runs: joined, moves: moves.map(({ slot, to }) => [slot, to]) }
}

/**
 * Converts the data points after `afterMs` to columns, replacing histogram buckets with quantiles.
 */
export function historyColumns(points: readonly ClusterPoint[], afterMs: number): History {
  const rows = points
    .filter(({ atMs }) => atMs > afterMs)
    .flatMap((point, i, all) => {
      const isAfterGap = i > 0 && point.atMs - all[i - 1]!.atMs > historyStepMs
      return isAfterGap ? [{ atMs: point.atMs - historyStepMs, values: undefined }, point] : [point]
    })
  const names = new Set(rows.flatMap(({ values = {} }) => Object.keys(values)))
  const columnOf = (read: (values: ClusterPoint['values']) => number | undefined) =>
    rows.map(({ values }) => {
      const value = values && read(values)
      return value === undefined ? null : Number(value.toPrecision(4))
    })
  const columns: Record<string, (number | null)[]> = {
    p50: columnOf(values => ackQuantileMs(values, 0.5)),
    p99: columnOf(values => ackQuantileMs(values, 0.99)),
    apiP50: columnOf(values => ackQuantileMs(values, 0.5, 'apiAck')),
    apiP99: columnOf(values => ackQuantileMs(values, 0.99, 'apiAck'))
  }
  for (const name of new Set([
    ...names,
    'pushes',
    'shed',
    'users',
    'connections',
    'signIns',
    'apiCalls'
  ])) {
    if (!/^(acks?|apiAck|stored|connections)\/|^epoch$/.test(name))
      columns[name] = columnOf(values => values[name] ?? 0)
  }
  return { atMs: rows.map(({ atMs }) => atMs), columns }
}
