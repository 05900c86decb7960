import { counted, errorCodes, hostPort } from '@ringset/base'
import type { ClusterConfig, NodeConfig } from '@ringset/control/config'
import {
  activeRaftGroups,
  type Check,
  diskOutlooks,
  type Facts,
  type Finding,
  factsOf,
  guaranteeFindings,
  healthOf,
  limitText,
  mebibytes,
  outlookText
} from '@ringset/control/health'
import { type ClusterSample, foreignTables, type IssuedTable } from '@ringset/control/interface'
import { comparedText, nodeVersions } from '@ringset/control/status'
import { fail, ok, warn, withoutContradictions } from './finding.ts'

/** The information available to `doctor` in addition to the cluster sample. */
export interface Surroundings {
  /** Default: the core health checks. */
  readonly checks?: readonly Check[] | undefined
  readonly config: ClusterConfig | undefined
  /**
   * The epoch of the routing table that all nodes must have. While slots move, the newest table is
   * always still propagating.
   */
  readonly dueEpoch?: number | undefined
  /** Undefined when no arbiter leader responds. */
  readonly issued: IssuedTable | undefined
}

/** The health findings, checks of what only `doctor` knows, and a line for each healthy topic. */
export function examineCluster(sample: ClusterSample, around: Surroundings): Finding[] {
  const facts = factsOf(sample)
  return withoutContradictions([
    ...healthOf(sample, around.checks).findings,
    ...tables(facts, around),
    ...outdatedAddresses(sample, around.config),
    ...Object.entries(healthyTexts(facts, around)).flatMap(([topic, texts]) =>
      [texts].flat().flatMap(text => (text ? ok(topic, text) : []))
    ),
    ...guaranteeFindings(sample).filter(({ level }) => level === 'ok')
  ])
}

/** What to say about each topic if it is healthy. Falsy if the cluster has no such part. */
function healthyTexts(facts: Facts, { dueEpoch = facts.status.epoch }: Surroundings) {
  const { nodes, reports, status, table } = facts
  const { sinks, handlers, relays, mode } = status
  const groups = activeRaftGroups(facts)
  const replicas = groups.flatMap(({ view }) => view.replicas)
  const down = replicas.filter(({ role }) => role === 'unreachable').length
  const others = down === 0 ? '' : `${down} of ${replicas.length} are down; the others are `
  const delays = reports.flatMap(({ nodeId, limits }) => limits.map(use => limitText(nodeId, use)))
  const total = (name: string): number =>
    reports.reduce((sum, { metrics }) => sum + (metrics[`storage_${name}_total`] ?? 0), 0)
  const reads = `${total('found_reads')} of ${total('found_reads') + total('empty_reads')} reads`
  return {
    nodes: `${nodes.length} are running`,
    resources: 'no disk, CPU or link is slowing down a reachable node',
    leaders: `all ${groups.length} groups have a leader`,
    replicas: `${others}healthy and up to date`,
    tables: `all nodes have epoch ${dueEpoch}`,
    processes: 'all running gateways and logic services are up in the routing table',
    disks: [`${reports.length} have enough free space`, diskOutlooks(facts).map(outlookText)[0]],
    storage: `since the nodes started, compactions wrote ${mebibytes(total('compacted_bytes'))} for ${mebibytes(total('written_bytes'))} of writes, and ${reads} found their row`,
    damage: 'no damaged files',
    // Replicas that were never compared have not passed.
    comparison: groups.some(({ view }) => view.comparison?.last) && comparedText(groups),
    'client-ports': 'no refused pages or proxies',
    'rate-limits': delays.length > 0 ? delays : 'no rate limit has delayed a caller recently',
    sinks: mode === 'production' && sinks.length && `${counted(sinks.length, 'sink')} up to date`,
    handlers: handlers && `${counted(handlers.length, 'instance')}, all healthy`,
    relays: relays && 'all relays reach all gateways',
    keys: "all nodes accept each other's tokens and certificates",
    clocks: 'they differ by less than one second',
    invariants: 'none is broken',
    versions: nodeVersions(status).join(),
    origin:
      table?.origin &&
      `restored from the backup of cluster ${table.origin.clusterId} at ${new Date(table.origin.backupAtMs).toISOString()}`
  }
}

function tables(facts: Facts, { issued, dueEpoch = facts.status.epoch }: Surroundings): Finding[] {
  const foreign = issued && foreignTables(facts, issued)
  const remedy = 'rerun the check; if the problem persists, search its log for `link_failed`'
  const late = facts.reports.flatMap(({ nodeId, epoch }) => {
    const text = `node ${nodeId} has the routing table of epoch ${epoch}, but the newest is ${facts.status.epoch}`
    return epoch < dueEpoch ? warn('tables', text, remedy) : []
  })
  return foreign ? [fail('tables', foreign, errorCodes.EPOCH_CONFLICT.remedy), ...late] : late
}

/** Returns a responsive node's peer address if it differs from the configured address. */
export function movedTo(
  { id, host, peerPort }: NodeConfig,
  { nodes }: ClusterSample
): string | undefined {
  const actual = nodes.find(node => node.id === id)?.status?.peerAddress
  return actual && actual !== hostPort(host, peerPort) ? actual : undefined
}

/** Reports nodes that have moved away from their configured address. */
function outdatedAddresses(sample: ClusterSample, config: ClusterConfig | undefined): Finding[] {
  return (config?.nodes ?? []).flatMap(node => {
    const actual = movedTo(node, sample)
    if (actual === undefined) return []
    const text = `node ${node.id} is at ${actual}, but this configuration has ${hostPort(node.host, node.peerPort)}`
    return [warn('addresses', text, 'update the file; the nodes need no restart')]
  })
}
