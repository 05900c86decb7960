/** `npm run test:long` runs all cases of slow tests, and `npm test` a sample of them. */
export const isLongRun = process.env.RINGSET_LONG !== undefined

/** All cases in a long run. Otherwise `count` of them, evenly spaced and always the same. */
export function sample<T>(cases: readonly T[], count: number): readonly T[] {
  if (isLongRun || count >= cases.length) return cases
  return Array.from({ length: count }, (_, i) => cases[Math.floor((i * cases.length) / count)]!)
}

/** Timeout for something that must be fast. Only a long run, on an idle machine, enforces it. */
export function speedLimitMs(limitMs: number): number {
  return isLongRun ? limitMs : Number.POSITIVE_INFINITY
}
