/*
 * The maintenance lease lets one restart, upgrade, topology change or drill run at a time (ADR
 * 473).
 *
 * The lease holder is stored in a row beside the routing table, so the lease creates no epochs. As
 * in etcd, only the leader measures the expiry, on its monotonic clock, and a new leader restarts
 * the timer. Renewals go through the log, so a deposed leader cannot renew the lease.
 * A renewal never acquires the lease, so a lease that has expired stays lost.
 */

import { bool, struct, text, type ValueOf } from '@ringset/base/encoding'
import type { Rows } from '@ringset/raft'
import { decodeStored, encodeRow } from '@ringset/raft'
import { maintenanceLeaseMs } from '@ringset/routing-table'

export const leaseTextBytesMax = 512

const field = text(leaseTextBytesMax)
const holder = struct({ id: field, description: field, process: field })
const leaseFormat = { name: 'maintenance', version: 1, codec: holder } as const

/** See `LeaseHolder` in control.proto. */
export type LeaseHolder = ValueOf<typeof holder>

/** Acquires, renews or releases the lease. Has no effect if someone else holds it. */
export const leaseChange = struct({ holder, isRelease: bool() })
export type LeaseChange = ValueOf<typeof leaseChange>

/** A change without effect, because no holder has an empty id. Its commit proves leadership. */
export const leaseBarrier: LeaseChange = {
  holder: { id: '', description: '', process: '' },
  isRelease: true
}

/** Returns the lease holder, or undefined if the lease is free. */
export function leaseHolder(getRow: Rows['get']): LeaseHolder | undefined {
  const row = getRow(leaseFormat.name)
  return row && decodeStored(leaseFormat, leaseFormat.name, row)
}

export function applyLease({ holder, isRelease }: LeaseChange, rows: Rows): void {
  const current = leaseHolder(key => rows.get(key))
  if (isRelease && current?.id === holder.id) rows.delete(leaseFormat.name)
  if (!isRelease && !current) rows.put(leaseFormat.name, encodeRow(leaseFormat, holder))
}

interface LeasePorts {
  nowMs(): number
  readonly getRow: Rows['get']
}

/** The leader's timer for the lease. */
export class LeaseExpiry {
  readonly #ports: LeasePorts
  #dueAtMs = Number.POSITIVE_INFINITY

  constructor(ports: LeasePorts) {
    this.#ports = ports
  }

  /** Restarts the lease timer. */
  restart(): void {
    this.#dueAtMs = this.#ports.nowMs() + maintenanceLeaseMs
  }

  postpone(byMs: number): void {
    this.#dueAtMs = Math.min(this.#dueAtMs + byMs, this.#ports.nowMs() + maintenanceLeaseMs)
  }

  /** Restarts the timer if `id` holds the lease. */
  renew(id: string): void {
    if (leaseHolder(this.#ports.getRow)?.id === id) this.restart()
  }

  /** Returns the holder if its lease has expired. */
  expired(): LeaseHolder | undefined {
    if (this.#ports.nowMs() < this.#dueAtMs) return undefined
    const found = leaseHolder(this.#ports.getRow)
    if (found === undefined) this.restart()
    return found
  }
}
