import {
  countedDays,
  dayOf,
  partitionOf,
  tenantPartition,
  UserSketch
} from '@ringset/protocol/features'
import { probePrefix } from '@ringset/protocol/records'
import { isSeparatedTenant, tenantOf } from '@ringset/routing-table'
import type { Host } from '#conversation/host.ts'

/**
 * The users who were connected on each of the last few days, in memory. Every replica records
 * connects and disconnects, so that a new leader knows the activity that its predecessor had not
 * saved. The leader also records heartbeats, for connections that last all day.
 */
export class ActiveUsers {
  /** See `SetStats.changedTenants`. */
  readonly changedTenants = new Set<string>()
  #today = 0
  readonly #env: Host['env']
  readonly #byPartition = new Map<string, Map<number, UserSketch>>()

  constructor({ env }: Host) {
    this.#env = env
  }

  /** Returns a partition's active-user sketches, keyed by day. */
  of(partition: string): ReadonlyMap<number, UserSketch> {
    return this.#byPartition.get(partition) ?? new Map()
  }

  add(uid: string, wallMs: number): void {
    if (uid.startsWith(probePrefix)) return
    const { table } = this.#env.table()
    const partition = table === undefined ? '' : partitionOf(uid, table)
    const day = dayOf(wallMs)
    if (day > this.#today) this.#forgetTenants(day)
    this.#sketchOf(partition, day).add(uid)
    const tenant = table?.tenantSeparator === undefined ? undefined : tenantOf(uid, table)
    if (tenant === undefined || !isSeparatedTenant(table!, tenant)) return
    const isNews = this.#sketchOf(tenantPartition(tenant.prefix), day).add(uid)
    if (isNews) this.changedTenants.add(tenant.prefix)
  }

  /** There can be thousands of tenants, so theirs are kept only for today and yesterday. */
  #forgetTenants(today: number): void {
    this.#today = today
    for (const [partition, days] of this.#byPartition) {
      if (!partition.startsWith(tenantPartition(''))) continue
      for (const day of days.keys()) if (day < today - 1) days.delete(day)
      if (days.size === 0) this.#byPartition.delete(partition)
    }
  }

  #sketchOf(partition: string, day: number): UserSketch {
    return this.#byPartition.get(partition)?.get(day) ?? this.#begin(partition, day)
  }

  #begin(partition: string, day: number): UserSketch {
    const sketch = new UserSketch()
    const days = [...this.of(partition), [day, sketch] as const].slice(-countedDays)
    this.#byPartition.set(partition, new Map(days))
    return sketch
  }
}
