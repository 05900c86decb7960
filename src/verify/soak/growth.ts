import type { HeapCensus } from './heap-census.ts'
/** The size of one node at one time. */
export interface NodeSize extends HeapCensus {
  readonly descriptors: number
}

/** How one quantity has developed. */
export interface Series {
  /** `heap`, `descriptors`, `timers`, `listeners`, or a holder: see `HeapCensus`. */
  readonly name: string
  readonly unit: 'bytes' | 'count'
  readonly values: readonly number[]
  readonly isGrowing: boolean
  /** For a holder that fills slowly by design: what limits it. It does not fail the soak. */
  readonly bound?: string | undefined
}

/** A leak of 100 bytes exceeds this after 330 connections or requests. */
const holderToleranceBytes = 32 * 1_024
const heapToleranceBytes = 1_024 * 1_024
const countTolerance = 30

/** The holders that reach their limit only after longer than a soak. */
const bounds: readonly (readonly [holder: RegExp, bound: string])[] = [
  [/RouteCloser\.#recent/, '10,000 closed routes of each gateway'],
  [/KeptTables\.#tables|> partsOf$/, '64 earlier routing tables'],
  [/GroupLog\.#records/, 'the 10,000 entries that a log keeps for slow followers'],
  [/History\.#points/, 'the time span of the charts'],
  [/> Chains\.#\w+$/, 'the length of the change log'],
  [/> texts$/, 'the fixed size of the cache of short texts'],
  [/ReadAhead\.#(young|old)$/, '1 MiB of prefetched rows'],
  [/RecentKeys\.#runs$/, "the keys in LevelDB's write buffers"],
  [/\.young$|Table\.#old$|Dedup\.#old$/, '`storage.cacheBytes`']
]

/**
 * Whether each third of the values lies above the one before, and the last by more than the
 * tolerance above the first. Noise, a single step and a cache that has filled do not count.
 */
export function isGrowing(values: readonly number[], tolerance: number): boolean {
  const third = Math.floor(values.length / 3)
  const parts = [values.slice(0, third), values.slice(third, -third), values.slice(-third)]
  // Temporary objects only add to a size, so the minimum has the least noise.
  const [first, middle, last] = parts.map(part => Math.min(...part)) as [number, number, number]
  return last - first > tolerance && Math.min(middle - first, last - middle) > (last - first) / 5
}

/**
 * Whether at most a tenth of all pairs of values fall, as in the Mann–Kendall test. Among thousands
 * of holders, some that merely fluctuate would pass `isGrowing` by chance.
 */
export function isNearlySorted(values: readonly number[]): boolean {
  const falls = values.flatMap((earlier, i) => values.slice(i + 1).map(later => later < earlier))
  return falls.filter(Boolean).length <= falls.length / 10
}

/** The totals of a node, and each holder that grows. @param sizes at least three, oldest first. */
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
  const boundOf = (holder: string) => bounds.find(([pattern]) => pattern.test(holder))?.[1]
  const unboundedBytes = ({ holders }: NodeSize): number =>
    [...holders].reduce((sum, [holder, sizeBytes]) => sum + (boundOf(holder) ? 0 : sizeBytes), 0)
  const holders = [...sizes.at(-1)!.holders.keys()]
    .map(name => series(name, 'bytes', holderToleranceBytes, size => size.holders.get(name) ?? 0))
    .filter(one => one.isGrowing && isNearlySorted(one.values))
  return [
    series('heap', 'bytes', heapToleranceBytes, unboundedBytes),
    ...(['descriptors', 'timers', 'listeners'] as const).map(name =>
      series(name, 'count', countTolerance, size => size[name])
    ),
    ...holders.map(one => ({ ...one, bound: boundOf(one.name) }))
  ]
}
