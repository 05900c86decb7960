import { cacheBytesMax } from '#config/schema/tuning-schema.ts'
import { perNode, topic } from './check.ts'
import { mebibytes } from './resource-checks.ts'

/** A ratio of fewer reads or messages than this says nothing about a node's caches. */
const eventsMin = 20_000
/** Loading the index of a table costs as much as ten reads. */
const evictionsPerReadMax = 0.1
const uncachedShareMax = 0.5
/** The cache space, out of `storage.cacheBytes`, needed for all rows of an active conversation. */
const conversationBytes = 3_500
/**
 * The memory needed per byte of tables. Indexes take 2% of the tables' size, and may use a quarter
 * of a node's memory.
 */
const memoryPerTableByte = 0.02 * 4

const roundedUp = (bytes: number): number => 2 ** Math.ceil(Math.log2(bytes))

/** Checks that the nodes' caches are large enough for their databases. */
export const cacheChecks = topic('storage', {
  IndexCacheTooSmall: {
    severity: 'notice',
    remedy: 'give the node more memory, set a retention policy, or add a set',
    ...perNode(({ nodeId: subject, metrics }) => {
      const metric = (name: string): number => metrics[`storage_${name}`] ?? 0
      const reads = Math.max(metric('found_reads_total') + metric('empty_reads_total'), eventsMin)
      if (metric('evicted_indexes_total') <= evictionsPerReadMax * reads) return false
      const text = `node ${subject} keeps rereading the indexes of its ${mebibytes(metric('table_bytes'))} of tables`
      const memory = mebibytes(roundedUp(memoryPerTableByte * metric('table_bytes')))
      const remedy = `give each node with routers at least ${memory} of memory, or keep less data on it: set a retention policy, or add a set`
      return [{ subject, text, remedy }]
    })
  },
  RowCacheTooSmall: {
    severity: 'notice',
    remedy: 'raise `storage.cacheBytes`, or add a set',
    ...perNode(({ nodeId: subject, metrics, routers }) => {
      const { storage_cache_bytes: bytes = 0, router_uncached_messages_total: missed = 0 } = metrics
      const messages = routers.reduce((sum, router) => sum + router.appends, 0)
      const sessions = routers.reduce((sum, router) => sum + router.sessions, 0)
      const share = missed / Math.max(messages, eventsMin)
      const held = bytes / conversationBytes
      // Allow for warm-up: after startup, even a large enough cache misses once per conversation.
      if (share <= uncachedShareMax || sessions <= held || missed <= 2 * held) return false
      const text = `${Math.round(100 * share)} % of the messages on ${subject} waited for rows that were not in its cache`
      // Most stored conversations may be idle, so the recommended size grows gradually.
      const wantedBytes = Math.min(
        roundedUp(conversationBytes * sessions),
        4 * bytes,
        cacheBytesMax
      )
      const remedy =
        wantedBytes > bytes
          ? `if the machine has the memory, raise \`storage.cacheBytes\` from ${mebibytes(bytes)} to ${mebibytes(wantedBytes)}, and restart the nodes with \`ringset node restart\``
          : 'add a set, or give each router a node of its own'
      return [{ subject, text, remedy }]
    })
  }
})
