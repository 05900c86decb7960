/** What routers and gateways count for the daily statistics: see ADR 391. */

import { timeUnits } from '@ringset/base'
import { rangeOf, type SlotSpace } from '@ringset/routing-table'
import type { UserSketch } from './user-sketch.ts'

/** Days since 1 January 1970, in UTC. */
export const dayOf = (wallMs: number): number => Math.floor(wallMs / timeUnits.d)

/** The number of recent active days for which a router keeps statistics. */
export const countedDays = 3

/**
 * Returns the prefix that determines a name's slots: the prefix of a current or removed tenant, or
 * else the empty string. Unlike the name's tenant, it is derived from the log alone, and only a
 * split changes it.
 */
export function partitionOf(name: string, { splits, tenants }: SlotSpace): string {
  const split = splits?.findLast(({ prefix }) => name.startsWith(prefix))
  return (split ?? rangeOf(name, tenants))?.prefix ?? ''
}

/**
 * The key of the statistics of a tenant that has a separator. Its names are also counted in their
 * partition, so that the cluster's totals need not visit each tenant.
 */
export const tenantPartition = (prefix: string): string => `#${prefix}`

/** All possible results of `partitionOf`. */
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

/** A gateway instance's last lease renewal. */
export interface GatewayReport {
  /** A counter that increases with each renewal. */
  readonly renewals: number
  readonly partitions: readonly PartitionConnections[]
}

/** The statistics of one set, as seen by one of its replicas. */
export interface SetStats {
  /** The daily counts. They are exact, and the same on all replicas. */
  counts(partition: string): readonly DayCounts[]
  /** The active users by day. A sketch covers only the users that this process has seen. */
  activeUsers(partition: string): ReadonlyMap<number, UserSketch>
  /**
   * The prefixes of the tenants with a separator whose statistics may be unsaved. The recorder
   * removes those that it saves.
   */
  readonly changedTenants: Set<string>
  /** Total size of the files that count toward user quotas. */
  fileBytes(partition: string): number
  /**
   * The last report of each gateway instance. The map is empty unless the replica is the leader.
   */
  gateways(): ReadonlyMap<string, GatewayReport>
}
