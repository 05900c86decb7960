/** Changes to a running cluster: sets, slots, replicas, keys and zones. */

export {
  type CanaryLogic,
  CanaryOperator,
  type CanaryReport,
  type RuleView
} from '../operators/canary-operator.ts'
export { type KeyChange, KeyOperator, keyNameOrId } from '../operators/key-operator.ts'
export { bytesOf, type PlannedMove, usualMs } from '../operators/move-sizes.ts'
export {
  type Pinned,
  PinOperator,
  type PinReport,
  type PinView
} from '../operators/pin-operator.ts'
export {
  arbiterGroup,
  type ChangeReport,
  type ComparisonReport,
  type HandOverReport,
  type PlacedReplica,
  ReplicaOperator
} from '../operators/replica-operator.ts'
export { type CarriedSlots, SetOperator, type SetWork } from '../operators/set-operator.ts'
export {
  type Overrides,
  type SettingsChange,
  SettingsOperator,
  withoutSettings
} from '../operators/settings-operator.ts'
export { readSlots, slotsText } from '../operators/slot-list.ts'
export {
  type AbortReport,
  batchesAtOnce,
  type CarryOptions,
  type MovePace,
  type MoveProgress,
  type MoveReport,
  SlotOperator,
  targetsOf
} from '../operators/slot-operator.ts'
export { type Adoption, formerTable, watchAdoptions } from '../operators/table-history.ts'
export type { TenantView } from '../operators/tenant-operator.ts'
export {
  TenantOperator,
  type TenantPlace,
  type TenantPlan,
  type TenantReport
} from '../operators/tenant-operator.ts'
export { TraceOperator, type UserTrace } from '../operators/trace-operator.ts'
export {
  type DrainProgress,
  type DrainReport,
  secondsSince,
  TransferOperator
} from '../operators/transfer-operator.ts'
export type { DrainPlan } from '../zones/drain-plan.ts'
export { neededError, ZoneOperator, type ZoneReport } from '../zones/zone-operator.ts'
