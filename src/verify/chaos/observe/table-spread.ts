import type { EpochChange, NodeSights } from './cluster-watch.ts'

/** How long a routing table took to reach all processes. */
export interface TableSpread {
  readonly epoch: number
  /** The time from the first process receiving it to the last, or null if any process timed out. */
  readonly ms: number | null
  /** The last node to receive the table, or one that did not. */
  readonly node: string
}

/**
 * One entry for each new routing table. Considers only processes that were running before it was
 * published and responded until they had the table or `patienceMs` had passed. Polling can make a
 * table appear late by one interval.
 * @param patienceMs timeout for a process to receive the table. Processes that are unresponsive for
 *   this long are ignored.
 */
export function tableSpreads(
  epochs: readonly EpochChange[],
  sights: readonly NodeSights[],
  patienceMs: number
): TableSpread[] {
  const next = sights.map(() => 0)
  return epochs.map(({ atMs, epoch }) => {
    let ms: number | null = 0
    let last = ''
    for (const [i, { node, epochs: seen, lastMs }] of sights.entries()) {
      const first = seen[0]
      if (first === undefined || first.atMs > atMs) continue
      while (next[i]! < seen.length && seen[next[i]!]!.epoch < epoch) next[i]!++
      const had = seen[next[i]!]
      const waitedMs = (had?.atMs ?? lastMs) - atMs
      if (had === undefined && waitedMs < patienceMs) continue
      if (had !== undefined && had.atMs - Math.max(had.beforeMs, atMs) > patienceMs) continue
      if (ms === null || (had !== undefined && waitedMs <= ms)) continue
      ms = had === undefined ? null : waitedMs
      last = node
    }
    return { epoch, ms, node: last }
  })
}
