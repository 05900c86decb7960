import { execFileSync } from 'node:child_process'
import { textOf } from './text-of.ts'

/**
 * This process's file descriptor limit. Node.js raises the soft limit to the hard limit.
 *
 * @param limits content of `/proc/self/limits`; undefined if the file does not exist.
 */
export function descriptorLimit(limits = textOf('/proc/self/limits')): number {
  const row = /^Max open files\s+(\S+)/m.exec(limits ?? '')
  const limit = Number(row?.[1] ?? shellLimit())
  return Number.isNaN(limit) ? Number.POSITIVE_INFINITY : limit
}

/** For macOS: a child process inherits its parent's limit. */
function shellLimit(): string {
  try {
    return execFileSync('/bin/sh', ['-c', 'ulimit -n'], { encoding: 'utf8' }).trim()
  } catch {
    return 'unlimited'
  }
}

/** How the file descriptors of a node are divided. */
export interface DescriptorShares {
  /** The process's file descriptor limit. */
  readonly limit: number
  /**
   * Client connections may use the descriptors below this number. The rest is for the database,
   * other nodes and control connections.
   */
  readonly clients: number
  /**
   * The maximum number of unauthenticated connections, applied separately to the peer port and the
   * control port.
   */
  readonly unauthenticated: number
}

const reservedMax = 1_024

/**
 * @param nodes number of nodes in the cluster; there can be two links to each of them for a moment.
 */
export function shareDescriptors(nodes: number, limit = descriptorLimit()): DescriptorShares {
  const reserved = Math.floor(Math.min(limit / 2, reservedMax + 2 * nodes))
  return { limit, clients: limit - reserved, unauthenticated: Math.floor(reserved / 4) }
}
