/** The interface of the protocol: packets, sessions, and the content of messages. */

export { arbitersOf } from './announcer.ts'
export { type CallStep, callStepOf, callTypePrefix } from './calls/call-messages.ts'
export {
  type CallInfo,
  type CallKind,
  type CallStatus,
  type CallUpdate,
  callLimits,
  type EndReason,
  type IceServer,
  type Ingest,
  type MediaState,
  roomPlacePrefix,
  type SignallingChunk,
  streamAnnouncement
} from './calls/call-types.ts'
export { type CarryMode, TableCarrier } from './carrier.ts'
export type { ClientEvents, ClientLinks, TransferRole } from './client-links.ts'
export { fileIdsOf } from './content/attachments.ts'
export {
  contentHeader,
  contentLimits,
  type Decoded,
  decodeBody,
  type Encoded,
  encodeBody,
  packLimits,
  readableText,
  workOfDecoding
} from './content/content.ts'
export { withBase64 } from './content/content-json.ts'
export type {
  Attachment,
  Body,
  Content,
  LinkPreview,
  MessageType
} from './content/content-types.ts'
export { messageTypes } from './content/message-check.ts'
export { hopFolderVariable, type MessageHop, messageHops } from './content/message-hop.ts'
export { sentTypes, typeNumbers } from './content/message-types.ts'
export { type MessageRef, type Scheduled, scheduleNotices } from './content/schedule-types.ts'
export { decodeMessage, encodeMessage, isRecalled } from './content/stored-message.ts'
export { omitsContent, summaryIn, summaryMessage } from './content/summary.ts'
export type { DeviceClass } from './device-class.ts'
export {
  arbiterEndpoint,
  balancerEndpoint,
  directoryEndpoint,
  type EndpointId,
  endpointOf,
  isFrom,
  isHttpEndpoint,
  logicEndpoint,
  observerEndpoint,
  pushEndpoint,
  routerEndpoint,
  transferEndpoint
} from './endpoint.ts'
export {
  breakAt,
  breakMessage,
  eraMessages,
  isBreak,
  isGap,
  isMissedRange,
  isNext,
  lastBefore,
  messagesIn,
  missedRange,
  ordinalOf
} from './eras.ts'
export { checkedFilesMax, fileIdPattern, fileLimits, isFileId } from './files.ts'
export type { GroupSettings } from './group-settings.ts'
export { defaultGroupSettings, groupChoiceFacts, mapChoices, readersOf } from './group-settings.ts'
export { guestLimits } from './guests/guest-kinds.ts'
export { type GuestScope, scopeQuestion, scopeRefusal, withinScope } from './guests/guest-rules.ts'
export { handlerLimits, isHandlerReason } from './handlers/handler-kinds.ts'
export { type HandlerOutcome, handlerOutcomes } from './handlers/handler-outcomes.ts'
export {
  type EndpointFacts,
  type Handle,
  HandlerRuns,
  offerMs,
  plainResult,
  type RunResult
} from './handlers/handler-runs.ts'
export { exactJson, exactValue, resultShape } from './handlers/handler-values.ts'
export type { RecordRequest } from './handlers/request-record.ts'
export {
  type FieldText,
  type Hook,
  HookCalls,
  type HookedField,
  type HookedMessage,
  type HookVerdict,
  messageOfField
} from './hook.ts'
export { firstKeyId } from './message-key.ts'
export { defaultWindow } from './message-order.ts'
export { Observer } from './observer.ts'
export { clientErrorCodes } from './packets/client-errors.ts'
export { chosenLevel, conversationLimits, type ThreadLink } from './packets/conversation-layouts.ts'
export {
  type EventFact,
  type EventOutcome,
  eventLimits,
  type JournalEvent,
  type SetAsideAction,
  type SetAsideEvent,
  type SinkProgress,
  type SlotPosition
} from './packets/event-kinds.ts'
export {
  decodeFrame,
  encodeFrame,
  type Frame,
  FrameReader,
  headerBytes,
  linkIndex
} from './packets/frame.ts'
export {
  blankChange,
  decodeGroupEvent,
  encodeGroupEvent,
  type GroupChange,
  type GroupMember,
  type GroupRole,
  groupLimits
} from './packets/group-layouts.ts'
export {
  type AnswerKind,
  type KindName,
  kinds,
  type PayloadOf,
  type RequestKind,
  type RequestWith,
  requestsWith
} from './packets/kinds.ts'
export {
  type Cursor,
  type HistoryPage,
  hardLimits,
  type LeaderHint,
  type Message,
  type Page,
  type Position,
  type ReadState,
  type Route,
  type Signal,
  signalPieceBytes,
  signInLimits,
  type UserChange,
  type Visibility
} from './packets/layouts.ts'
export {
  headerLimits,
  isContent,
  isSummary,
  type MessageHeader,
  messageBytes,
  messageKinds,
  plainHeader
} from './packets/message-header.ts'
export {
  answer,
  errorPayload,
  isUrgent,
  noSlot,
  type Packet,
  packet,
  priorities
} from './packets/packet.ts'
export {
  erasureTask,
  parseRecordKey,
  type RecordChange,
  recordLimits,
  type StoredRecord,
  scopePrefix
} from './packets/record-kinds.ts'
export {
  type Disappearance,
  disappearance,
  disappearanceIn,
  expiry,
  expiryIn,
  hasDisappeared,
  policyIn,
  type RetentionPolicy,
  type SessionExtent
} from './packets/retention-kinds.ts'
export { type RoomMessage, roomLimits, roomName } from './packets/room-kinds.ts'
export { namesPage, searchLimits, userDataPage } from './packets/user-data-kinds.ts'
export {
  type Notification,
  type NotificationRef,
  notificationLimits
} from './push/notification-kinds.ts'
export { type NotifyLevel, notifyLevels } from './push/notify-level.ts'
export type { PushPayload } from './push/payload.ts'
export { isQuiet, type Weekday, weekdays } from './push/quiet-hours.ts'
export type { Role, RoleEnv } from './role.ts'
export { checkRoom, checkRoomMessage } from './room.ts'
export { normalized } from './search/normal-form.ts'
export { messageKeys, nameWords } from './search/words.ts'
export {
  botSuffix,
  checkUid,
  escapeUid,
  groupSession,
  isBotUid,
  isGroup,
  isUid,
  namesOfSession,
  p2pSession,
  parseSession,
  peerOf,
  positionOf,
  readSession
} from './session.ts'
export { isInShare, wholeShare } from './share.ts'
export {
  dayOf,
  type GatewayReport,
  partitionOf,
  partitionsOf,
  type SetFigures
} from './statistics/set-figures.ts'
export { sketchError, UserSketch } from './statistics/user-sketch.ts'
export { type Policies, policyFor, stricterJournal, stricterPolicy } from './stricter-limits.ts'
export { guestOrigin, isGuestOrigin, issuedGuestOrigin } from './table/access/credentials.ts'
export { stallMs, TickPlan } from './tick-plan.ts'
export {
  claimedUid,
  readUid,
  tokenLayout
} from './token-claim.ts'
export { batchLimits, batchShare } from './work/batch-sizes.ts'
export { afterEffect, noteEffect } from './work/effects.ts'
export { EmptySlots } from './work/empty-slots.ts'
export { admitJson, checkShape, type ShapeLimits } from './work/json-shape.ts'
export { type Effect, prices, type WorkMeter, workOfValue } from './work/work.ts'
