/** The interface of the operations that change a running cluster through its arbiters. */

export {
  type ArbiterRecoveryPlan,
  planArbiterRecovery,
  recoverArbiters
} from './arbiter-recovery.ts'
export { type GreyLogic, GreyOperator, type GreyReport, type RuleView } from './grey-operator.ts'
export { type KeyChange, KeyOperator } from './key-operator.ts'
export { bytesOf, type PlannedMove, usualMs } from './move-sizes.ts'
export { type Pinned, PinOperator, type PinReport, type PinView } from './pin-operator.ts'
export {
  arbiterGroup,
  type ChangeReport,
  type HandOverReport,
  type PlacedReplica,
  ReplicaOperator
} from './replica-operator.ts'
export { ResumeOperator, type ResumePlan } from './resume-operator.ts'
export { arbiterOrderOf, type GroupPlan, planResume, resumeOrderOf } from './resume-plan.ts'
export { type CarriedSlots, SetOperator, type SetWork } from './set-operator.ts'
export { isBeyond, type LogEnd, type RecoveryPlan } from './set-recovery.ts'
export { type SettingsChange, SettingsOperator, type SettingsVersion } from './settings-operator.ts'
export { readSlots, slotsText } from './slot-list.ts'
export {
  type AbortReport,
  batchesAtOnce,
  type CarryOptions,
  type MovePace,
  type MoveProgress,
  type MoveReport,
  SlotOperator,
  slotsAtOnce
} from './slot-operator.ts'
export { type Adoption, formerTable, watchAdoptions } from './table-history.ts'
export {
  TenantOperator,
  type TenantPlace,
  type TenantPlan,
  type TenantReport
} from './tenant-operator.ts'
export { TraceOperator, type UserTrace } from './trace-operator.ts'
export {
  type DrainProgress,
  type DrainReport,
  secondsSince,
  TransferOperator
} from './transfer-operator.ts'
