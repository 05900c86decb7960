import type { ClusterControl, ClusterSample } from './cluster-control.ts'

/** Each node records one data point per interval of this length. */
export const historyStepMs = 5_000
/** The number of data points kept, which covers one hour. */
export const historyPoints = 720
/** Upper bounds of the ack latency buckets: 0.5 ms to 65 s. */
export const ackBoundsMs = Array.from({ length: 18 }, (_, i) => 2 ** (i - 1))

type Figures = Readonly<Record<string, number>>

export interface ClusterPoint {
  /** The end of the data point's interval, in ms since 1970. */
  readonly atMs: number
  /** Values summed across nodes, or the maximum for `epoch` and names ending in `Share`. */
  readonly values: Figures
}

/** The maximum delay between the end of an interval and a node recording its data point. */
const lateMs = 1_500

/**
 * The metrics of all nodes in the last hour. It fetches only new points, and keeps a node's points
 * after the node has stopped.
 */
export class ClusterHistory {
  readonly #points = new Map<number, Record<string, number>>()
  readonly #newest = new Map<string, ClusterPoint>()
  readonly #slotShares = new Map<string, Figures>()
  readonly #fetching = new Set<string>()
  #fetchedAtMs = 0

  async fetch(control: ClusterControl, { nodes }: ClusterSample): Promise<void> {
    const startMs = Date.now()
    const due = nodes.filter(({ id, status }) => status !== undefined && !this.#fetching.has(id))
    await Promise.all(due.map(({ id }) => this.#fetchNode(control, id)))
    this.#fetchedAtMs = startMs
    for (const atMs of this.#points.keys()) {
      if (Math.abs(startMs - atMs) > historyPoints * historyStepMs) this.#points.delete(atMs)
    }
  }

  /** The complete points, oldest first. */
  points(): ClusterPoint[] {
    return [...this.#points]
      .filter(([atMs]) => atMs <= this.#fetchedAtMs - lateMs)
      .sort(([a], [b]) => a - b)
      .map(([atMs, values]) => ({ atMs, values }))
  }

  /** One node's newest metrics. */
  newestOf(nodeId: string): Figures {
    return this.#newest.get(nodeId)?.values ?? {}
  }

  /** Returns each slot's share of its set's messages, for the sets that this node leads. */
  slotSharesOf(nodeId: string): Figures {
    return this.#slotShares.get(nodeId) ?? {}
  }

  async #fetchNode(control: ClusterControl, id: string): Promise<void> {
    this.#fetching.add(id)
    // If a node's clock was set back, its newest point may lie in the future.
    const afterMs = Math.min(this.#newest.get(id)?.atMs ?? 0, Date.now() + 60_000)
    const asked = control.node(id).calls.readHistory({ afterMs })
    // A node that is unresponsive, or too old to support the call, has no new points.
    const { points, slotShares } = await asked.catch(() => ({ points: [], slotShares: {} }))
    this.#slotShares.set(id, slotShares)
    this.#fetching.delete(id)
    for (const point of points) {
      const sums = this.#points.get(point.atMs) ?? {}
      for (const [name, value] of Object.entries(point.values)) {
        const before = sums[name] ?? 0
        sums[name] = /^epoch$|^\w+Share$/.test(name) ? Math.max(before, value) : before + value
      }
      this.#points.set(point.atMs, sums)
      this.#newest.set(id, point)
    }
  }
}

/**
 * A quantile of ack latency, interpolated within its bucket as Prometheus does. Undefined without
 * messages.
 * @param of `ack` for the messages of clients, and `apiAck` for those of the server API.
 */
export function ackQuantileMs(
  values: Figures,
  share: number,
  of: 'ack' | 'apiAck' = 'ack'
): number | undefined {
  const counts = ackBoundsMs.map(bound => values[`${of}/${bound}`] ?? 0)
  let rest = share * counts.reduce((sum, count) => sum + count, 0)
  for (const [i, count] of counts.entries()) {
    const lowerMs = ackBoundsMs[i - 1] ?? 0
    if (count > 0 && rest <= count) return lowerMs + ((ackBoundsMs[i]! - lowerMs) * rest) / count
    rest -= count
  }
  return undefined
}
