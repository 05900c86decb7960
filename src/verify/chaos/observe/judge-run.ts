import { RingsetError } from '@ringset/base'
import type { JudgeName } from '../../check/check.ts'
import type { HistoryRecorder } from '../../traffic/history-recorder.ts'
import type { RunFacts } from '../report/report-checks.ts'
import type { Scenario } from '../scenario.ts'

/** The checks that do not apply. A set that is rolled back reuses its terms and routes. */
export function unjudgedIn({ faults }: Scenario, hasMoves: boolean): JudgeName[] {
  const ofRaft = faults.some(fault => fault.do === 'rollBack')
    ? (['terms', 'leaders', 'presence'] as const)
    : []
  return [...(hasMoves ? [] : (['ownership'] as const)), ...ofRaft]
}

/**
 * Checks the history of a drill. If the cluster has returned a value that no check can read, such
 * as a negative msgid, that is a result of the drill and not an error.
 */
export function judgeRun(
  history: HistoryRecorder,
  without: readonly JudgeName[]
): Pick<RunFacts, 'judgement' | 'invalid'> {
  try {
    return { judgement: history.judge(without) }
  } catch (error) {
    if (!(error instanceof RingsetError) || error.code !== 'HISTORY_INVALID') throw error
    const judgement = { verdict: 'fail', checks: [], lines: 0, ignored: {} } as const
    return { judgement, invalid: error.message }
  }
}
