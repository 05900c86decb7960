/**
 * What browsers cannot use: permissions, hooks, handler runs, scheduled messages, tracing, content
 * as JSON, and the list of all collections.
 */

export { type Confinement, clientScopes, confine, confinedPrefixOf } from '../confinement.ts'
export { withBase64 } from '../content/content-json.ts'
export { hopFolderVariable, type MessageHop, messageHops } from '../content/message-hop.ts'
export { guestLimits } from '../guests/guest-kinds.ts'
export {
  type GuestScope,
  mayWatch,
  presenceQuestion,
  scopeQuestion,
  scopeRefusal,
  withinScope
} from '../guests/guest-rules.ts'
export {
  type EndpointFacts,
  type Handle,
  HandlerRuns,
  type InstanceReport,
  offerMs,
  plainResult,
  type RunResult
} from '../handlers/handler-runs.ts'
export {
  type FieldText,
  type Hook,
  HookCalls,
  type HookedField,
  type HookedMessage,
  type HookVerdict,
  messageOfField,
  type Rewrite
} from '../hook.ts'
export { authorize, hidesGroup, revealsGroup } from '../permissions.ts'
export {
  atQuotaOf,
  collections,
  mayUseRecord,
  quotaOf,
  withoutSecrets
} from '../records/collections.ts'
export {
  joinParts,
  partsPrefix,
  type ScheduledRecord,
  scheduleLimits,
  scheduleRecords
} from '../records/schedule-records.ts'
export {
  holdsPermissions,
  keyStampsIn,
  type Permission,
  permissionsIn,
  type RecordFields,
  type RecordPlace,
  recordChanges,
  type SecretField,
  secretFields,
  solePasswordPath,
  subjectOfSecret
} from '../revocations/record-permissions.ts'
