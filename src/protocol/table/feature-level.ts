import { RingsetError } from '../../base/errors.ts'
import type { RoutingTable } from './table.ts'

/**
 * The highest feature level that this program knows. A level stands for commands, rows, packets and
 * sections of the table that older programs cannot process: see docs/internals/extending.md.
 *
 * - 1: version 0.2.0, the first that can be upgraded.
 * - 2: version 1.0.0.
 * - 3: version 1.1.0.
 * - 4: version 1.2.0.
 */
export const highestLevel = 4

/** Whether all nodes can process what `level` has introduced. */
export function hasLevel(table: Pick<RoutingTable, 'level'> | undefined, level: number): boolean {
  return level <= (table?.level ?? 1)
}

/** The error that stops a node which knows `knownLevel`, if the cluster has a higher level. */
export function levelFault(level: number, knownLevel: number): RingsetError | undefined {
  if (level <= knownLevel) return undefined
  const text = `the cluster has feature level ${level}, but this program knows only level ${knownLevel}`
  return new RingsetError('VERSION_TOO_OLD', text, { level, knownLevel })
}
