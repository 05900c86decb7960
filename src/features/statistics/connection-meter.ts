import { timeUnits } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { dayOf, type GatewayReport } from '@ringset/protocol/features'

/**
 * The sampling interval. All sets sample their connections at the same boundaries, so the samples
 * can be summed.
 */
const intervalMs = 5 * timeUnits.min

/** The connections of one set on one day. */
export interface DayConnections {
  peak: number
  /** The last measurement in each interval, keyed by the interval's index in the day. */
  readonly intervals: Map<number, number>
}

/** The connections by partition. The key `undefined` holds the total. */
type ByPartition = Map<string | undefined, DayConnections>

/**
 * Measures the connections of a set during one term of its leader. The clients of a failed gateway
 * connect to other gateways while its lease is still valid. So a measurement waits until each
 * gateway has renewed its lease again or has lost it, and takes the lower of its two reports.
 */
export class ConnectionMeter {
  readonly #days = new Map<number, ByPartition>()
  #before: ReadonlyMap<string, GatewayReport> = new Map()

  /** The last two days with measurements. */
  get days(): number[] {
    return [...this.#days.keys()]
  }

  /** @param partition the partition to read, or undefined for the total. */
  of(day: number, partition: string | undefined): DayConnections | undefined {
    return this.#days.get(day)?.get(partition)
  }

  measure(reports: ReadonlyMap<string, GatewayReport>, wallMs: number): void {
    const before = this.#before
    const known = [...reports].filter(([id]) => before.has(id))
    if (known.some(([id, { renewals }]) => before.get(id)!.renewals === renewals)) return
    this.#before = reports
    if (known.length === 0) return
    const counts = new Map<string | undefined, number>([[undefined, 0]])
    for (const [id, { partitions }] of known) {
      const earlier = new Map(before.get(id)!.partitions.map(one => [one.partition, one]))
      for (const { partition, connections } of partitions) {
        const lasting = Math.min(connections, earlier.get(partition)?.connections ?? 0)
        for (const key of [partition, undefined]) counts.set(key, (counts.get(key) ?? 0) + lasting)
      }
    }
    this.#note(counts, wallMs)
  }

  #note(counts: ReadonlyMap<string | undefined, number>, wallMs: number): void {
    const ofDay = getOrInsert(this.#days, dayOf(wallMs), (): ByPartition => new Map())
    if (this.#days.size > 2) this.#days.delete(this.days[0]!)
    const interval = Math.floor((wallMs % timeUnits.d) / intervalMs)
    for (const key of new Set([...ofDay.keys(), ...counts.keys()])) {
      const noted = getOrInsert(ofDay, key, () => ({ peak: 0, intervals: new Map() }))
      const connections = counts.get(key) ?? 0
      noted.peak = Math.max(noted.peak, connections)
      noted.intervals.set(interval, connections)
    }
  }
}
