/** The steps of a restore or a recovery that the simulation also runs. */

export { replacedRows } from '../backup/restore-backup.ts'
export { withNodesOf } from '../backup/restored-table.ts'
export { exportDropped, SessionComparison } from '../recovery/dropped-messages.ts'
export {
  arbiterCommandOf,
  planResume,
  type ResumePlan,
  resumeCommandOf
} from '../recovery/resume-plan.ts'
