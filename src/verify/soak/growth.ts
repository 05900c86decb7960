import type { HeapCensus } from './heap-census.ts'
/** The size of one node at one time. */
export interface NodeSize extends HeapCensus {
  readonly descriptors: number
}

/** How one metric changed over time. */
export interface Series {
  /** `heap`, `descriptors`, `timers`, `listeners`, a retainer from `HeapCensus`, or a buffer. */
  readonly name: string
  readonly unit: 'bytes' | 'count'
  readonly values: readonly number[]
  readonly isGrowing: boolean
  /** The maximum size, for retainers that are designed to fill slowly. */
  readonly ceilingBytes?: number
}

/**
 * The growth tolerated per retainer. A 100-byte leak exceeds it after 330 connections or requests.
 */
const holderToleranceBytes = 32 * 1_024
const heapToleranceBytes = 1_024 * 1_024
const countTolerance = 30

const kib = 1_024
const mib = 1_024 * kib

/** The `storage.cacheBytes` setting of a soak. The smallest caches fill during the warm-up. */
export const cacheBytes = 8 * mib
/**
 * Each node of a soak has a gateway and a router of both sets, and an arbiter. It has seven gRPC
 * connections, and a few more while one replaces another.
 */
const perNode = { gateways: 2, routers: 2, replicas: 3, grpcConnections: 10 }

/**
 * Buffers that take longer than a soak test to reach their limit. A ceiling covers all matching
 * retainers in a node. It is the number of buffers, times the limit of each, times the heap that
 * one unit of the limit may take. The limits are not imported, so that raising one fails the soak.
 */
const buffers: readonly (readonly [name: string, holder: RegExp, ceilingBytes: number])[] = [
  ['closed routes', /RouteCloser\.#recent/, perNode.gateways * 10_000 * 512],
  ['earlier routing tables', /KeptTables\.#tables|> partsOf$/, 64 * 64 * kib],
  // A log keeps 10,000 entries for slow followers, and only their positions are in memory.
  ['Raft log index', /RaftGroupLog\.#records/, perNode.replicas * 10_000 * 256],
  // Each router has two rings of 1,024 changes.
  ['unsent changes', /UnsentChanges\.#recent/, perNode.routers * 2 * 1_024 * kib],
  ['chart points', /History\.#points/, 720 * 4 * kib],
  // Each call adds its timeout and date to the HPACK tables. A connection ends up at 41 KiB.
  ['HTTP/2 header tables', /^nghttp2$/, perNode.grpcConnections * 48 * kib],
  ['change index', /> Chains\.#\w+$/, perNode.routers * 512 * 1_024 * 96],
  ['cache of short texts', /> texts$/, 8_192 * 128],
  ['prefetched rows', /ReadAhead\.#(young|old)$/, perNode.replicas * mib * 2],
  // Up to eight write buffers of 16 MiB, with a hash of 16 bytes for a row of 64 bytes.
  ['recently written keys', /RecentKeys\.#runs$/, ((8 * 16 * mib) / 64) * 16],
  // They grow with the data on disk, by less than 1 MiB an hour. Their own limit is far higher.
  ['indexes of table files', /IndexCache\.#cached|TableIndex\.#/, 32 * mib],
  ['row caches', /\.young$|Table\.#old$|Dedup\.#old$/, cacheBytes * 2]
]

/**
 * Whether the values grow from each third of the series to the next, and by more than the tolerance
 * overall. Noise, a single step and a cache that has filled do not count.
 */
export function isGrowing(values: readonly number[], tolerance: number): boolean {
  const third = Math.floor(values.length / 3)
  const parts = [values.slice(0, third), values.slice(third, -third), values.slice(-third)]
  // Use the minimum, which has the least noise because temporary objects only add to a size.
  const [first, middle, last] = parts.map(part => Math.min(...part)) as [number, number, number]
  return last - first > tolerance && Math.min(middle - first, last - middle) > (last - first) / 5
}

/**
 * Whether at most a tenth of all pairs of values decrease, as in the Mann–Kendall test. Among
 * thousands of retainers, some that merely fluctuate would pass `isGrowing` by chance.
 */
export function isNearlySorted(values: readonly number[]): boolean {
  const falls = values.flatMap((earlier, i) => values.slice(i + 1).map(later => later < earlier))
  return falls.filter(Boolean).length <= falls.length / 10
}

/** Counts follow the connections that happen to be open, so a trend must exceed that noise. */
function endsAboveStart(values: readonly number[]): boolean {
  const third = Math.floor(values.length / 3)
  return Math.min(...values.slice(-third)) > Math.max(...values.slice(0, third))
}

/**
 * Returns the series for a node's totals, its buffers, and any other retainer that grows.
 * @param sizes at least three measurements, oldest first.
 */
export function seriesOf(sizes: readonly NodeSize[]): Series[] {
  const series = (
    name: string,
    unit: Series['unit'],
    tolerance: number,
    read: (size: NodeSize) => number
  ) => {
    const values = sizes.map(read)
    return { name, unit, values, isGrowing: isGrowing(values, tolerance) }
  }
  const bufferOf = (holder: string) => buffers.find(([, pattern]) => pattern.test(holder))?.[0]
  const bytesIn =
    (buffer: string | undefined) =>
    ({ holders }: NodeSize): number =>
      [...holders].reduce(
        (sum, [holder, bytes]) => sum + (bufferOf(holder) === buffer ? bytes : 0),
        0
      )
  const holders = [...sizes.at(-1)!.holders.keys()]
    .filter(name => bufferOf(name) === undefined)
    .map(name => series(name, 'bytes', holderToleranceBytes, size => size.holders.get(name) ?? 0))
    .filter(one => one.isGrowing && isNearlySorted(one.values))
  return [
    series('heap', 'bytes', heapToleranceBytes, bytesIn(undefined)),
    ...(['descriptors', 'timers', 'listeners'] as const)
      .map(name => series(name, 'count', countTolerance, size => size[name]))
      .map(one => ({ ...one, isGrowing: one.isGrowing && endsAboveStart(one.values) })),
    ...buffers.map(([name, , ceilingBytes]) => ({
      ...series(name, 'bytes', holderToleranceBytes, bytesIn(name)),
      ceilingBytes
    })),
    ...holders
  ]
}

/** Why a series fails the soak; undefined if it passes. */
export function problemOf({
  name,
  unit,
  values,
  isGrowing,
  ceilingBytes
}: Series): string | undefined {
  if (ceilingBytes === undefined) {
    const grown = `${name} grew from ${values[0]} to ${values.at(-1)}`
    return isGrowing ? `${grown}${unit === 'bytes' ? ' bytes' : ''}` : undefined
  }
  const peakBytes = Math.max(...values)
  if (peakBytes <= ceilingBytes) return undefined
  return `${name} took ${peakBytes} bytes; the ceiling is ${ceilingBytes}`
}
