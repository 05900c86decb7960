import { errorCodes } from '@ringset/core/base/error-codes/error-codes.ts'
import { hostPort } from '@ringset/core/base/host-port.ts'
import { isDrained } from '@ringset/core/protocol/table/zones.ts'
import type { ClusterConfig, NodeConfig } from '@ringset/server/config/schema/schema.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import {
  clusterStatus,
  diskShareOf,
  type GroupView,
  listedSets,
  nodeVersions,
  openUpgrade,
  scrubView
} from '@ringset/server/services/control/cluster-status.ts'
import { foreignTables, type IssuedTable } from '@ringset/server/services/control/issued-tables.ts'
import {
  behindEntriesMax,
  fencedGroups,
  problemsOf
} from '@ringset/server/services/control/problems.ts'
import { workIn } from '../zones/zone-work.ts'
import { clientPorts, relayChecks } from './client-checks.ts'
import { closureChecks, modeChecks } from './copy-checks.ts'
import { deletionChecks, wrongClockMs } from './deletion-checks.ts'
import { type Finding, fail, type Level, ok, orOk, warn } from './finding.ts'
import { handlerChecks } from './handlers/handler-checks.ts'
import { spaceFinding } from './machine-checks.ts'
import { adviceFor, promiseChecks } from './promise-checks.ts'
import { nodeKeys } from './security-checks.ts'
import { serviceChecks } from './service-checks.ts'
import { limitChecks, shortageChecks, shortagesIn } from './shortage-checks.ts'
import { sinkChecks } from './sink-checks.ts'
import { forecastChecks } from './storage-checks.ts'

/** The arbiters log few entries, and each of them is a routing table. */
const arbiterBehindMax = 20
const arbitersName = 'the arbiters'
const loopLateMs = 50
/** The delays of a younger process include those of loading its code. */
const startMs = 60_000
const skewWarnMs = 1_000
const skewFailMs = 60_000

/** Counters of broken invariants. */
const mustBeZero = ['table_conflicts_total', 'router_misrouted_total'] as const

/** The clock of a node, compared with the clock of this machine. */
export interface ClockReading {
  readonly id: string
  /** Positive: the node's clock is ahead. */
  readonly aheadMs: number
  /** Uncertainty of `aheadMs`. */
  readonly uncertainMs: number
}

/** Facts about the cluster that do not come from its nodes. */
export interface Surroundings {
  readonly config: ClusterConfig | undefined
  /** Nodes with a running process on this machine, whether they respond or not. */
  readonly living: ReadonlySet<string>
  readonly clocks: readonly ClockReading[]
  /**
   * The epoch of the routing table that all nodes must have. While slots move, the newest one is
   * always on its way.
   */
  readonly dueEpoch?: number | undefined
  /** Undefined when no leader of the arbiters responds. */
  readonly issued: IssuedTable | undefined
}

export interface Attention {
  readonly problems: readonly string[]
  readonly warnings: readonly string[]
}

/** All checks of the data that nodes report. At least one node has responded. */
export function clusterChecks(
  sample: ClusterSample,
  { config, living, clocks, issued, dueEpoch }: Surroundings
): Finding[] {
  return [
    ...nodeChecks(sample, living),
    ...resources(sample),
    ...limitChecks(sample),
    ...leaders(sample),
    ...serviceChecks(sample),
    ...lostSets(sample),
    ...fencedGroups(clusterStatus(sample)).map(({ text, remedy }) => fail('fenced', text, remedy)),
    ...replicas(sample),
    ...tables(sample, issued, dueEpoch),
    ...addresses(sample),
    ...outdatedAddresses(sample, config),
    ...processes(sample),
    ...draining(sample),
    ...disks(sample, config),
    ...forecastChecks(sample),
    ...damage(sample),
    ...settings(sample),
    ...promiseChecks(sample),
    ...deletionChecks(sample),
    ...sinkChecks(sample),
    ...handlerChecks(sample),
    clockSkew(clocks),
    eventLoops(sample),
    ...modeChecks(sample),
    ...closureChecks(sample),
    ...invariants(sample),
    versions(sample)
  ]
}

