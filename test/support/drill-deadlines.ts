import { outlastsLoad } from '../../src/verify/chaos/report/checks/verdicts.ts'
import type { ReportCheck } from '../../src/verify/chaos/report/report-checks.ts'
import { benchmark } from './benchmark.ts'

/** The checks that wait after the load detect hangs, and `faults` proves that the drill ran. */
const isDeadline = ({ name, timeLimit }: ReportCheck): boolean =>
  timeLimit === true && name !== 'faults' && !outlastsLoad(name)

/**
 * Reports a drill's missed deadlines as a benchmark. Returns the other checks that did not pass.
 */
export function drillProblems(checks: readonly ReportCheck[]): ReportCheck[] {
  const missed = checks.filter(check => check.ok === false && isDeadline(check))
  benchmark(
    ['missed deadlines', ...missed.map(({ detail }) => detail)].join('; '),
    missed.length,
    1
  )
  return checks.filter(check => check.ok !== true && !isDeadline(check))
}
