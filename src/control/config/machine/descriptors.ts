import { execFileSync } from 'node:child_process'
import { textOf } from '../text-of.ts'

/**
 * This process's file descriptor limit. Node.js raises the soft limit to the hard limit.
 *
 * @param limits the contents of `/proc/self/limits`, or undefined if that file does not exist.
 */
export function descriptorLimit(limits = textOf('/proc/self/limits')): number {
  const row = /^Max open files\s+(\S+)/m.exec(limits ?? '')
  const limit = Number(row?.[1] ?? shellLimit())
  return Number.isNaN(limit) ? Number.POSITIVE_INFINITY : limit
}

/** The fallback for macOS. It asks a child shell, which inherits this process's limit. */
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

/**
 * File descriptors reserved for other purposes (plus 2 per node, up to half of `ulimit -n`). At the
 * limit: `TOO_MANY_CONNECTIONS`; the connection is closed.
 */
const reservedMax = 1_024

/** @param nodes the number of nodes in the cluster. There can briefly be two links to each node. */
export function shareDescriptors(nodes: number, limit = descriptorLimit()): DescriptorShares {
  const reserved = Math.floor(Math.min(limit / 2, reservedMax + 2 * nodes))
  return { limit, clients: limit - reserved, unauthenticated: Math.floor(reserved / 4) }
}
