/**
 * The seed for a test's random choices. It is fixed, so that a commit always gets the same result,
 * unless RINGSET_SEED is set. Exploration sets it, and runs every test that imports this module.
 */
export function testSeed(fixed = 1): number {
  return Number(process.env.RINGSET_SEED ?? fixed)
}

/** The exploration also runs the cases that only combine those of the gate in further ways. */
export const isExploring = process.env.RINGSET_RUN === 'explore'

/** Further seeds or steps of a random test add no kind of case, so they are for the exploration. */
export function repetitions(counts: { usual: number; explore: number }): number {
  return isExploring ? counts.explore : counts.usual
}

/** All of a test's own seeds in the exploration, and otherwise the first. */
export function someSeeds(seeds: readonly number[]): readonly number[] {
  return isExploring ? seeds : seeds.slice(0, 1)
}
