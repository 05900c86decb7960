/*
 * Fencing with the maintenance lease.
 *
 * A command can be suspended or cut off for longer than its lease lasts, so its own checks may be
 * stale when its request arrives. Each fenced call therefore carries the id of the lease as a
 * fencing token. The node that receives the call renews that lease before it acts, and refuses the
 * call if the lease has ended. A renewal never acquires the lease.
 *
 * A call without a token is not fenced, so the lease cannot block a recovery.
 */

import { AsyncLocalStorage } from 'node:async_hooks'
import { RingsetError } from '@ringset/base'
import type { Callable, CallName, ResponseOf } from './control-source.ts'

/** The gRPC metadata key of the fencing token. */
export const leaseHeader = 'ringset-maintenance-lease'

/**
 * The calls that reduce redundancy or change the topology. Calls that undo such a change are not
 * fenced, so that a command can clean up after it has lost its lease.
 */
export const fencedCalls: ReadonlySet<CallName> = new Set([
  'checkStop',
  'stopIfSafe',
  'drainTransfer',
  'drainZone',
  'transferLeadership',
  'changeReplica',
  'placeReplica',
  'eraseReplica',
  'changeSet',
  'moveSlots',
  'permitLevel'
])

/** The lease under which the current work runs. */
export interface HeldLease {
  /** The id to send with fenced calls. Undefined while the work runs without the arbiters. */
  readonly token: string | undefined
  /** Renews the lease. Throws MAINTENANCE_LEASE_LOST, and NO_LEADER if the arbiters are down. */
  confirm(): Promise<void>
}

export const heldLease = new AsyncLocalStorage<HeldLease>()

/** The fencing token for a call that is made now, if it needs one. */
export function tokenFor(name: CallName): string | undefined {
  return fencedCalls.has(name) ? heldLease.getStore()?.token : undefined
}

export type LeaseState = ResponseOf<'renewMaintenanceLease'>

/** Renews a lease at the arbiter leader, if `id` still holds it. Throws the arbiters' errors. */
export function renewAtLeader(
  { calls }: Callable<'renewMaintenanceLease'>,
  id: string
): Promise<LeaseState> {
  return calls.renewMaintenanceLease({ id, mayForward: false })
}

/** Returns MAINTENANCE_LEASE_LOST unless `id` holds the lease. */
export function leaseFault({ holder }: LeaseState, id: string): RingsetError | undefined {
  if (holder?.id === id) return undefined
  const successor = holder === undefined ? '' : `, and is now held by ${holder.description}`
  const text = `this command's maintenance lease has expired${successor}`
  return new RingsetError('MAINTENANCE_LEASE_LOST', text)
}