/**
 * What `ringset status` shows first. `problems` make a cluster degraded, `warnings` do not. Both
 * are empty in a healthy cluster, also under load.
 * @param outside the findings about the deployment and the operator's handlers. Empty for a caller
 * that needs to know only how the cluster itself works now.
 */
export function attentionOf(
  sample: ClusterSample,
  outside = [...promiseChecks(sample), ...handlerChecks(sample)]
): Attention {
  const found = [
    ...shortageChecks(sample),
    ...serviceChecks(sample),
    ...modeChecks(sample),
    ...invariants(sample),
    ...disks(sample, undefined),
    ...forecastChecks(sample),
    ...clientPorts(sample).filter(({ level }) => level === 'fail'),
    ...nodeKeys(sample),
    ...settings(sample),
    ...outside,
    ...deletionChecks(sample),
    ...sinkChecks(sample),
    ...relayChecks(sample),
    ...draining(sample)
  ]
  const texts = (level: Level) =>
    found.filter(finding => finding.level === level).map(({ text }) => text)
  const problems = [...problemsOf(clusterStatus(sample)), ...texts('fail')]
  return { problems, warnings: texts('warn') }
}

function resources(sample: ClusterSample): Finding[] {
  const isComplete = sample.nodes.every(({ status }) => status !== undefined)
  const nodes = isComplete ? 'a node' : 'the nodes that respond'
  return orOk(shortageChecks(sample), 'resources', `no disk, CPU or link slows ${nodes} down`)
}

/** @param living as in `Surroundings`. */
export function nodeChecks({ nodes: all }: ClusterSample, living: ReadonlySet<string>): Finding[] {
  const supervised = all.some(({ status }) => status?.supervised)
  const found = all.flatMap(({ id, controlAddress, status, error }) => {
    if (error === 'UNAUTHENTICATED') {
      const text = `node ${id} at ${controlAddress} does not match the credential`
      const remedy =
        'compare authority and expiry with `ringset pki show` on both machines, and check that no other cluster uses the port'
      return [fail('nodes', text, remedy)]
    }
    if (error === 'WRONG_NODE') {
      const text = `a process other than node ${id} uses ${controlAddress}`
      return [fail('nodes', text, `find it with \`ss -ltnp\`, stop it, and start node ${id}`)]
    }
    if (status === undefined) {
      if (error === 'NODE_UNKNOWN') {
        const text = `node ${id} is in the routing table, but no node that responds has contact with it`
        return [fail('nodes', text, 'start it, or remove its replicas')]
      }
      const lives = living.has(id) || error === 'TIMEOUT'
      const text = `node ${id} ${lives ? 'runs but ' : ''}does not respond at ${controlAddress} (${error})`
      const remedy = lives
        ? `if it is paused: ringset node resume ${id}`
        : `if it does not run: ringset node start ${id}`
      const onMachine = `${adviceFor({ nodes: all }).startNode}; if its machine is lost, replace it (docs/operate/machines.md)`
      const log = lives ? 'check its log for `shortage_began`, and its CPU quota' : 'check its log'
      return [fail('nodes', text, `${log}; ${supervised ? onMachine : remedy}`)]
    }
    if (status.state === 'running') return []
    return [warn('nodes', `node ${id} is ${status.state}`, 'wait and rerun the check')]
  })
  return orOk(found, 'nodes', `${all.length} are running`)
}

/** All groups except lost sets and stopped groups, which have findings of their own. */
function groupsOf(sample: ClusterSample): { name: string; set?: string; view: GroupView }[] {
  const { arbiter, sets } = clusterStatus(sample)
  const alive = listedSets({ sets }).filter(({ state }) => state !== 'lost')
  return [
    { name: arbitersName, view: arbiter },
    ...alive.map(({ id, router }) => ({ name: `set ${id}`, set: id, view: router }))
  ].filter(({ view }) => view.stopped === undefined)
}

