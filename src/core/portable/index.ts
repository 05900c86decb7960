/** The part of the basics and the protocol for code that also runs in browsers and React Native. */

export { ByteReader, ByteWriter } from '../base/bytes.ts'
export { Link, LinkedSet } from '../base/collections/linked-set.ts'
export { getOrInsert } from '../base/collections/lookup.ts'
export { Queue } from '../base/collections/queue.ts'
export { SmallMap } from '../base/collections/small-map.ts'
export { type ErrorCode, errorCodeOf, errorCodes } from '../base/error-codes/error-codes.ts'
export { assert, RingsetError } from '../base/errors.ts'
export type { Codec } from '../base/fields.ts'
export { isWebSocket, preferringTcp, withAsciiDomain } from '../base/host-port.ts'
export { parseJson } from '../base/parse-json.ts'
export { platformBytes } from '../base/platform-bytes.ts'
export type { Clock, Log, LogFacts, Random } from '../base/ports.ts'
export { Prng } from '../base/prng.ts'
export { backoffMs, withJitter } from '../base/retry/backoff.ts'
export { TimerWheel, type WheelEntry } from '../base/timer-wheel.ts'
export { visibleJson } from '../base/visible-json.ts'
export {
  type CallInfo,
  type CallKind,
  type CallMember,
  type CallStatus,
  type CallUpdate,
  callLimits,
  type EndReason,
  type MediaState,
  type SignallingChunk,
  streamAnnouncement
} from '../protocol/calls/call-types.ts'
export {
  attachment,
  attachments,
  fileId,
  fileIdsOf,
  mediaDetails,
  pictureSize
} from '../protocol/content/attachments.ts'
export { contentHeader, decodeBody, type Encoded, encodeBody } from '../protocol/content/content.ts'
export type {
  Attachment,
  Body,
  Content,
  FieldValue,
  LinkPreview,
  MediaDetails,
  MessageType,
  Thumbnail
} from '../protocol/content/content-types.ts'
export { messageTypes } from '../protocol/content/message-check.ts'
export { sentTypes, textOf, typeName, typeOf } from '../protocol/content/message-types.ts'
export {
  type MessageRef,
  type Scheduled,
  type ScheduleTime,
  scheduleNotices
} from '../protocol/content/schedule-types.ts'
export { omitsContent, type Summary, summaryIn } from '../protocol/content/summary.ts'
export { type DeviceClass, deviceClasses } from '../protocol/device-class.ts'
export {
  eraMessages,
  isBreak,
  isGap,
  isMissedRange,
  isNext,
  lastBefore,
  missedRange,
  nextEra
} from '../protocol/eras.ts'
export { fileLimits, isFileId } from '../protocol/files.ts'
export {
  type GroupChoice,
  type GroupSettings,
  mapChoices,
  slowModeSeconds
} from '../protocol/group-settings.ts'
export { handlerLimits, isHandlerName } from '../protocol/handlers/handler-kinds.ts'
export {
  dataShape,
  exactJson,
  exactValue,
  resultShape
} from '../protocol/handlers/handler-values.ts'
export { firstKeyId } from '../protocol/message-key.ts'
export type { MessageOrder } from '../protocol/message-order.ts'
export {
  type ConversationPatch,
  chosenLevel,
  conversationLimits,
  defaultConversationSettings,
  type MessageStatus,
  type UserLevel
} from '../protocol/packets/conversation-layouts.ts'
export {
  decodeFrame,
  encodeFrame,
  type Frame,
  FrameReader,
  headerBytes,
  linkIndex
} from '../protocol/packets/frame.ts'
export { matcherOf } from '../protocol/packets/group-kinds.ts'
export {
  blankChange,
  decodeGroupEvent,
  type GroupChange,
  type GroupInfo,
  groupLimits,
  groupRoles,
  memberClasses,
  memberCountChange
} from '../protocol/packets/group-layouts.ts'
export type { KindName, PayloadOf } from '../protocol/packets/kinds.ts'
export {
  type Cursor,
  conversation,
  type HistoryPage,
  hardLimits,
  type Message,
  message,
  type Page,
  type Position,
  type ReadState,
  type Visibility
} from '../protocol/packets/layouts.ts'
export {
  editTimeOf,
  isContent,
  isErasure,
  isSummary,
  isThreadOnly,
  type MessageHeader,
  messageKinds,
  plainHeader
} from '../protocol/packets/message-header.ts'
export {
  answer,
  isUrgent,
  mayWait,
  type Packet,
  packet,
  priorities
} from '../protocol/packets/packet.ts'
export {
  type Disappearance,
  disappearanceIn,
  expiryIn,
  policyIn,
  type RetentionPolicy,
  retentionLimits
} from '../protocol/packets/retention-kinds.ts'
export type { RoomMessage } from '../protocol/packets/room-kinds.ts'
export { searchLimits } from '../protocol/packets/user-data-kinds.ts'
export {
  isCrowded,
  levelInForce,
  type NotifyLevel,
  notifiedCount,
  notifiedReplies,
  notifyLevels
} from '../protocol/push/notify-level.ts'
export type { PushPayload } from '../protocol/push/payload.ts'
export { isQuiet, type QuietHours, type Weekday, weekdays } from '../protocol/push/quiet-hours.ts'
export { userRoles } from '../protocol/records/account-records.ts'
export type { Alert, AuditEntry } from '../protocol/records/operator-records.ts'
export type {
  Feature,
  OpenGroup,
  OwnProfile,
  Profile,
  ProfileChange
} from '../protocol/records/profile.ts'
export { checkRoom, checkRoomMessage } from '../protocol/room.ts'
export { compare, parsePlace, placeText } from '../protocol/search/position.ts'
export {
  groupSession,
  isGroup,
  isUid,
  p2pSession,
  parseSession,
  peerOf,
  readSession
} from '../protocol/session.ts'
export { isInShare, shareAfter, wholeShare } from '../protocol/share.ts'
export { type ApiKey, isScope } from '../protocol/table/api-keys.ts'
export type { TableView } from '../protocol/table/table-view.ts'
export { claimedUid } from '../protocol/token-claim.ts'
export { afterEffect } from '../protocol/work/effects.ts'
export { admitJson } from '../protocol/work/json-shape.ts'
export { isOutage, refusal } from '../roles/route/message-refusal.ts'
export { OrderedMessage, SendWindow } from '../roles/route/send-window.ts'
