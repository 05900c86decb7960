/**
 * The gate, exploration and the benchmarks run all cases of slow tests, and other runs a sample.
 * The gate runs every test that imports this module.
 */
export const isLongRun = process.env.RINGSET_RUN !== undefined

/**
 * The number of seeds or steps of a random test. Further ones add no kind of case, so the gate
 * leaves most of them to the exploration.
 */
export function repetitions(counts: { usual: number; gate: number; explore: number }): number {
  if (!isLongRun) return counts.usual
  return process.env.RINGSET_RUN === 'explore' ? counts.explore : counts.gate
}

/** All cases in a long run. Otherwise `count` of them, evenly spaced and always the same. */
export function sample<T>(cases: readonly T[], count: number): readonly T[] {
  if (isLongRun || count >= cases.length) return cases
  return Array.from({ length: count }, (_, i) => cases[Math.floor((i * cases.length) / count)]!)
}