function leaders(sample: ClusterSample): Finding[] {
  const groups = groupsOf(sample)
  const found = groups.flatMap(({ name, view }) => {
    if (view.leader !== null) return []
    const down = view.replicas.filter(({ role }) => role === 'unreachable').map(({ node }) => node)
    const lost = '; if their data is lost: ringset recover'
    const remedy =
      down.length === 0
        ? `wait a moment and rerun the check${lost}`
        : `start ${down.join(', ')}${lost}`
    return [fail('leaders', `${name}: no leader`, remedy)]
  })
  return orOk(found, 'leaders', `all ${groups.length} groups have a leader`)
}

/** Empty unless a set is lost. */
function lostSets(sample: ClusterSample): Finding[] {
  return clusterStatus(sample).sets.flatMap(({ id, state, slots, router }) => {
    if (state !== 'lost') return []
    const again = 'ringset recover'
    const silent = router.replicas.find(({ role }) => role === 'unreachable')
    if (silent !== undefined && slots > 0) {
      const text = `set ${id} is lost, and node ${silent.node}, which holds the data of its last ${slots} slots, does not respond`
      return [fail('lost-sets', text, `start ${silent.node}, then run: ${again}`)]
    }
    const text = `set ${id} is lost and still owns ${slots} slots`
    return [warn('lost-sets', text, `to continue the recovery, run: ${again}`)]
  })
}

function replicas(sample: ClusterSample): Finding[] {
  const groups = groupsOf(sample)
  const found = groups.flatMap(({ name, set, view }) =>
    view.replicas.flatMap(({ id, node, role, match, isolated }): Finding[] => {
      const who = `${name}: replica ${id} on ${node}`
      if (isolated) {
        const cause = shortagesIn(sample).find(it => it.node === node)
        if (cause !== undefined) {
          return [
            fail(
              'replicas',
              `${who} does not answer its leader in time`,
              `the likely cause is that ${cause.text}`
            )
          ]
        }
        const remedy = `check the network between ${node} and ${view.leader}, and search their logs for \`link_failed\``
        return [fail('replicas', `${who} runs, but its leader does not reach it`, remedy)]
      }
      if (role === 'quarantined') {
        const remedy =
          'it recovers automatically; until then the group tolerates one failure less; check its disk'
        return [fail('replicas', `${who} is in quarantine`, remedy)]
      }
      if (role === 'removed') {
        return [warn('replicas', `${who} was removed`, 'remove its role from the configuration')]
      }
      if (role === 'waiting') {
        const remedy =
          set === undefined
            ? `run ringset arbiter add --node ${node}`
            : `run ringset router add ${set} --node ${node}, or ringset set add for a new set`
        return [warn('replicas', `${who} is waiting to be added`, remedy)]
      }
      const behind = view.commit - match
      const allowed = name === arbitersName ? arbiterBehindMax : behindEntriesMax
      if (role === 'unreachable' || view.leader === null || behind <= allowed) return []
      return [warn('replicas', `${who} is ${behind} entries behind`, 'wait until it has caught up')]
    })
  )
  const all = groups.flatMap(({ view }) => view.replicas)
  const down = all.filter(({ role }) => role === 'unreachable').length
  const subject = down === 0 ? '' : `${down} of ${all.length} are down; the others are `
  return orOk(found, 'replicas', `${subject}healthy and up to date`)
}

function tables(
  sample: ClusterSample,
  issued: IssuedTable | undefined,
  dueEpoch?: number
): Finding[] {
  const { nodes: all, table } = sample
  const found: Finding[] = []
  const foreign = issued && foreignTables(sample, issued)
  if (foreign !== undefined) found.push(fail('tables', foreign, errorCodes.EPOCH_CONFLICT.remedy))
  const clusters = new Set(all.flatMap(({ status }) => status?.clusterId || []))
  if (clusters.size > 1) {
    const text = `nodes belong to several clusters: ${[...clusters].join(', ')}`
    const remedy =
      'use separate folders, ports and secrets for each cluster; if a node has the `table.bin` of another cluster, stop it, delete the file and start it'
    found.push(fail('tables', text, remedy))
  }
  const epoch = table?.epoch ?? 0
  for (const { id, status } of all) {
    if (status === undefined || status.epoch >= (dueEpoch ?? epoch)) continue
    const text = `node ${id} has the routing table of epoch ${status.epoch}, but the newest is ${epoch}`
    found.push(
      warn(
        'tables',
        text,
        'rerun the check; if the problem persists, search its log for `link_failed`'
      )
    )
  }
  return orOk(found, 'tables', `all nodes have epoch ${dueEpoch ?? epoch}`)
}

