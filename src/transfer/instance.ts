import { RingsetError } from '@ringset/base'
import type { RoleEnv } from '@ringset/protocol'
import { type LogMark, type LogPosition, registrationsKept } from '@ringset/protocol/packets'
import type { RouteClient } from '@ringset/route-client'
import type { ConnectionTable } from './connections/connection-table.ts'

/**
 * One incarnation of a gateway. Its `bootId` is part of all its routes, and a lease at the set's
 * router leader keeps those routes alive. When the lease has expired, the routes are deleted, and
 * the gateway continues under a new id.
 */
export class Instance {
  readonly #env: RoleEnv
  readonly #route: RouteClient
  readonly #transferId: string
  readonly #setId: string
  readonly #renewMs: number
  readonly #onExpired: () => void
  #bootId: number
  /**
   * The log entries that registered routes. Renewals list them, so the leader can detect a loss.
   */
  #registrations: LogMark[] = []
  #renewing = false
  #nextAtMs: number
  #renewedAtMs: number
  #wasRenewed = false

  constructor(
    env: RoleEnv,
    route: RouteClient,
    who: { readonly transferId: string; readonly setId: string; readonly renewMs: number },
    onExpired: () => void
  ) {
    this.#env = env
    this.#route = route
    this.#transferId = who.transferId
    this.#setId = who.setId
    this.#renewMs = who.renewMs
    this.#onExpired = onExpired
    this.#bootId = env.random.id48()
    this.#nextAtMs = env.nowMs()
    this.#renewedAtMs = env.nowMs()
  }

  /** The time since the last lease renewal, or since startup if there has been none. */
  get silentMs(): number {
    return this.#env.nowMs() - this.#renewedAtMs
  }

  /** Whether any renewal has succeeded since startup. */
  get wasRenewed(): boolean {
    return this.#wasRenewed
  }

  get bootId(): number {
    return this.#bootId
  }

  /** Records the log entry in which a route of this instance was registered. */
  registered({ branch, index }: LogPosition): void {
    if (branch === undefined) return
    const known = this.#registrations.find(mark => mark.branch === branch)
    if (known !== undefined) known.index = Math.max(known.index, index)
    else this.#registrations = [...this.#registrations, { branch, index }].slice(-registrationsKept)
  }

  /** Handles the leader's report that the lease of `bootId` expired. Old boot ids are ignored. */
  expired(bootId: number): void {
    if (bootId !== this.#bootId) return
    this.#bootId = this.#env.random.id48()
    this.#registrations = []
    this.#nextAtMs = this.#env.nowMs()
    this.#env.log.warn('transfer_instance_expired', { newBootId: this.#bootId })
    this.#env.metrics.count('transfer_instances_expired_total')
    this.#onExpired()
  }

  tick(connections: Pick<ConnectionTable, 'size' | 'byPartition'>): void {
    const now = this.#env.nowMs()
    if (this.#renewing || now < this.#nextAtMs) return
    this.#renewing = true
    this.#nextAtMs = now + this.#renewMs
    const bootId = this.#bootId
    const lease = {
      transferId: this.#transferId,
      transferBootId: bootId,
      connections: connections.size,
      registrations: this.#registrations,
      partitions: connections.byPartition(this.#env.table().table)
    }
    this.#route.request({ setId: this.#setId }, 'RENEW', lease, {
      deadlineMs: this.#renewMs * 2,
      priority: 1,
      onDone: result => {
        this.#renewing = false
        if (!(result instanceof RingsetError)) {
          this.#renewedAtMs = this.#env.nowMs()
          this.#wasRenewed = true
          return
        }
        this.#env.metrics.count('transfer_renew_failures_total')
        if (result.code === 'TRANSFER_EXPIRED') this.expired(bootId)
      }
    })
  }
}
