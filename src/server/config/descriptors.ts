import { execFileSync } from 'node:child_process'
import { textOf } from './text-of.ts'

/**
 * The limit of file descriptors of this process. Node.js raises the soft limit to the hard limit.
 *
 * @param limits content of `/proc/self/limits`; undefined if the file does not exist.
 */
export function descriptorLimit(limits = textOf('/proc/self/limits')): number {
  const row = /^Max open files\s+(\S+)/m.exec(limits ?? '')
  const limit = Number(row?.[1] ?? shellLimit())
  return Number.isNaN(limit) ? Number.POSITIVE_INFINITY : limit
}

/** For macOS: a child process has the limit of its parent. */
function shellLimit(): string {
  try {
    return execFileSync('/bin/sh', ['-c', 'ulimit -n'], { encoding: 'utf8' }).trim()
  } catch {
    return 'unlimited'
  }
}

/** How the file descriptors of a node are divided. */
export interface DescriptorShares {
  /** Limit of the process. */
  readonly limit: number
  /**
   * Client connections may use the descriptors below this number. The rest is for the database,
   * other nodes and control connections.
   */
  readonly clients: number
  /** Limit of unauthenticated connections, for the peer port and for the control port each. */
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
