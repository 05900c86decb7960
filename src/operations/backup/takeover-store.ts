import type { ClusterControl } from '@ringset/control/interface'
import type { ClusterStatus } from '@ringset/control/status'
import type { RoutingTable } from '@ringset/routing-table'
import type { VerifiedBackup } from './verify-backup.ts'

/** The cluster that takes over. */
export interface TakeoverContext {
  readonly control: ClusterControl
  readonly table: RoutingTable
  readonly status: ClusterStatus
  /** A backup of this cluster or a related one. */
  readonly backup: VerifiedBackup | undefined
  /** Whether the operator accepts missing data. If not, planning throws TAKEOVER_REFUSED. */
  readonly acceptsLoss: boolean
}

/** What a takeover does with one store. Both functions are idempotent. */
export interface StorePlan {
  /** Step descriptions for the operator, in the imperative mood. */
  readonly steps: readonly string[]
  readonly warnings: readonly string[]
  /** Makes the cluster the store's owner, which fences the previous owner. */
  take(): Promise<void>
  /** Restores the store's missing data. Runs after all stores have been taken over. */
  refill?(): Promise<void>
}

/** Inspects a store without modifying it. Returns undefined if the cluster has no such store. */
export type PlanStore = (context: TakeoverContext) => Promise<StorePlan | undefined>
