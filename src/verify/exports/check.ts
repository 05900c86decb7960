/** The history checker and message tracing. */

export { type Judgement, type JudgeName, judge, judgeNames } from '../check/check.ts'
export { type HistoryLine, parseHistory } from '../check/history.ts'
export { follow } from '../follow/follow.ts'
export type { Recording, Step } from '../follow/journey.ts'
