/* The holder's side of the arbiters' maintenance lease (ADR 473). */

import { AsyncLocalStorage } from 'node:async_hooks'
import { randomUUID } from 'node:crypto'
import { existsSync, readlinkSync } from 'node:fs'
import { hostname } from 'node:os'
import { RingsetError } from '@ringset/base/errors.ts'
import { pause } from '@ringset/base/wait.ts'
import { featureLevels, hasLevel } from '@ringset/routing-table/feature-level.ts'
import { maintenanceLeaseMs } from '@ringset/routing-table/table-rules.ts'
import { textOf } from '@ringset/server/config/text-of.ts'
import {
  ArbiterCalls,
  operatorTimeoutMs,
  passingErrors
} from '@ringset/server/services/control/arbiter-calls.ts'
import type { ClusterControl } from '@ringset/server/services/control/cluster-control.ts'
import type { ControlClient } from '@ringset/server/services/control/control-client.ts'
import type { RequestOf } from '@ringset/server/services/control/control-source.ts'
import { holderLives, ownHolder } from '../launch/launch-lock.ts'

export interface LeaseOptions {
  /** What the lease is held for, such as `a rolling restart`. */
  readonly purpose: string
  /**
   * If true, continues without the lease when the arbiters are down. This never overrides a lease
   * held by another command.
   */
  readonly withoutArbiters?: boolean | undefined
  /** Called when the lease has expired and another command has taken it. Must stop the work. */
  onLost(error: Error): void
}

type LeaseHolder = NonNullable<RequestOf<'changeMaintenanceLease'>['holder']>

const renewEveryMs = maintenanceLeaseMs / 6
const purposeCharactersMax = 80
/** The environment variable through which a child process shares its parent's lease. */
const leaseVariable = 'RINGSET_MAINTENANCE_LEASE'

const current = new AsyncLocalStorage<MaintenanceLease>()

/**
 * Runs `work` while this process holds the maintenance lease. Clusters older than version 4.0 have
 * no such lease. Throws ALREADY_RUNNING with the name of the holder, and NO_LEADER if the arbiters
 * are down.
 */
export async function withMaintenanceLease<T>(
  control: ClusterControl,
  options: LeaseOptions,
  work: () => Promise<T>
): Promise<T> {
  const lease = new MaintenanceLease(control, options)
  if (!(await lease.take())) return await work()
  const finished = new AbortController()
  const renewals = lease.renewUntil(finished.signal)
  renewals.catch(options.onLost)
  try {
    return await current.run(lease, work)
  } finally {
    finished.abort()
    // If the lease was lost, that error replaces the result of the interrupted work.
    await renewals
    await lease.release()
  }
}

/**
 * Call this right before a node is stopped: the process may have been suspended, or cut off from
 * the arbiters, for longer than the lease lasts. Throws as `withMaintenanceLease` does, and does
 * nothing outside of it.
 */
export async function confirmMaintenanceLease(): Promise<void> {
  await current.getStore()?.take()
}

/** The variables with which a `ringset` command in a child process shares the current lease. */
export function leaseEnvironment(): Record<string, string> {
  const lease = current.getStore()
  return lease === undefined ? {} : { [leaseVariable]: lease.holder.id }
}

class MaintenanceLease {
  readonly holder: LeaseHolder
  readonly #arbiters: ArbiterCalls<ControlClient>
  readonly #withoutArbiters: boolean

  constructor(control: ClusterControl, { purpose, withoutArbiters = false }: LeaseOptions) {
    const { SUDO_USER, USER = 'an operator' } = process.env
    const since = `${new Date().toISOString().slice(0, 19)}Z`
    this.#arbiters = new ArbiterCalls(control, operatorTimeoutMs)
    this.#withoutArbiters = withoutArbiters
    this.holder = {
      id: randomUUID(),
      description: `${purpose.slice(0, purposeCharactersMax)}, started by ${SUDO_USER ?? USER} on ${hostname()} (pid ${process.pid}) at ${since}`,
      process: `${pidScope()}\n${ownHolder()}`
    }
  }

  /**
   * Acquires or renews the lease. Resolves with false if this process needs no lease of its own.
   */
  async take(): Promise<boolean> {
    try {
      if (!hasLevel(await this.#arbiters.table(), featureLevels.maintenanceLease)) return false
      let holder = await this.#change(this.holder, false)
      if (holder !== undefined && holder.id === process.env[leaseVariable]) return false
      if (holder !== undefined && hasExited(holder)) {
        await this.#change(holder, true)
        holder = await this.#change(this.holder, false)
      }
      this.#refuseOther(holder)
    } catch (error) {
      if (!isOutage(error)) throw error
      // The periodic renewal acquires the lease as soon as the arbiters are back.
      if (this.#withoutArbiters) return true
      const text = `cannot take the maintenance lease: ${error.message}. Restarts, upgrades and machine changes accept --without-arbiters if nobody else is working on the cluster`
      throw new RingsetError(error.code, text, {}, error)
    }
    return true
  }

  async renewUntil(finished: AbortSignal): Promise<void> {
    for (;;) {
      await pause(renewEveryMs, finished)
      if (finished.aborted) return
      // Failures are expected while an arbiter restarts. The next node stops only after `take`.
      this.#refuseOther(await this.#change(this.holder, false).catch(() => undefined))
    }
  }

  /** Releases the lease. If this fails, the lease expires on its own. */
  async release(): Promise<void> {
    await this.#change(this.holder, true).catch(() => {})
  }

  async #change(holder: LeaseHolder, isRelease: boolean): Promise<LeaseHolder | undefined> {
    const request = { holder, isRelease }
    return (await this.#arbiters.ask(({ calls }) => calls.changeMaintenanceLease(request))).holder
  }

  #refuseOther(holder: LeaseHolder | undefined): void {
    if (holder === undefined || holder.id === this.holder.id) return
    const text = `the maintenance lease is held by ${holder.description}; it expires ${maintenanceLeaseMs / 1_000} s after that process stops`
    throw new RingsetError('ALREADY_RUNNING', text, {
      holder: holder.description,
      remedy: 'Wait for it to finish, and then retry.'
    })
  }
}

const isOutage = (error: unknown): error is RingsetError =>
  error instanceof RingsetError && [...passingErrors, 'EPOCH_CONFLICT'].includes(error.code)

/** Identifies the PID namespace: equal for processes that see the same pids. */
function pidScope(): string {
  const namespace = '/proc/self/ns/pid'
  const bootId = textOf('/proc/sys/kernel/random/boot_id')?.trim()
  return [hostname(), bootId, existsSync(namespace) ? readlinkSync(namespace) : ''].join(' ')
}

/**
 * Whether the lease holder was a local process that has exited. This lets a killed command be rerun
 * without waiting for its lease to expire.
 */
function hasExited({ process: identity }: LeaseHolder): boolean {
  const [scope, holder = ''] = identity.split('\n')
  return scope === pidScope() && !holderLives(holder)
}
