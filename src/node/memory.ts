import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { isLoopback } from '../base/host-port.ts'
import type { ClusterConfig, NodeConfig } from '../config/schema/schema.ts'
import { readHost } from './observe/host-meter.ts'

/** How a node divides `storage.cacheBytes`. */
export interface MemoryShares {
  /** The setting, or its default on this machine. */
  readonly cacheBytes: number
  readonly database: {
    /** LevelDB has a second buffer while it writes the first one to a table. */
    readonly writeBufferBytes: number
    /** For the indexes and Bloom filters of the tables. */
    readonly indexCacheBytes: number
    /** For the newest log entries of each group. The log of an arbiter is too small to count. */
    readonly tailLimitBytes: number
  }
  /** For the decoded rows of each router. */
  readonly rowCacheBytes: number
}

/** The share of the memory that the caches of all nodes on a machine get by default. */
const memoryShare = 0.125
const defaultCacheBytesMin = 32 * 1024 * 1024
/** A larger heap makes the pauses of the garbage collector longer. */
const defaultCacheBytesMax = 512 * 1024 * 1024
/**
 * LevelDB rewrites its first two levels after four buffers, so a smaller one causes more writes. A
 * start after a crash reads up to two buffers from the write-ahead log.
 */
const writeBufferBytes = 16 * 1024 * 1024
/** Enough for a database of about 400 MB. */
const indexCacheBytesMin = 8 * 1024 * 1024

/** The memory that a process can get. */
export interface MemoryLimits {
  /** Of the machine, or of the container. */
  readonly memoryBytes: number
  readonly heapBytes: number
}

function readLimits(): MemoryLimits {
  return { memoryBytes: readHost().memoryBytes, heapBytes: getHeapStatistics().heap_size_limit }
}

/** Divides the memory for caches: see docs/reference/limits.md. */
export function shareMemory(
  config: ClusterConfig,
  node: NodeConfig,
  limits = readLimits()
): MemoryShares {
  const cacheBytes = config.storage.cacheBytes || defaultCacheBytes(config, node, limits)
  const routers = Math.max(routersOf(node), 1)
  const sixteenthBytes = Math.floor(cacheBytes / 16)
  return {
    cacheBytes,
    database: {
      writeBufferBytes,
      // With a small cache these two exceed their share, and do not reduce that of the rows.
      indexCacheBytes: Math.max(5 * sixteenthBytes - writeBufferBytes, indexCacheBytesMin),
      tailLimitBytes: Math.floor(sixteenthBytes / routers)
    },
    rowCacheBytes: Math.floor((10 * sixteenthBytes) / routers)
  }
}

function defaultCacheBytes(
  { nodes }: ClusterConfig,
  node: NodeConfig,
  { memoryBytes, heapBytes }: MemoryLimits
): number {
  const isBeside = ({ host }: NodeConfig): boolean =>
    host === node.host || (isLoopback(host) && isLoopback(node.host))
  const sharing = nodes.filter(other => isBeside(other) && routersOf(other) > 0).length
  const ownBytes = Math.min((memoryShare * memoryBytes) / Math.max(sharing, 1), heapBytes / 4)
  return Math.floor(Math.min(Math.max(ownBytes, defaultCacheBytesMin), defaultCacheBytesMax))
}

function routersOf({ roles }: NodeConfig): number {
  return roles.filter(({ role }) => role === 'router').length
}

/**
 * Makes V8 collect garbage when the heap has doubled. On a machine with much memory it would wait
 * for four times the live data, which includes the caches. This affects the whole process.
 */
export function limitHeapGrowth(): void {
  setFlagsFromString('--heap-growing-percent=100')
}
