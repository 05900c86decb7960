import { RingsetError } from '@ringset/base'
import { subsetsToTry } from '../check/delta-debugging.ts'
import { isFailure } from './report/checks/verdicts.ts'
import type { ChaosReport } from './report/report.ts'
import { byImportance } from './report/report-words.ts'
import type { Scenario } from './scenario.ts'

/** Each attempt is a complete drill, of a minute or two. */
const runsMax = 40
/** How long the load of a shortened scenario continues after its last fault. */
const marginSeconds = 5

type Result = Pick<ChaosReport, 'verdict' | 'safety' | 'time' | 'checks'>

export interface ShrinkOptions {
  /** Runs a drill with the same seed. */
  run(scenario: Scenario): Promise<Result>
  /** Ends the search with the smallest scenario so far. */
  readonly signal: AbortSignal
  onAttempt(scenario: Scenario, isReproduced: boolean): void
}

export interface ShrunkDrill {
  /** The smallest scenario that failed. */
  readonly scenario: Scenario
  /** The check that it fails. */
  readonly check: string
  readonly runs: number
  /** False if the search was interrupted or used all its runs. */
  readonly isComplete: boolean
}

/**
 * Searches for the fewest faults with which the most important failed check still fails, and then
 * shortens the load. Real processes never run the same way twice, so a fault may stay only because
 * the failure did not recur without it.
 * @param failed the result of `failing`, with the verdict `fail`.
 */
export async function shrinkDrill(
  failing: Scenario,
  failed: Result,
  { run, signal, onAttempt }: ShrinkOptions
): Promise<ShrunkDrill> {
  const failuresOf = (result: Result) => result.checks.filter(one => isFailure(one, result))
  const check = byImportance(failuresOf(failed))[0]!.name
  let scenario = failing
  let runs = 0
  const mayRun = (): boolean => runs < runsMax && !signal.aborted
  const attempt = async (smaller: Scenario): Promise<boolean> => {
    runs++
    const result = await run(smaller).catch(error => {
      // A drill that cannot run reproduces nothing.
      if (!(error instanceof RingsetError)) throw error
    })
    const isReproduced = !!result && failuresOf(result).some(({ name }) => name === check)
    if (isReproduced) scenario = smaller
    if (!signal.aborted) onAttempt(smaller, isReproduced)
    return isReproduced
  }
  const subsets = subsetsToTry(failing.faults)
  let next = subsets.next()
  while (!next.done && mayRun()) {
    next = subsets.next(await attempt({ ...failing, faults: next.value }))
  }
  const seconds = lastFaultEndSeconds(scenario) + marginSeconds
  if (seconds < scenario.seconds && mayRun()) {
    await attempt({ ...scenario, seconds, leastSeconds: undefined })
  }
  return { scenario, check, runs, isComplete: next.done === true && !signal.aborted }
}

function lastFaultEndSeconds({ faults }: Scenario): number {
  const ends = faults.map(({ at = 0, every, seconds }) => (every ? Infinity : at + seconds))
  return Math.max(0, ...ends)
}
