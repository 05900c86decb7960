/** The interface of the routing table: its format, its rules, and the slot of a name. */

export {
  hasSlot,
  isClosed,
  isClosedTo,
  slotSetOf
} from './access/access-rules.ts'
export {
  type CredentialRefusal,
  credentialRefusal,
  isSignedOut,
  noAccountId,
  refusalError,
  requireCredential,
  requireOpen,
  type UserAccess,
  type UserCredential
} from './access/credentials.ts'
export {
  type ApiKey,
  apiScopes,
  dialScope,
  handlersScope,
  isScope,
  rolesScope,
  smsScope,
  usualScopes,
  validApiKey
} from './api-keys.ts'
export { clusterTagOf, compileTable, emptyTableView } from './compile-table.ts'
export { createTableKeeper } from './create-table-keeper.ts'
export { explainRoute } from './explain-route.ts'
export {
  clusterVersionOf,
  featureLevels,
  hasLevel,
  highestLevel,
  levelFault,
  oldestLevel
} from './feature-level.ts'
export { InstanceChoice } from './handlers/instance-choice.ts'
export { outlineOf } from './handlers/outline.ts'
export { isRejected, serviceOfHandler } from './handlers/rejected-versions.ts'
export { stableChangesMax } from './handlers/stable-changes.ts'
export {
  ancestorsOf,
  familyOf,
  isProduction,
  modeOf,
  modeTexts,
  mustBeProduction,
  resumptionOf,
  withAncestorsReplaced
} from './lineage.ts'
export { LinkUse } from './link-use.ts'
export { pinName, pinNames, pinnedSlots, slotsOfPin } from './pins.ts'
export { targetOwners } from './ring/ring.ts'
export { assignRuns, ownersOf, runsOf } from './runs.ts'
export { SharedTables } from './shared-tables.ts'
export {
  declaredTenants,
  reserveSlots,
  type SlotSpace,
  slotFamily,
  slotOfKey,
  slotsOfRange,
  slotTotal,
  tenantOf
} from './slot-of.ts'
export {
  type ClusterMode,
  type GreyRule,
  nodesInUse,
  type Pin,
  type ProcessEntry,
  type ReplicaEntry,
  type RouterEntry,
  type RoutingTable,
  type SetEntry,
  type Setting,
  type Settings,
  type SlotMove,
  type SlotRange,
  type StableVersion,
  type Tenant,
  type TenantSplit,
  type TransferEntry
} from './table.ts'
export { decodeTable, encodeTable, peekTable } from './table-codec.ts'
export { isDelta } from './table-delta.ts'
export type { TableKeeper } from './table-keeper.ts'
export {
  poolIdOf,
  tableLimits,
  validGreyRule,
  validId,
  validPrefix,
  validSettings,
  validStableVersion
} from './table-rules.ts'
export type { TableView } from './table-view.ts'
export { placementAgainst, placementText, sharedSets, tenantOfSlot } from './tenants/placements.ts'
export {
  noTenant,
  sameTenant,
  tenantNamed,
  tenantOfPrefix,
  tenantRules,
  tenantUnknown
} from './tenants.ts'
export { decisiveZone, isDrained, isDrainedReplica } from './zones.ts'