/** Empty unless the routing table has an arbiter at an address that it has left. */
function addresses({ nodes: all, table }: ClusterSample): Finding[] {
  return (table?.arbiters ?? []).flatMap(({ replicaId, nodeId, address }) => {
    const actual = all.find(({ id }) => id === nodeId)?.status?.peerAddress ?? address
    if (actual === address) return []
    const text = `arbiter ${replicaId} is at ${actual}, but the routing table has ${address}`
    return [fail('addresses', text, `check that ${nodeId} reaches the leader of the arbiters`)]
  })
}

/** The peer address of a node that responds, unless it is the configured one. */
export function movedTo(
  { id, host, peerPort }: NodeConfig,
  { nodes }: ClusterSample
): string | undefined {
  const actual = nodes.find(node => node.id === id)?.status?.peerAddress
  return actual && actual !== hostPort(host, peerPort) ? actual : undefined
}

/** Empty unless the configuration has a node at an address that it has left. */
function outdatedAddresses(sample: ClusterSample, config: ClusterConfig | undefined): Finding[] {
  return (config?.nodes ?? []).flatMap(node => {
    const actual = movedTo(node, sample)
    if (actual === undefined) return []
    const text = `node ${node.id} is at ${actual}, but this configuration has ${hostPort(node.host, node.peerPort)}`
    return [warn('addresses', text, 'update the file; the nodes need no restart')]
  })
}

/** Nodes that respond here but are down in the routing table. */
function processes({ nodes: all, table }: ClusterSample): Finding[] {
  const answering = new Set(all.filter(({ status }) => status !== undefined).map(({ id }) => id))
  const down = (table?.sets ?? [])
    .flatMap(({ transfers, logics, routers }) => [...transfers, ...logics, ...routers])
    .filter(({ nodeId, state }) => state === 'down' && answering.has(nodeId))
  const ids = [...new Set(down.map(({ nodeId }) => nodeId))]
  const found = ids.map(id => {
    const text = `node ${id} is running, but some of its processes are down in the routing table`
    const remedy =
      'check the network between the node and the arbiters. If its log has announcer.refused ' +
      'with code 71, another process has used the same id: stop that one, and restart this node'
    return warn('processes', text, remedy)
  })
  return orOk(found, 'processes', 'all running processes are up in the routing table')
}

/**
 * Reports the zones and gateways that drain, for example after a killed drill or rolling restart.
 */
function draining(sample: ClusterSample): Finding[] {
  const gateways = listedSets(clusterStatus(sample)).flatMap(({ transfers }) => transfers)
  const zones = (sample.table?.drainedZones ?? []).map(({ zone, nodes }) => {
    const left = workIn(sample, nodes)
    const but = left.length === 0 ? '' : `, but ${left.join('; ')}`
    const remedy = `when it is repaired: ringset zone undrain ${zone}`
    return warn('zones', `zone ${zone} is drained${but}`, remedy)
  })
  const alone = gateways.flatMap(({ id, node, state }) => {
    if (state !== 'draining' || isDrained(sample.table, node)) return []
    const remedy = `if no operator or drill is working on it: ringset transfer undrain ${id}`
    return [warn('gateways', `gateway ${id} is draining and accepts no clients`, remedy)]
  })
  return [...zones, ...alone]
}

