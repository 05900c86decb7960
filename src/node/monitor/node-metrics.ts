import { version } from '@ringset/base'
import type { Finding } from '@ringset/control/health'
import { processCpuMicros } from '@ringset/control/machine'
import type { ReplicaApi } from '@ringset/raft'
import { clusterVersionOf, isDrained, type RoutingTable } from '@ringset/routing-table'
import type { NodeParts } from '../node-parts.ts'
import { Exposition, type Labels } from '../observe/exposition.ts'
import { readHost } from '../observe/host-meter.ts'
import type { MetricValues } from '../observe/metrics.ts'
import type { NodeRoles } from '../roles.ts'
import type { EventExports } from '../services/event-exports.ts'
import { arbiterGroup, routerGroup } from '../sole-groups.ts'
import { addHandlers } from './handler-metrics.ts'
import { metricHelp } from './metric-help.ts'

/**
 * All metrics of a node in the Prometheus text format. The cost depends on the number of roles, not
 * on the number of users or connections.
 *
 * @param roles the node's roles, or undefined while the node is starting.
 */
export function nodeMetrics(
  parts: NodeParts,
  roles: NodeRoles | undefined,
  exports: EventExports | undefined,
  { isReady, findings }: { isReady: boolean; findings: readonly Finding[] }
): string {
  const { config, node, clock, keeper, metrics } = parts
  const out = new Exposition(
    { cluster: config.cluster.name, node: node.id },
    metricHelp(parts.features)
  )
  const { epoch, table } = keeper.view()
  out.gauge('build_info', 1, { version })
  if (table) out.gauge('cluster_version_info', 1, { version: clusterVersionOf(table.level) })
  out.gauge('ready', isReady)
  out.gauge('time_ms', clock.wallMs())
  out.gauge('table_epoch', epoch)
  out.gauge('zone_drained', isDrained(table, node.id), { zone: node.zone })
  addFindings(out, findings)
  addProcess(out)
  addHost(out, parts)
  addShortages(out, parts)
  addForecast(out, parts)
  if (roles !== undefined) addGuarantees(out, parts)
  if (roles !== undefined) addRoles(out, roles, table)
  for (const { config: gateway, role } of roles?.transfers ?? []) {
    addHandlers(out, role.handlers, { set: gateway.set, id: gateway.id }, clock.nowMs())
  }
  for (const [sink, { events, failures }] of exports?.records ?? []) {
    out.counter('sink_delivered_events_total', events, { sink })
    out.counter('sink_failed_attempts_total', failures, { sink })
  }
  for (const [fault, { failed }] of metrics.failures.recent()) {
    out.gauge('recent_failed_requests', failed, { fault })
  }
  for (const [limit, { delayed, refused }] of metrics.limitedCallers.totals) {
    out.counter('limit_delayed_total', delayed, { limit })
    out.counter('limit_refused_total', refused, { limit })
  }
  addRecorded(out, metrics.values(), roles === undefined ? [] : scopesOf(roles))
  for (const [name, buckets] of metrics.distributions()) out.histogram(name, buckets)
  return out.text()
}

function addFindings(out: Exposition, findings: readonly Finding[]): void {
  const distinct = new Map(findings.map(one => [`${one.code} ${one.subject}`, one]))
  for (const { code = '', severity = '', subject = '' } of distinct.values()) {
    out.gauge('health_finding', 1, { code, severity, subject })
  }
}

export function addProcess(out: Exposition): void {
  const { rss, heapUsed } = process.memoryUsage()
  out.gauge('process_start_time_ms', Math.round(performance.timeOrigin))
  out.counter('process_cpu_ms_total', Math.round(processCpuMicros() / 1_000))
  out.gauge('process_resident_memory_bytes', rss)
  out.gauge('process_heap_used_bytes', heapUsed)
}

function addHost(out: Exposition, { config: { watermarks } }: NodeParts): void {
  const host = readHost()
  out.gauge('host_processors', host.processors)
  out.counter('host_cpu_ms_total', host.busyMs, { mode: 'busy' })
  out.counter('host_cpu_ms_total', host.idleMs, { mode: 'idle' })
  out.gauge('host_memory_bytes', host.memoryBytes)
  out.gauge('host_memory_available_bytes', host.availableBytes)
  for (const resource of ['cpu', 'memory', 'disk'] as const) {
    out.gauge('host_watermark_ratio', watermarks[`${resource}Percent`] / 100, { resource })
  }
}

/** Adds the shortage series, which exist only during a shortage. */
function addShortages(out: Exposition, { shortages }: NodeParts): void {
  for (const { resource, peer, via, figure, isHung } of shortages.check()) {
    if (resource === 'link') out.gauge('slow_link_bytes_per_second', figure, { peer })
    else if (resource === 'detour') out.gauge('link_detour', figure, { peer, via })
    else if (resource === 'processor') out.gauge('starved_process_lag_ms', figure)
    else out.gauge(isHung ? 'hung_disk_write_ms' : 'slow_disk_write_ms', figure)
  }
}

/** Adds the disk forecast series, which exist only while their values are known. */
function addForecast(out: Exposition, { forecast }: NodeParts): void {
  const { diskName: disk = '', growthBytesPerDay, fullInMs } = forecast.current ?? {}
  if (growthBytesPerDay === undefined) return
  out.gauge('disk_growth_bytes_per_day', growthBytesPerDay, { disk })
  if (fullInMs !== undefined) out.gauge('disk_full_in_ms', fullInMs, { disk })
}

