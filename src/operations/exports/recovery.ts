/** The repair of groups that have diverged or lost their majority. */

export type { ArbiterRecoveryPlan } from '../recovery/arbiter-recovery.ts'
export {
  type Choices,
  closedGroupsOf,
  groupName,
  isDamaged,
  survivorsOf
} from '../recovery/diagnosis.ts'
export { Recovery, type RepairPlan } from '../recovery/recovery.ts'
