/**
 * The gate, exploration and the benchmarks run all cases of slow tests, and other runs a sample.
 * The gate runs every test that imports this module.
 */
export const isLongRun = process.env.RINGSET_RUN !== undefined

/** A release also needs `.ci/run`, so a file that both run may leave its usual cases to that. */
export const isGateRun = process.env.RINGSET_RUN === 'gate'

/** All cases in a long run. Otherwise `count` of them, evenly spaced and always the same. */
export function sample<T>(cases: readonly T[], count: number): readonly T[] {
  if (isLongRun || count >= cases.length) return cases
  return Array.from({ length: count }, (_, i) => cases[Math.floor((i * cases.length) / count)]!)
}
