import { RingsetError } from '#base/errors.ts'
import type { RoutingTable } from './table.ts'

/** The level of version 1.1.0, whose data is the oldest that this program reads (ADR 210). */
export const oldestLevel = 3

/**
 * The highest feature level that this program knows: the one after 2.1.1. A level stands for
 * commands, rows, packets and sections of the table that older programs cannot process: see
 * docs/internals/extending.md.
 */
export const highestLevel = 7

/** From this level on, tenants can be added to a running cluster, and placed in several sets. */
export const splitsLevel = 5

/** From this level on, outdated sets are fenced, and a recovery reads the copies of all sets. */
export const fencingLevel = 7

/** Whether all nodes can process what `level` has introduced. */
export function hasLevel(table: Pick<RoutingTable, 'level'> | undefined, level: number): boolean {
  return level <= (table?.level ?? oldestLevel)
}

/** The error that stops a node which knows `knownLevel`, if it cannot serve that `level`. */
export function levelFault(level: number, knownLevel: number): RingsetError | undefined {
  if (level < oldestLevel) {
    const text = `the cluster has feature level ${level}; this program needs level ${oldestLevel} (version 1.1.0) or higher`
    return new RingsetError('FORMAT_TOO_OLD', text, { level, oldestLevel })
  }
  if (level <= knownLevel) return undefined
  const text = `the cluster has feature level ${level}, but this program knows only level ${knownLevel}`
  return new RingsetError('VERSION_TOO_OLD', text, { level, knownLevel })
}