function disks({ nodes: all }: ClusterSample, config: ClusterConfig | undefined): Finding[] {
  const found = all.flatMap(({ id, status }) => {
    const freeBytes = status?.metrics.disk_free_bytes
    if (freeBytes === undefined) return []
    const reserveBytes = status?.metrics.disk_reserve_bytes ?? config?.storage.reserveBytes ?? 0
    const space = spaceFinding('node-disks', `node ${id}`, freeBytes, reserveBytes)
    const share = diskShareOf(status?.metrics) ?? 0
    if (space.level !== 'ok' || share <= (status?.metrics.disk_watermark_ratio ?? 1)) return [space]
    const text = `the disk of node ${id} is ${Math.floor(share * 100)} % full`
    return [warn('node-disks', text, 'enlarge it, add a set, or raise watermarks.diskPercent')]
  })
  const bad = found.filter(({ level }) => level !== 'ok')
  return orOk(bad, 'node-disks', `${found.length} have enough free space`)
}

function damage({ nodes: all }: ClusterSample): Finding[] {
  const found = all.flatMap(({ id, status }) => {
    const scrub = scrubView(status?.metrics)
    if (scrub === null || scrub.damagedFiles === 0) return []
    if (scrub.repairPending) {
      const text = `node ${id} has a damaged database file, and its groups cannot spare it for the repair yet`
      const remedy =
        'start the other replicas of its groups: the repair starts half a minute after all of them are healthy; a group of one or two replicas first needs another one (docs/operate/troubleshooting.md)'
      return [fail('damage', text, remedy)]
    }
    const text = `node ${id} had ${scrub.damagedFiles} damaged files, all repaired`
    return [warn('damage', text, 'check for a failing disk: smartctl, kernel log')]
  })
  return orOk(found, 'damage', 'no damaged files')
}

/** Empty unless a node refuses the cluster-wide settings. */
function settings({ nodes: all }: ClusterSample): Finding[] {
  return all.flatMap(({ id, status }) => {
    const version = status?.metrics.settings_refused_version ?? 0
    if (version === 0) return []
    const remedy = '`settings_refused` in its log has the reason; correct its file or the settings'
    return [warn('settings', `node ${id} refuses version ${version} of the settings`, remedy)]
  })
}

export function clockSkew(clocks: readonly ClockReading[]): Finding {
  if (clocks.length === 0) return ok('clocks', 'no node responded')
  const least = clocks.reduce((a, b) =>
    b.aheadMs + b.uncertainMs < a.aheadMs + a.uncertainMs ? b : a
  )
  const most = clocks.reduce((a, b) =>
    b.aheadMs - b.uncertainMs > a.aheadMs - a.uncertainMs ? b : a
  )
  const apartMs = most.aheadMs - most.uncertainMs - (least.aheadMs + least.uncertainMs)
  const remedy = 'use NTP: messages and tokens contain the wall-clock time'
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`
  if (apartMs >= skewWarnMs) {
    const text = `the clock of node ${most.id} is at least ${seconds(apartMs)} ahead of node ${least.id}`
    return apartMs < skewFailMs ? warn('clocks', text, remedy) : fail('clocks', text, remedy)
  }
  const offMs = Math.abs(most.aheadMs) - most.uncertainMs
  if (offMs < wrongClockMs) return ok('clocks', 'they differ by less than one second')
  const side = most.aheadMs > 0 ? 'ahead of' : 'behind'
  return warn('clocks', `the nodes are at least ${seconds(offMs)} ${side} this computer`, remedy)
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

function invariants({ nodes: all }: ClusterSample): Finding[] {
  const found = all.flatMap(({ id, status }) =>
    mustBeZero.flatMap(name => {
      const count = status?.metrics[name] ?? 0
      if (count === 0) return []
      const remedy = 'keep the data and the logs, and see docs/operate/troubleshooting.md'
      return [fail('invariants', `node ${id}: ${name} is ${count}`, remedy)]
    })
  )
  return orOk(found, 'invariants', 'none is broken')
}

function versions(sample: ClusterSample): Finding {
  const status = clusterStatus(sample)
  const open = openUpgrade(status)
  return open
    ? warn('versions', open.text, open.remedy)
    : ok('versions', nodeVersions(status).join())
}
