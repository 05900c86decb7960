import { counted } from '@ringset/core/base/counted.ts'
import { errorCodes } from '@ringset/core/base/error-codes/error-codes.ts'
import { hostPort } from '@ringset/core/base/host-port.ts'
import type { ClusterConfig, NodeConfig } from '@ringset/server/config/schema/schema.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import { nodeVersions, openUpgrade } from '@ringset/server/services/control/cluster-status.ts'
import { foreignTables, type IssuedTable } from '@ringset/server/services/control/issued-tables.ts'
import { activeRaftGroups } from '@ringset/server/services/health/availability-checks.ts'
import type { Check, Facts } from '@ringset/server/services/health/check.ts'
import { diskOutlooks, outlookText } from '@ringset/server/services/health/disk-outlooks.ts'
import type { Finding } from '@ringset/server/services/health/finding.ts'
import { guaranteeFindings } from '@ringset/server/services/health/guarantee-checks.ts'
import { factsOf, healthOf } from '@ringset/server/services/health/health.ts'
import { fail, ok, warn } from './finding.ts'
import { limitChecks } from './limit-checks.ts'

const loopLateMs = 50
/**
 * How long a process counts as starting. Until then, its lag includes the time spent loading code.
 */
const startMs = 60_000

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

/** The health findings, advice that only `doctor` gives, and a line for each healthy topic. */
export function examineCluster(sample: ClusterSample, around: Surroundings): Finding[] {
  const facts = factsOf(sample)
  const upgrade = openUpgrade(facts.status)
  const found = [
    ...healthOf(sample, around.checks).findings,
    ...limitChecks(sample),
    ...idleReplicas(facts),
    ...tables(facts, around),
    ...outdatedAddresses(sample, around.config),
    eventLoops(sample),
    ...(upgrade ? [warn('versions', upgrade.text, upgrade.remedy)] : [])
  ]
  const passed = Object.entries(healthyTexts(facts, around))
    .flatMap(([topic, text]) => (text ? ok(topic, text) : []))
    .concat(guaranteeFindings(sample))
  return [...found, ...passed.filter(({ check }) => found.every(other => other.check !== check))]
}

/**
 * The healthy-state message for each topic. A falsy value means that the cluster has no such part.
 */
function healthyTexts(facts: Facts, { dueEpoch = facts.status.epoch }: Surroundings) {
  const { nodes, reports, status } = facts
  const { sinks, handlers, relays, mode } = status
  const groups = activeRaftGroups(facts)
  const replicas = groups.flatMap(({ view }) => view.replicas)
  const down = replicas.filter(({ role }) => role === 'unreachable').length
  const others = down === 0 ? '' : `${down} of ${replicas.length} are down; the others are `
  return {
    nodes: `${nodes.length} are running`,
    resources: 'no disk, CPU or link is slowing down a reachable node',
    leaders: `all ${groups.length} groups have a leader`,
    replicas: `${others}healthy and up to date`,
    tables: `all nodes have epoch ${dueEpoch}`,
    processes: 'all running gateways and logic services are up in the routing table',
    'node-disks': `${reports.length} have enough free space`,
    'disk-forecast': diskOutlooks(facts).map(outlookText)[0],
    damage: 'no damaged files',
    sinks: mode === 'production' && sinks.length && `${counted(sinks.length, 'sink')} up to date`,
    handlers: handlers && `${counted(handlers.length, 'instance')}, all healthy`,
    relays: relays && 'all relays reach all gateways',
    keys: "all nodes accept each other's tokens and certificates",
    clocks: 'they differ by less than one second',
    invariants: 'none is broken',
    versions: nodeVersions(status).join()
  }
}

/** Replicas that are configured, but are not members of their group. */
function idleReplicas(facts: Facts): Finding[] {
  return activeRaftGroups(facts).flatMap(({ name, set, view }) =>
    view.replicas.flatMap(({ id, node, role }) => {
      const who = `${name}: replica ${id} on ${node}`
      if (role === 'removed') {
        return warn('replicas', `${who} was removed`, 'remove its role from the configuration')
      }
      const remedy = set
        ? `run ringset set replica add ${set} --node ${node}, or ringset set add for a new set`
        : `run ringset node arbiter add --node ${node}`
      return role === 'waiting' ? warn('replicas', `${who} is waiting to be added`, remedy) : []
    })
  )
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

function eventLoops({ nodes: all }: ClusterSample): Finding {
  const late = all.flatMap(({ id, status }) => {
    const lateMs = status?.process?.eventLoopDelayMs?.p99 ?? 0
    return lateMs > loopLateMs && status!.uptimeMs > startMs
      ? [`${id} ${lateMs.toFixed(0)} ms`]
      : []
  })
  if (late.length === 0) return ok('event-loops', `p99 delay at most ${loopLateMs} ms`)
  const remedy = 'give the processes more CPU time, or reduce their load'
  return warn('event-loops', `high p99 delay: ${late.join(', ')}`, remedy)
}
