/** The table, its views and rules, and the lookup of slots, tenants, zones and feature levels. */

export { explainRoute } from './explain-route.ts'
export {
  clusterVersionOf,
  featureLevels,
  hasLevel,
  highestLevel,
  levelFault,
  mustBeCurrent,
  oldestLevel,
  servingLevel,
  tableLevels
} from './feature-level.ts'
export {
  ancestorsOf,
  channelEpoch,
  chosenHistory,
  familyOf,
  incarnationOf,
  inRepairOrder,
  isProduction,
  modeOf,
  modeTexts,
  mustBeProduction,
  resumptionOf,
  withAncestorsReplaced,
  withReplacement,
  withTakeover
} from './lineage.ts'
export { LinkUse } from './link-use.ts'
export { pinName, pinNames, pinnedSlots, slotsOfPin } from './pins.ts'
export { placementAgainst, placementText, sharedSets, tenantOfSlot } from './placements.ts'
export { appendRuns, assignRuns, ownersOf, runsOf, runsWithin, slotEpochsOf } from './runs.ts'
export { rolledBack, sinkSettings } from './settings-rollback.ts'
export {
  declaredTenants,
  parentSlot,
  rangeOf,
  reserveSlots,
  type SlotSpace,
  slotFamily,
  slotOfKey,
  slotsOfRange,
  slotTotal
} from './slot-of.ts'
export {
  type CanaryRule,
  type ClusterMode,
  type Cutoff,
  type LastRecovery,
  lacksMajority,
  nodesInUse,
  noSettings,
  type Pin,
  type Placement,
  type ProcessEntry,
  type ReplicaEntry,
  type RouterEntry,
  type RoutingTable,
  type SetEntry,
  type Setting,
  type Settings,
  type SlotMove,
  type SlotRange,
  type SlotRun,
  type Split,
  type StableVersion,
  type Tenant,
  type TenantSplit,
  type TransferEntry
} from './table.ts'
export type { TableKeeper } from './table-keeper.ts'
export {
  drainedZonesFault,
  maintenanceLeaseMs,
  movesMax,
  poolIdOf,
  processCount,
  tableFault,
  tableLimits,
  validCanaryRule,
  validId,
  validName,
  validPrefix,
  validProcess,
  validReplica,
  validSettings,
  validStableVersion,
  validTransfer
} from './table-rules.ts'
export type { TableView } from './table-view.ts'
export {
  findTenant,
  hasTenants,
  isSeparatedTenant,
  isSharedBot,
  noTenant,
  sameTenant,
  separatedIdRule,
  separatedPrefixOf,
  type TenantName,
  type Tenants,
  tenantNamed,
  tenantOf,
  tenantOfPrefix,
  tenantRules,
  tenantSeparators,
  tenantUnknown
} from './tenants.ts'
export {
  decisiveZone,
  drainSubject,
  isDrained,
  isDrainedReplica,
  isDrainedService,
  nodeOfZone,
  zoneOfNode
} from './zones.ts'
