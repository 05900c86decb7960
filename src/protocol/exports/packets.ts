/** Frames, packet kinds, their layouts and their costs. */

export { clientError, clientErrorCodes } from '../packets/client-errors.ts'
export type { ThreadState } from '../packets/conversation-kinds.ts'
export {
  type ConversationPatch,
  type ConversationSettings,
  chosenLevel,
  conversationLimits,
  defaultConversationSettings,
  emoji,
  firstMessage,
  groupAdds,
  type InboxFilter,
  type MessageStatus,
  notifyLevel,
  type Privacy,
  storedPatchFields,
  storedSettingsFields,
  type ThreadLink,
  type UnreadTotals,
  type UserLevel,
  userLevel
} from '../packets/conversation-layouts.ts'
export {
  type DeadLetter,
  type DeadLetterAction,
  type DisconnectReason,
  deadLetterFields,
  type EventFact,
  type EventOutcome,
  type eventKinds,
  eventLimits,
  eventOutcome,
  type JournalEvent,
  type JournalItem,
  journalItem,
  progressFields,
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
export { matcherOf, triedChange } from '../packets/group-kinds.ts'
export {
  anyMember,
  blankChange,
  decodeGroupEvent,
  encodeGroupEvent,
  type GroupChange,
  type GroupEvent,
  type GroupExtras,
  type GroupInfo,
  type GroupMember,
  type GroupRole,
  type GroupSummary,
  groupChange,
  groupExtrasFields,
  groupLimits,
  groupRole,
  groupRoles,
  groupSettings,
  type Interest,
  inviteCode,
  isEventOfLargeGroup,
  isGroupData,
  isLabel,
  isPositional,
  type MemberFilter,
  type MemberState,
  type MsgidRange,
  memberClasses,
  memberCountChange,
  noOwner,
  type SettingsPatch
} from '../packets/group-layouts.ts'
export type { Routings } from '../packets/kind.ts'
export {
  type AnswerKind,
  answerTo,
  effectOf,
  hasRouting,
  isRequest,
  type KeyedRequest,
  type KindName,
  kinds,
  type PayloadOf,
  type RequestKind,
  type RequestRouted,
  type RequestWith,
  type RulesOf,
  requestsWith,
  routingKeyFor,
  rulesOfRequest
} from '../packets/kinds.ts'
export {
  type AnyUserChange,
  allUserChanges,
  type BaseCursor,
  base,
  type Cursor,
  conversation,
  type Device,
  device,
  type EvictionReason,
  type GroupReceipt,
  type HistoryPage,
  hardLimits,
  type KickReason,
  type LeaderHint,
  type LogMark,
  type LogPosition,
  type Message,
  message,
  messageHeader,
  type Notice,
  name,
  type Page,
  type ReadState,
  type Route,
  registrationsKept,
  route,
  type SessionRange,
  type SessionState,
  type Signal,
  session,
  sessionState,
  sharedRaftLimits,
  signalPieceBytes,
  signInIds,
  signInLimits,
  storedMessage,
  type UserChange,
  uid,
  type Visibility,
  visibility,
  type WriteLogCursor
} from '../packets/layouts.ts'
export {
  type LockOutNotice,
  lockOutNotice,
  lockOutStates,
  noticesPerPacket
} from '../packets/lock-out-kinds.ts'
export {
  asFirstAttempt,
  editTimeOf,
  headerLimits,
  isAmendment,
  isContent,
  isErasure,
  isSummary,
  isThreadOnly,
  isUncounted,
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
  importedBatch,
  isLocalKey,
  parseRecordKey,
  type RecordChange,
  type RecordContent,
  recordContent,
  recordKey,
  recordLimits,
  recordWrite,
  type StoredRecord,
  scopePrefix
} from '../packets/record-kinds.ts'
export {
  type Disappearance,
  disappearance,
  disappearanceIn,
  type Expiry,
  expiry,
  expiryIn,
  expiryOutcome,
  hasDisappeared,
  policyIn,
  type RetentionPolicy,
  retentionLimits,
  retentionPolicy,
  type SessionExtent
} from '../packets/retention-kinds.ts'
export {
  type RoomMessage,
  type RoomSettings,
  roomChange,
  roomLimits,
  roomMessage,
  roomPublication,
  roomSettings
} from '../packets/room-kinds.ts'
export { namesPage, searchLimits, userDataPage } from '../packets/user-data-kinds.ts'
export { batchLimits, batchShare } from '../work/batch-sizes.ts'
export { afterEffect, noteEffect } from '../work/effects.ts'
export { EmptySlots } from '../work/empty-slots.ts'
export { admitJson, checkShape, type ShapeLimits } from '../work/json-shape.ts'
export { type Effect, prices, type WorkMeter, workOfValue } from '../work/work.ts'
