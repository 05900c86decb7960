import { getHeapStatistics } from 'node:v8'
import { isLoopback } from '@ringset/base'
import type { ClusterConfig, NodeConfig } from '@ringset/control/config'
import { readHost } from './observe/host-meter.ts'

/** How a node divides `storage.cacheBytes`. */
export interface MemoryShares {
  /** The `storage.cacheBytes` setting, or its default on this machine. */
  readonly cacheBytes: number
  readonly database: {
    /** The size of one write buffer. LevelDB fills a second buffer while it flushes the first. */
    readonly writeBufferBytes: number
    /** The memory for the indexes and Bloom filters of the tables. */
    readonly indexCacheBytes: number
    /** The memory for the newest log entries of each group. The log of an arbiter is negligible. */
    readonly tailLimitBytes: number
  }
  /** The memory for the decoded rows of each router. */
  readonly rowCacheBytes: number
  /** The memory for the search index of each router. It is taken only as users search. */
  readonly searchMemoryBytes: number
}

/** The share of the memory that the caches of all nodes on a machine get by default. */
const memoryShare = 0.125
/** Minimum default cache size. At the limit: the node uses more than its share. */
const defaultCacheBytesMin = 32 * 1024 * 1024
/**
 * The upper limit for the default cache size. A larger heap lengthens garbage collection pauses.
 */
const defaultCacheBytesMax = 512 * 1024 * 1024
/**
 * LevelDB rewrites its first two levels after four buffers, so a smaller buffer causes more writes.
 * A start after a crash reads up to two buffers from the write-ahead log.
 */
const writeBufferBytes = 16 * 1024 * 1024
/**
 * The indexes of all nodes on a machine may grow to this share of its memory. The limit is generous
 * because they take only what the tables need, and an index cache miss costs as much as ten reads.
 */
const indexShare = 0.25

/** The memory that a process can get. */
export interface MemoryLimits {
  /** The memory of the machine, or of the container. */
  readonly memoryBytes: number
  readonly heapBytes: number
}

function readLimits(): MemoryLimits {
  return { memoryBytes: readHost().memoryBytes, heapBytes: getHeapStatistics().heap_size_limit }
}

/** Divides the memory for caches: see docs/operate/performance.md. */
export function shareMemory(
  config: ClusterConfig,
  node: NodeConfig,
  limits = readLimits()
): MemoryShares {
  const memoryBytes = limits.memoryBytes / nodesSharing(config, node)
  const cacheBytes = config.storage.cacheBytes || defaultCacheBytes(memoryBytes, limits.heapBytes)
  const routers = Math.max(routersOf(node), 1)
  const sixteenthBytes = Math.floor(cacheBytes / 16)
  return {
    cacheBytes,
    database: {
      writeBufferBytes,
      // The index cache and the write buffer may exceed their share, without reducing the row
      // cache's share.
      indexCacheBytes: Math.max(
        5 * sixteenthBytes - writeBufferBytes,
        Math.floor(indexShare * memoryBytes)
      ),
      tailLimitBytes: Math.floor(sixteenthBytes / routers)
    },
    rowCacheBytes: Math.floor((10 * sixteenthBytes) / routers),
    searchMemoryBytes: Math.floor((4 * sixteenthBytes) / routers)
  }
}

/** The number of nodes with routers on this machine, at least 1. */
function nodesSharing({ nodes }: ClusterConfig, node: NodeConfig): number {
  const isBeside = ({ host }: NodeConfig): boolean =>
    host === node.host || (isLoopback(host) && isLoopback(node.host))
  return Math.max(nodes.filter(other => isBeside(other) && routersOf(other) > 0).length, 1)
}

function defaultCacheBytes(memoryBytes: number, heapBytes: number): number {
  const ownBytes = Math.min(memoryShare * memoryBytes, heapBytes / 4)
  return Math.floor(Math.min(Math.max(ownBytes, defaultCacheBytesMin), defaultCacheBytesMax))
}

function routersOf({ roles }: NodeConfig): number {
  return roles.filter(({ role }) => role === 'router').length
}
