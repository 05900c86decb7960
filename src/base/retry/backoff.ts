/**
 * Exponential backoff: `firstMs`, doubled for each earlier failure, and at most `maxMs`.
 * @param failures 0 for the first delay.
 */
export const backoffMs = (
  failures: number,
  firstMs: number,
  maxMs = Number.POSITIVE_INFINITY
): number => Math.min(firstMs * 2 ** Math.min(failures, 32), maxMs)

/**
 * Returns 50% to 100% of a delay, so that callers that failed together do not retry together.
 * @param random a uniform random number in [0, 1).
 */
export const withJitter = (delayMs: number, random: number): number => delayMs * (0.5 + random / 2)
