import type { RoleEnv } from '@ringset/protocol'
import type { DamageGuard, ReplicaApi, RowPage, RowRange } from '@ringset/raft'
import type { RouterLimits } from '../limits.ts'
import type { KernelState } from '../state/kernel-state.ts'
import type { RowReader } from '../state/rows/row-table.ts'
import type { RowWork } from '../state/rows/row-work.ts'
import type { LeaderHints } from './leader-hints.ts'

/** What a router replica has whether it leads or not. It outlives each term. */
export interface KernelHost {
  readonly env: RoleEnv
  readonly setId: string
  readonly replicaId: number
  readonly limits: RouterLimits
  readonly replica: Omit<ReplicaApi, 'getRow' | 'readRows'>
  /** Like `ReplicaApi.read`, for a callback that reads rows. */
  readonly confirm: ReplicaApi['read']
  readonly machine: KernelState
  readonly rows: RowReader
  /** Like `ReplicaApi.readRows`. A range within one slot returns only that slot's rows. */
  readRows(range: RowRange, done: (page: RowPage) => void): void
  readonly work: RowWork
  readonly damage: DamageGuard
  readonly hints: LeaderHints
  diskLow(): boolean
}

/**
 * Whether the Raft group has already acted on a newer table than this process has. The stale table
 * could route to a set that a user has left.
 */
export function isBehind({ env, machine, rows }: KernelHost): boolean {
  return env.table().epoch < machine.ownership.routeEpoch(rows)
}
