import { countedDays, dayOf, partitionOf, UserSketch } from '@ringset/protocol/features'
import { probePrefix } from '@ringset/protocol/records'
import type { Host } from '#conversation/host.ts'

/**
 * The users who were connected on each of the last few days, in memory. Every replica records
 * connects and disconnects, so that a new leader knows the activity that its predecessor had not
 * saved. The leader also records heartbeats, for connections that last all day.
 */
export class ActiveUsers {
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
    const sketch = this.#byPartition.get(partition)?.get(day) ?? this.#begin(partition, day)
    sketch.add(uid)
  }

  #begin(partition: string, day: number): UserSketch {
    const sketch = new UserSketch()
    const days = [...this.of(partition), [day, sketch] as const].slice(-countedDays)
    this.#byPartition.set(partition, new Map(days))
    return sketch
  }
}
