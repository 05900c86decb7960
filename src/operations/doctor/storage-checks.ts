import { getOrInsert } from '@ringset/core/base/collections/lookup.ts'
import { counted } from '@ringset/core/base/counted.ts'
import { sizeUnits, timeUnits } from '@ringset/core/base/units/units.ts'
import { cacheBytesMax } from '@ringset/server/config/schema/tuning-schema.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import type { NodeStatus } from '@ringset/server/services/control/control-source.ts'
import { type DiskOutlook, type Finding, orOk, warn } from './finding.ts'

/**
 * A ratio is taken over at least this many reads or messages. Fewer events since the start of a
 * node say nothing about its caches.
 */
const eventsMin = 20_000
/**
 * The limit of evicted indexes per read. Loading the index of a table costs as much as ten reads.
 */
const evictionsPerReadMax = 0.1
const uncachedShareMax = 0.5
/** The part of `storage.cacheBytes` that an active conversation needs with all its rows. */
const conversationBytes = 3_500
/** Indexes have 2 % of the size of their tables, and get a quarter of the memory of a node. */
const memoryPerTableByte = 0.02 * 4

/** Whether the caches of the nodes suit their databases, and what their compactions cost. */
export function storageChecks({ nodes }: ClusterSample): Finding[] {
  const total = (name: string): number =>
    nodes.reduce((sum, { status }) => sum + (status?.metrics[`storage_${name}_total`] ?? 0), 0)
  const found = total('found_reads')
  const reads = found + total('empty_reads')
  const text =
    `since the nodes started, compactions wrote ${mebibytes(total('compacted_bytes'))} for ` +
    `${mebibytes(total('written_bytes'))} of writes, and ${found} of ${reads} reads found their row`
  const findings = nodes.flatMap(({ id, status }) => (status ? cacheChecks(id, status) : []))
  return orOk(findings, 'storage', text)
}

/** The finding and the alert begin this many days before a disk is full. */
const forecastWarnDays = 30
export const forecastRemedy =
  'set or shorten `retention.maxAgeMs`, enlarge the disk, or add a set on other machines'

/** One outlook for each disk of the nodes that respond. The disk that is full first comes first. */
export function diskOutlooks({ nodes }: ClusterSample): DiskOutlook[] {
  const disks = new Map<number, { id: string; metrics: NodeStatus['metrics'] }[]>()
  for (const { id, status } of nodes) {
    const { metrics = {} } = status ?? {}
    if (metrics.disk_id === undefined) continue
    getOrInsert(disks, metrics.disk_id, () => []).push({ id, metrics })
  }
  const daysOf = ({ disk_full_in_ms: ms = Number.MAX_VALUE }: NodeStatus['metrics']) =>
    ms / timeUnits.d
  const outlooks = [...disks.values()].map(sharing => {
    const [node, ...others] = sharing.map(({ id }) => id).sort() as [string, ...string[]]
    // A node that was added later has no forecast yet.
    const measured = sharing.filter(one => one.metrics.disk_growth_bytes_per_day !== undefined)
    const { metrics } =
      measured.sort((a, b) => daysOf(a.metrics) - daysOf(b.metrics))[0] ?? sharing[0]!
    const days = daysOf(metrics)
    const outlook = {
      node,
      nodes: others.length === 0 ? node : `${node} and ${counted(others.length, 'other node')}`,
      freeBytes: metrics.disk_free_bytes ?? 0,
      growthBytesPerDay: metrics.disk_growth_bytes_per_day,
      forecast: forecastText(metrics),
      isUrgent: days < forecastWarnDays && !metrics.disk_nearly_full
    }
    return { outlook, days }
  })
  return outlooks.sort((a, b) => a.days - b.days).map(({ outlook }) => outlook)
}

function forecastText(metrics: NodeStatus['metrics']): string {
  const { disk_full_in_ms: fullInMs, disk_growth_bytes_per_day: growth } = metrics
  if (metrics.disk_nearly_full) return 'full'
  if (fullInMs === 0) return 'too full for uploads'
  if (growth === undefined) return 'still being measured (takes six days)'
  if (fullInMs === undefined) return 'not full within two years'
  if (fullInMs < timeUnits.d) return 'full in less than a day'
  return `full in about ${counted(Math.round(fullInMs / timeUnits.d), 'day')}`
}

export const outlookText = ({ nodes, forecast }: DiskOutlook): string =>
  `the disk of ${nodes} is ${forecast}`

/**
 * Checks the forecasts of the disks; empty if no node reports one. The check `node-disks` reports a
 * disk that is full.
 */
export function forecastChecks(sample: ClusterSample): Finding[] {
  const outlooks = diskOutlooks(sample)
  if (outlooks.length === 0) return []
  const urgent = outlooks
    .filter(({ isUrgent }) => isUrgent)
    .map(outlook => {
      const text = `${outlookText(outlook)}: it grows by ${mebibytes(outlook.growthBytesPerDay ?? 0)} a day`
      return warn('disk-forecast', text, forecastRemedy)
    })
  return orOk(urgent, 'disk-forecast', outlookText(outlooks[0]!))
}

function cacheChecks(id: string, { metrics, routers }: NodeStatus): Finding[] {
  const metric = (name: string): number => metrics[name] ?? 0
  const cacheBytes = metric('storage_cache_bytes')
  const reads = metric('storage_found_reads_total') + metric('storage_empty_reads_total')
  const compacted = `its compactions wrote ${mebibytes(metric('storage_compacted_bytes_total'))}`
  if (metric('storage_evicted_indexes_total') > evictionsPerReadMax * Math.max(reads, eventsMin)) {
    const tableBytes = metric('storage_table_bytes')
    const text = `${id} reads the indexes of its ${mebibytes(tableBytes)} of tables again and again; ${compacted}`
    const memory = mebibytes(powerOfTwo(memoryPerTableByte * tableBytes))
    const remedy = `give each node with routers at least ${memory} of memory, or keep less data on it: set a retention, or add a set`
    return [warn('storage', text, remedy)]
  }
  const messages = routers.reduce((sum, router) => sum + router.appends, 0)
  const uncached = metric('router_uncached_messages_total')
  const share = uncached / Math.max(messages, eventsMin)
  const sessions = routers.reduce((sum, router) => sum + router.sessions, 0)
  const held = cacheBytes / conversationBytes
  // After a start, also a cache that is large enough lacks the rows of each conversation once.
  if (share <= uncachedShareMax || sessions <= held || uncached <= 2 * held) return []
  const text = `${Math.round(100 * share)} % of the messages on ${id} waited for rows that were not in its cache; ${compacted}`
  // Most stored conversations may be idle, so the advice goes in steps.
  const wantedBytes = Math.min(conversationBytes * sessions, 4 * cacheBytes)
  return [warn('storage', text, remedyFor(cacheBytes, wantedBytes))]
}

function remedyFor(cacheBytes: number, neededBytes: number): string {
  if (cacheBytes >= cacheBytesMax) return 'add a set, or give each router a node of its own'
  const wantedBytes = Math.min(powerOfTwo(Math.max(neededBytes, cacheBytes + 1)), cacheBytesMax)
  return `if the machine has the memory, raise \`storage.cacheBytes\` from ${mebibytes(cacheBytes)} to ${mebibytes(wantedBytes)}, and restart the nodes with \`ringset roll\``
}

/** Rounds up. */
function powerOfTwo(value: number): number {
  return 2 ** Math.ceil(Math.log2(value))
}

function mebibytes(sizeBytes: number): string {
  return `${Math.round(sizeBytes / sizeUnits.MiB)} MiB`
}
