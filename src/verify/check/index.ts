/** The interface of the history checker. */

export { type Judgement, type JudgeName, judge, judgeNames } from './check.ts'
export { formatLine, type HistoryLine, parseHistory } from './history.ts'
