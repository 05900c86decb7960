import type { NodeSights } from './cluster-watch.ts'

/** Mean resident memory of a process in the second and in the last quarter of a period. */
export interface MemoryGrowth {
  readonly node: string
  readonly beforeBytes: number
  readonly endBytes: number
}

/**
 * One entry for each process that ran in both quarters, the fastest growing first. The first
 * quarter is ignored, because a new process grows until its first garbage collections.
 */
export function memoryGrowth(
  sights: readonly NodeSights[],
  fromMs: number,
  endMs: number
): MemoryGrowth[] {
  const quarterMs = (endMs - fromMs) / 4
  const grown = sights.flatMap(({ node, memory }) => {
    const beforeBytes = meanOver(memory, fromMs + quarterMs, fromMs + 2 * quarterMs)
    const endBytes = meanOver(memory, endMs - quarterMs, endMs)
    return beforeBytes === null || endBytes === null ? [] : [{ node, beforeBytes, endBytes }]
  })
  return grown.sort((a, b) => b.endBytes / b.beforeBytes - a.endBytes / a.beforeBytes)
}

function meanOver(memory: NodeSights['memory'], fromMs: number, endMs: number): number | null {
  const within = memory.filter(({ atMs }) => atMs >= fromMs && atMs <= endMs)
  if (within.length === 0) return null
  return within.reduce((sum, { rssBytes }) => sum + rssBytes, 0) / within.length
}
