/* The holder's side of the arbiters' maintenance lease (ADR 473). */

import { randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import {
  ArbiterCalls,
  type ClusterControl,
  type ControlClient,
  type HeldLease,
  heldLease,
  leaseFault,
  operatorTimeoutMs,
  passingErrors,
  type RequestOf,
  renewAtLeader
} from '@ringset/control/interface'
import { bootId, pidNamespace } from '@ringset/control/machine'
import { maintenanceLeaseMs, mustBeCurrent } from '@ringset/routing-table'
import { holderLives, ownHolder } from '../launch/launch-lock.ts'

export interface LeaseOptions {
  /** What the lease is held for, such as `a rolling restart`. */
  readonly purpose: string
  /**
   * If true, continues without the lease when the arbiters are down. This never overrides a lease
   * held by another command.
   */
  readonly withoutArbiters?: boolean | undefined
  /** The id of a lease that a parent process holds. The work then runs under that lease. */
  readonly inherited?: string | undefined
  /** Called when the lease has expired. Must stop the work. */
  onLost(error: Error): void
}

type LeaseHolder = NonNullable<RequestOf<'changeMaintenanceLease'>['holder']>

const renewEveryMs = maintenanceLeaseMs / 6
const purposeCharactersMax = 80
/** The environment variable through which a child process shares its parent's lease. */
export const leaseVariable = 'RINGSET_MAINTENANCE_LEASE'

/**
 * Runs `work` while this process holds the maintenance lease. The control calls of `work` are
 * fenced. Throws ALREADY_RUNNING with the name of the holder, MAINTENANCE_LEASE_LOST, NO_LEADER if
 * the arbiters are down, and the error of `mustBeCurrent`.
 */
export async function withMaintenanceLease<T>(
  control: ClusterControl,
  options: LeaseOptions,
  work: () => Promise<T>
): Promise<T> {
  const lease = new MaintenanceLease(control, options)
  await lease.begin()
  if (options.inherited !== undefined) return await heldLease.run(lease, work)
  const finished = new AbortController()
  const renewals = lease.renewUntil(finished.signal)
  renewals.catch(options.onLost)
  try {
    return await heldLease.run(lease, work)
  } finally {
    finished.abort()
    // If the lease was lost, that error replaces the result of the interrupted work.
    await renewals
    await lease.release()
  }
}

/**
 * Call this right before an action that no node can fence, such as a script: the process may have
 * been suspended, or cut off from the arbiters, for longer than the lease lasts. Throws as
 * `withMaintenanceLease` does, and does nothing while the work runs without a lease.
 */
export async function confirmMaintenanceLease(): Promise<void> {
  const lease = heldLease.getStore()
  if (lease?.token !== undefined) await lease.confirm()
}

/** The variables with which a `ringset` command in a child process shares the current lease. */
export function leaseEnvironment(): Record<string, string> {
  const token = heldLease.getStore()?.token
  return token === undefined ? {} : { [leaseVariable]: token }
}

class MaintenanceLease implements HeldLease {
  readonly #holder: LeaseHolder
  readonly #arbiters: ArbiterCalls<ControlClient>
  readonly #withoutArbiters: boolean
  /** Once the lease was acquired, it is only renewed. */
  #isAcquired: boolean
  /** Whether the work continues during an outage of the arbiters. */
  #isOverridden = false
  #loss: RingsetError | undefined

  constructor(control: ClusterControl, options: LeaseOptions) {
    const { purpose, inherited, withoutArbiters = false } = options
    const { SUDO_USER, USER = 'an operator' } = process.env
    const since = `${new Date().toISOString().slice(0, 19)}Z`
    this.#arbiters = new ArbiterCalls(control, operatorTimeoutMs)
    this.#withoutArbiters = withoutArbiters
    this.#isAcquired = inherited !== undefined
    this.#holder = {
      id: inherited ?? randomUUID(),
      description: `${purpose.slice(0, purposeCharactersMax)}, started by ${SUDO_USER ?? USER} on ${hostname()} (pid ${process.pid}) at ${since}`,
      process: `${pidScope()}\n${ownHolder()}`
    }
  }

  get token(): string | undefined {
    const isFenced = this.#loss !== undefined || (this.#isAcquired && !this.#isOverridden)
    return isFenced ? this.#holder.id : undefined
  }

  /** Acquires the lease. */
  async begin(): Promise<void> {
    const table = await this.#arbiters.table().catch(error => this.#onFailure(error))
    if (table !== undefined) mustBeCurrent(table)
    await this.confirm()
  }

  async confirm(): Promise<void> {
    try {
      const loss = this.#loss ?? (await (this.#isAcquired ? this.#renew() : this.#acquire()))
      this.#loss ??= loss
      this.#isOverridden = false
    } catch (error) {
      this.#onFailure(error)
    }
    if (this.#loss !== undefined) throw this.#loss
  }

  async renewUntil(finished: AbortSignal): Promise<void> {
    for (;;) {
      await pause(renewEveryMs, finished)
      if (finished.aborted) return
      // Failures are expected while an arbiter restarts. The nodes refuse to act in the meantime.
      await this.confirm().catch(() => {})
      if (this.#loss !== undefined) throw this.#loss
    }
  }

  /** Releases the lease. If this fails, the lease expires on its own. */
  async release(): Promise<void> {
    await this.#change(this.#holder, true).catch(() => {})
  }

  /** Throws, unless the arbiters are down and the operator has allowed for that. */
  #onFailure(error: unknown): undefined {
    if (!isOutage(error)) throw error
    // The periodic renewal acquires the lease as soon as the arbiters are back.
    this.#isOverridden = this.#withoutArbiters
    if (this.#isOverridden) return undefined
    const text = `cannot take the maintenance lease: ${error.message}. Restarts, upgrades and machine changes accept --without-arbiters if nobody else is working on the cluster`
    throw new RingsetError(error.code, text, {}, error)
  }

  /** Returns the refusal if another command holds the lease. */
  async #acquire(): Promise<RingsetError | undefined> {
    let holder = await this.#change(this.#holder, false)
    if (holder !== undefined && hasExited(holder)) {
      await this.#change(holder, true)
      holder = await this.#change(this.#holder, false)
    }
    if (holder === undefined || holder.id === this.#holder.id) {
      this.#isAcquired = true
      return undefined
    }
    const text = `the maintenance lease is held by ${holder.description}; it expires ${maintenanceLeaseMs / 1_000} s after that process stops`
    return new RingsetError('ALREADY_RUNNING', text, {
      holder: holder.description,
      remedy: 'Wait for it to finish, and then retry.'
    })
  }

  /** Returns the refusal if the lease has ended. */
  async #renew(): Promise<RingsetError | undefined> {
    const { id } = this.#holder
    return leaseFault(await this.#arbiters.ask(leader => renewAtLeader(leader, id)), id)
  }

  async #change(holder: LeaseHolder, isRelease: boolean): Promise<LeaseHolder | undefined> {
    const request = { holder, isRelease }
    return (await this.#arbiters.ask(({ calls }) => calls.changeMaintenanceLease(request))).holder
  }
}

const isOutage = (error: unknown): error is RingsetError =>
  error instanceof RingsetError && [...passingErrors, 'EPOCH_CONFLICT'].includes(error.code)

/** Identifies the PID namespace: equal for processes that see the same pids. */
function pidScope(): string {
  return [hostname(), bootId(), pidNamespace()].join(' ')
}

/**
 * Whether the lease holder was a local process that has exited. This lets a killed command be rerun
 * without waiting for its lease to expire.
 */
function hasExited({ process: identity }: LeaseHolder): boolean {
  const [scope, holder = ''] = identity.split('\n')
  return scope === pidScope() && !holderLives(holder)
}