function addGuarantees(out: Exposition, { promises }: NodeParts): void {
  out.gauge('monitored_nodes', promises.monitoredNodes())
  const verdicts = promises.report().promises
  for (const promise of new Set(verdicts.map(verdict => verdict.promise))) {
    const isBroken = verdicts.some(one => one.promise === promise && one.level === 'fail')
    out.gauge('promise_broken', isBroken, { promise })
  }
}

function addRoles(out: Exposition, roles: NodeRoles, table: RoutingTable | undefined): void {
  out.gauge('access_closed', table?.closure !== undefined)
  for (const { setId: set, replica, role } of roles.routers) {
    if (!role.listed()) continue
    const labels = { group: routerGroup(set), set }
    const { users, sessions, messages, outboxes, leading, fence } = role.status()
    addReplica(out, replica, labels)
    const isHalted = replica.lineage().rivals.length > 0
    out.gauge(
      'set_fenced',
      fence !== undefined || isHalted || role.history().contradictsTable,
      labels
    )
    out.gauge('set_users', users, labels)
    out.gauge('set_sessions', sessions, labels)
    out.counter('set_messages_total', messages, labels)
    out.gauge('search_index_memory_bytes', role.searchIndex().memoryBytes, labels)
    out.gauge('search_index_disk_bytes', role.searchIndex().diskBytes, labels)
    const waiting = outboxes.reduce((sum, { items }) => sum + items, 0)
    const archive = role.archive()
    if (archive !== undefined) {
      out.gauge('archive_up', Number(archive.error === '' && !archive.isRemoved), { set })
      out.gauge('archive_missing_messages', archive.missing, { set })
      out.gauge('archive_last_behind_timestamp_ms', archive.behindAtMs, { set })
    }
    if (leading) out.gauge('set_outbox_items', waiting, labels)
    if (leading)
      out.gauge('set_outbox_age_ms', Math.max(0, ...outboxes.map(it => it.ageMs)), labels)
    for (const { sink, waiting, lagMs, missed, setAside } of role.sinks()) {
      out.gauge('sink_waiting_events', waiting, { set, sink })
      out.gauge('sink_set_aside_events', setAside, { set, sink })
      out.gauge('sink_lag_ms', lagMs, { set, sink })
      out.gauge('sink_missed_events', missed, { set, sink })
    }
  }
  for (const { replica } of roles.arbiters) addReplica(out, replica, { group: arbiterGroup })
  if (roles.arbiters.length > 0 && table !== undefined) addSets(out, table)
  for (const { config, role } of roles.transfers) {
    out.gauge('users_online', role.users, { set: config.set, id: config.id })
  }
}

function addReplica(out: Exposition, replica: ReplicaApi, labels: Labels): void {
  const { id, term, commit, applied, quarantined, progress } = replica.status()
  out.gauge('raft_is_leader', replica.leading(), labels)
  out.gauge('raft_term', term, labels)
  const { recentElections, timeoutFactor } = replica.stability()
  out.gauge('raft_recent_elections', recentElections, labels)
  out.gauge('raft_timeout_factor', timeoutFactor, labels)
  out.gauge('raft_commit_index', commit, labels)
  out.gauge('raft_applied_index', applied, labels)
  out.gauge('raft_quarantined', quarantined, labels)
  for (const { id: follower, match, reachable } of progress) {
    if (follower === id) continue
    out.gauge('raft_follower_lag_entries', Math.max(0, commit - match), { ...labels, follower })
    out.gauge('raft_follower_reachable', reachable, { ...labels, follower })
  }
}

/**
 * Adds the series for each set, so that an alert rule can detect a set in which no node is
 * responding.
 */
function addSets(out: Exposition, { sets, runs }: RoutingTable): void {
  const slots = new Map(sets.map(({ id }) => [id, 0]))
  for (const { setId, count } of runs) slots.set(setId, (slots.get(setId) ?? 0) + count)
  for (const [set, count] of slots) out.gauge('set_slots', count, { group: routerGroup(set), set })
}

interface Scope extends MetricValues {
  readonly labels: Labels
}

function scopesOf({ routers, transfers, logics }: NodeRoles): Scope[] {
  return [
    ...routers.map(({ setId, counts }) => ({ labels: { set: setId }, ...counts.values() })),
    ...[...transfers, ...logics].map(({ config: { set, id }, counts }) => {
      return { labels: { set, id }, ...counts.values() }
    })
  ]
}

/** Adds the recorded metrics. A value recorded by a role is labelled with that role. */
function addRecorded(out: Exposition, whole: MetricValues, scopes: readonly Scope[]): void {
  for (const [name, total] of whole.counters) {
    const owners = scopes.filter(({ counters }) => counters.has(name))
    let rest = total
    for (const { counters, labels } of owners) {
      out.counter(name, counters.get(name)!, labels)
      rest -= counters.get(name)!
    }
    if (owners.length === 0 || rest >= 1) out.counter(name, rest)
  }
  for (const [name, value] of whole.gauges) {
    const owners = scopes.filter(({ gauges }) => gauges.has(name))
    for (const { gauges, labels } of owners) out.gauge(name, gauges.get(name)!, labels)
    if (owners.length === 0) out.gauge(name, value)
  }
}
