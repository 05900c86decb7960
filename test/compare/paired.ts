import { medianOf } from './median.ts'

/** The ratio of two systems that were measured in the same rounds. */
export interface PairedRatio {
  readonly median: number
  /** Contains the true median with a probability of at least 95 %. Undefined for too few rounds. */
  readonly interval: readonly [low: number, high: number] | undefined
}

/** With fewer rounds, even the lowest and the highest ratio do not reach 95 %. */
export const roundsMin = 6
const errorRate = 0.05

/**
 * Divides round by round, which cancels the drift of the machine. The interval is that of the sign
 * test: each ratio is below the true median with a probability of one half, whatever their
 * distribution is.
 */
export function pairedRatio(own: readonly number[], other: readonly number[]): PairedRatio {
  const ratios = own.map((value, round) => value / other[round]!).sort((a, b) => a - b)
  const rounds = ratios.length
  let interval: PairedRatio['interval']
  let exactly = 0.5 ** rounds
  let atMost = exactly
  // The interval without its `left` lowest and highest ratios misses if at most `left` ratios are
  // on one side of the true median.
  for (let left = 0; 2 * atMost <= errorRate; left++) {
    interval = [ratios[left]!, ratios[rounds - 1 - left]!]
    exactly *= (rounds - left) / (left + 1)
    atMost += exactly
  }
  return { median: medianOf(ratios), interval }
}

/** 1 if the ratio is above 1, -1 if it is below 1, and 0 if the rounds do not tell. */
export function sideOf({ interval }: PairedRatio): -1 | 0 | 1 {
  if (interval === undefined) return 0
  if (interval[0] > 1) return 1
  return interval[1] < 1 ? -1 : 0
}
