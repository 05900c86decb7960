/** Frames, packet kinds, their layouts and their costs. */

export { clientError, clientErrorCodes } from '../packets/client-errors.ts'
export {
  type ConversationPatch,
  chosenLevel,
  conversationLimits,
  defaultConversationSettings,
  type InboxFilter,
  type MessageStatus,
  type ThreadLink,
  type UnreadTotals,
  type UserLevel
} from '../packets/conversation-layouts.ts'
export {
  type DeadLetter,
  type DeadLetterAction,
  type EventOutcome,
  eventLimits,
  type JournalEvent,
  type SinkProgress,
  type SlotPosition
} from '../packets/event-kinds.ts'
export {
  decodeFrame,
  encodeFrame,
  type Frame,
  FrameReader,
  headerBytes,
  linkIndex
} from '../packets/frame.ts'
export { matcherOf } from '../packets/group-kinds.ts'
export {
  blankChange,
  decodeGroupEvent,
  type GroupChange,
  type GroupInfo,
  type GroupMember,
  type GroupRole,
  groupLimits,
  groupRoles,
  type Interest,
  isGroupData,
  memberClasses,
  memberCountChange,
  noOwner
} from '../packets/group-layouts.ts'
export type { Routings } from '../packets/kind.ts'
export {
  type AnswerKind,
  answerTo,
  hasRouting,
  type KeyedRequest,
  type KindName,
  kinds,
  type PayloadOf,
  type RequestKind,
  type RequestRouted,
  type RequestWith,
  requestsWith,
  routingKeyFor,
  rulesOfRequest
} from '../packets/kinds.ts'
export {
  type AnyUserChange,
  type Cursor,
  conversation,
  type Device,
  type GroupReceipt,
  type HistoryPage,
  hardLimits,
  type KickReason,
  type LeaderHint,
  type LogMark,
  type LogPosition,
  type Message,
  message,
  type Notice,
  type Page,
  type ReadState,
  type Route,
  registrationsKept,
  type Signal,
  signalPieceBytes,
  signInLimits,
  type UserChange,
  type Visibility
} from '../packets/layouts.ts'
export {
  editTimeOf,
  headerLimits,
  isContent,
  isErasure,
  isSummary,
  isThreadOnly,
  type MessageHeader,
  messageBytes,
  messageKinds,
  plainHeader
} from '../packets/message-header.ts'
export {
  answer,
  errorPayload,
  isUrgent,
  mayWait,
  noSlot,
  type Packet,
  type PacketHeader,
  packet,
  priorities,
  workOf
} from '../packets/packet.ts'
export {
  erasureTask,
  parseRecordKey,
  type RecordChange,
  recordLimits,
  type StoredRecord,
  scopePrefix
} from '../packets/record-kinds.ts'
export {
  type Disappearance,
  disappearanceIn,
  expiryIn,
  hasDisappeared,
  policyIn,
  type RetentionPolicy,
  retentionLimits,
  type SessionExtent
} from '../packets/retention-kinds.ts'
export { type RoomMessage, roomLimits } from '../packets/room-kinds.ts'
export { namesPage, searchLimits, userDataPage } from '../packets/user-data-kinds.ts'
export { batchLimits, batchShare } from '../work/batch-sizes.ts'
export { afterEffect, noteEffect } from '../work/effects.ts'
export { EmptySlots } from '../work/empty-slots.ts'
export { admitJson, checkShape, type ShapeLimits } from '../work/json-shape.ts'
export { type Effect, prices, type WorkMeter, workOfValue } from '../work/work.ts'
