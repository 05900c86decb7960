import { setFlagsFromString } from 'node:v8'
import type { ClusterConfig, NodeConfig } from '../config/schema/schema.ts'

/** How a node divides `storage.cacheBytes`. */
export interface MemoryShares {
  readonly database: {
    /** LevelDB has a second buffer while it writes the first one to a table. */
    readonly writeBufferBytes: number
    /** The block cache. LevelDB uses it only for tables that it has not mapped into memory. */
    readonly cacheBytes: number
    /** For the newest log entries of each group. The log of an arbiter is too small to count. */
    readonly tailLimitBytes: number
  }
  /** For the decoded rows of each router. */
  readonly rowCacheBytes: number
}

/** A start after a crash reads up to two write buffers from the write-ahead log. */
const writeBufferBytesMax = 64 * 1024 * 1024

/** Divides the memory for caches: see docs/reference/limits.md. */
export function shareMemory({ storage }: ClusterConfig, { roles }: NodeConfig): MemoryShares {
  const routers = Math.max(roles.filter(({ role }) => role === 'router').length, 1)
  const sixteenthBytes = Math.floor(storage.cacheBytes / 16)
  const writeBufferBytes = Math.min(2 * sixteenthBytes, writeBufferBytesMax)
  const tailLimitBytes = Math.floor(sixteenthBytes / routers)
  return {
    database: { writeBufferBytes, cacheBytes: sixteenthBytes, tailLimitBytes },
    rowCacheBytes: Math.floor((14 * sixteenthBytes - 2 * writeBufferBytes) / routers)
  }
}

/**
 * Makes V8 collect garbage when the heap has doubled. On a machine with much memory it would wait
 * for four times the live data, which includes the caches. This affects the whole process.
 */
export function limitHeapGrowth(): void {
  setFlagsFromString('--heap-growing-percent=100')
}
