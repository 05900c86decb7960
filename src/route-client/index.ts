/** The interface of the client that sends a request to the set that owns a name. */

export { findReaders } from './group-readers.ts'
export { HistoryReads } from './history-reads.ts'
export {
  answerAfterRetries,
  carriesMessage,
  forwardedRefusal,
  isOutage,
  isRetriedInTransit,
  refusal,
  slotRefusals
} from './message-refusal.ts'
export { type BackendMessage, OrderedAppends } from './ordered-appends.ts'
export { postSignal } from './post-once.ts'
export { RouteClient } from './route-client.ts'
export { RouteRole } from './route-role.ts'
export type {
  RequestOptions,
  RouteCounters,
  RouteEnv,
  RouteResult,
  RouteTarget
} from './route-types.ts'
export { keyInSet, setsOfPrefix } from './set-keys.ts'
export { outageError } from './set-outages.ts'
export { type SetQuota, SetQuotas } from './set-quotas.ts'
export { UserChanges } from './user-changes.ts'
