/** What routers and gateways count for the daily statistics: see ADR 391. */

import { timeUnits } from '#base/units/units.ts'
import { type SlotSpace, tenantOf } from '../table/slot-of.ts'
import type { UserSketch } from './user-sketch.ts'

/** The number of the day in UTC, from 0 for 1 January 1970. */
export const dayOf = (wallMs: number): number => Math.floor(wallMs / timeUnits.d)

/** A router has the figures of this many days, the last ones on which it has counted anything. */
export const countedDays = 3

/**
 * The prefix by which a name gets its slots: that of a tenant, also of a removed one, or the empty
 * one. Unlike the tenant of a name, it follows from the log alone, and only a split changes it.
 */
export function partitionOf(name: string, { splits, tenants }: SlotSpace): string {
  const split = splits?.findLast(({ prefix }) => name.startsWith(prefix))
  return (split ?? tenantOf(name, tenants))?.prefix ?? ''
}

/** All results that `partitionOf` can have. */
export function partitionsOf({ splits = [], tenants }: SlotSpace): string[] {
  return [...new Set(['', ...[...tenants, ...splits].map(({ prefix }) => prefix)])]
}

export interface DayCounts {
  readonly day: number
  readonly messages: number
  readonly newUsers: number
}

export interface PartitionConnections {
  readonly partition: string
  readonly connections: number
}

/** The last renewal of the lease of a gateway instance. */
export interface GatewayReport {
  /** A counter that rises with each renewal. */
  readonly renewals: number
  readonly partitions: readonly PartitionConnections[]
}

/** The figures of one set, as one of its replicas has them. */
export interface SetFigures {
  /** The counts of each day. They are exact, and the same on all replicas. */
  counts(partition: string): readonly DayCounts[]
  /**
   * The active users by day. A sketch has those that this process has seen, which may not be all.
   */
  activeUsers(partition: string): ReadonlyMap<number, UserSketch>
  /** The files that count towards the quotas of the users. */
  fileBytes(partition: string): number
  /** The last report of each gateway instance. The map is empty unless the replica leads. */
  gateways(): ReadonlyMap<string, GatewayReport>
}
