import { cacheBytesMax } from '@ringset/server/config/schema/tuning-schema.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import type { NodeStatus } from '@ringset/server/services/control/control-source.ts'
import type { Finding } from '@ringset/server/services/health/finding.ts'
import { mebibytes } from '@ringset/server/services/health/resource-checks.ts'
import { orOk, warn } from './finding.ts'

/**
 * The minimum number of reads or messages for computing a ratio. A smaller sample says nothing
 * about a node's caches.
 */
const eventsMin = 20_000
/**
 * The maximum number of evicted indexes per read. Loading the index of a table costs as much as ten
 * reads.
 */
const evictionsPerReadMax = 0.1
const uncachedShareMax = 0.5
/** The cache space, out of `storage.cacheBytes`, needed for all rows of an active conversation. */
const conversationBytes = 3_500
/**
 * The memory needed per byte of tables. Indexes take 2% of the tables' size, and may use a quarter
 * of a node's memory.
 */
const memoryPerTableByte = 0.02 * 4

/**
 * Checks whether the nodes' caches are large enough for their databases, and what their compactions
 * cost.
 */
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

function cacheChecks(id: string, { metrics, routers }: NodeStatus): Finding[] {
  const metric = (name: string): number => metrics[name] ?? 0
  const cacheBytes = metric('storage_cache_bytes')
  const reads = metric('storage_found_reads_total') + metric('storage_empty_reads_total')
  const compacted = `its compactions wrote ${mebibytes(metric('storage_compacted_bytes_total'))}`
  if (metric('storage_evicted_indexes_total') > evictionsPerReadMax * Math.max(reads, eventsMin)) {
    const tableBytes = metric('storage_table_bytes')
    const text = `${id} keeps rereading the indexes of its ${mebibytes(tableBytes)} of tables; ${compacted}`
    const memory = mebibytes(powerOfTwo(memoryPerTableByte * tableBytes))
    const remedy = `give each node with routers at least ${memory} of memory, or keep less data on it: set a retention policy, or add a set`
    return [warn('storage', text, remedy)]
  }
  const messages = routers.reduce((sum, router) => sum + router.appends, 0)
  const uncached = metric('router_uncached_messages_total')
  const share = uncached / Math.max(messages, eventsMin)
  const sessions = routers.reduce((sum, router) => sum + router.sessions, 0)
  const held = cacheBytes / conversationBytes
  // Allow for warm-up: after startup, even a large enough cache misses once per conversation.
  if (share <= uncachedShareMax || sessions <= held || uncached <= 2 * held) return []
  const text = `${Math.round(100 * share)} % of the messages on ${id} waited for rows that were not in its cache; ${compacted}`
  // Most stored conversations may be idle, so the recommended size grows gradually.
  const wantedBytes = Math.min(conversationBytes * sessions, 4 * cacheBytes)
  return [warn('storage', text, remedyFor(cacheBytes, wantedBytes))]
}

function remedyFor(cacheBytes: number, neededBytes: number): string {
  if (cacheBytes >= cacheBytesMax) return 'add a set, or give each router a node of its own'
  const wantedBytes = Math.min(powerOfTwo(Math.max(neededBytes, cacheBytes + 1)), cacheBytesMax)
  return `if the machine has the memory, raise \`storage.cacheBytes\` from ${mebibytes(cacheBytes)} to ${mebibytes(wantedBytes)}, and restart the nodes with \`ringset node restart\``
}

/** Rounds up to a power of two. */
function powerOfTwo(value: number): number {
  return 2 ** Math.ceil(Math.log2(value))
}
