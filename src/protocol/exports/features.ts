/**
 * The formats and rules of calls, handlers, profiles, push notifications, search and statistics.
 */

export { type CallStep, callStepOf, callTypePrefix } from '../calls/call-messages.ts'
export {
  type CallInfo,
  type CallKind,
  type CallMember,
  type CallStatus,
  type CallUpdate,
  callKinds,
  callLimits,
  type EndReason,
  endReasons,
  type IceServer,
  type Ingest,
  type MediaState,
  roomPlacePrefix,
  type SignallingChunk,
  streamAnnouncement
} from '../calls/call-types.ts'
export { handlerLimits, isHandlerName, isHandlerReason } from '../handlers/handler-kinds.ts'
export { type HandlerOutcome, handlerOutcomes } from '../handlers/handler-outcomes.ts'
export { dataShape, exactJson, exactValue, resultShape } from '../handlers/handler-values.ts'
export type { RecordRequest } from '../handlers/request-record.ts'
export {
  type Notification,
  type NotificationRef,
  notificationFields,
  notificationLimits
} from '../push/notification-kinds.ts'
export {
  isCrowded,
  levelInForce,
  type NotifyLevel,
  notifiedCount,
  notifiedReplies,
  notifyLevels
} from '../push/notify-level.ts'
export type { PushPayload } from '../push/payload.ts'
export { isQuiet, type QuietHours, type Weekday, weekdays } from '../push/quiet-hours.ts'
export type { Feature, OpenGroup, OwnProfile, Profile, ProfileChange } from '../records/profile.ts'
export { formerNameWords } from '../search/former-terms.ts'
export { addMessageKeys, keyBits, queryKeys, replacedKey } from '../search/index-keys.ts'
export {
  compare,
  parsePlace,
  placeBefore,
  placeMsMax,
  placeText,
  type SearchPosition
} from '../search/position.ts'
export { nameWords, termsOf, wordsOf } from '../search/terms.ts'
export { messageKeys, SearchQuery } from '../search/words.ts'
export {
  countedDays,
  type DayCounts,
  dayOf,
  type GatewayReport,
  type PartitionConnections,
  partitionOf,
  partitionsOf,
  type SetStats,
  tenantPartition
} from '../statistics/set-stats.ts'
export { sketchError, UserSketch } from '../statistics/user-sketch.ts'
