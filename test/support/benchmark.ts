import { expect } from 'vitest'

/** `npm run test:long -- bench` runs every test that imports this module, one at a time. */
export const isBenchmarkRun = process.env.RINGSET_RUN === 'bench'

/**
 * Reports a figure that depends on the speed of the machine, as a ratio to its target. A ratio of 1
 * or more fails the benchmark run. All other runs ignore the figure.
 */
export function benchmark(name: string, measured: number, target: number): void {
  if (!isBenchmarkRun) return
  const ratio = (measured / target).toFixed(2)
  console.log(`ratio ${ratio}: ${name} (${Math.round(measured)} of ${Math.round(target)})`)
  expect.soft(measured, name).toBeLessThan(target)
}
