/** The unpublished parts of the client, for the server and the simulation. */

export { Account, Onboarding } from '../client/accounts/accounts.ts'
export { SecondFactor } from '../client/accounts/second-factor.ts'
export type {
  Attachment,
  BasicClient,
  ClientEvents,
  ClientOptions,
  ClientSettings,
  Content,
  Conversation,
  Credentials,
  Delivery,
  EntryClient,
  History,
  Message,
  MessageUpdate,
  SearchPage,
  Sent,
  TokenSource
} from '../client/api.ts'
export { Bots, type StreamedMessage, slashCommandIn } from '../client/bots/bots.ts'
export type { CallAnswer, CallKind, CallResult } from '../client/calls.ts'
export { ClientCore } from '../client/client-core.ts'
export { AddressBook } from '../client/connection/address-book.ts'
export { EntryApi } from '../client/connection/entry-api.ts'
export { connectFirst } from '../client/connection/gateway-race.ts'
export { type Attempt, Retries, requestHandler } from '../client/connection/handler-requests.ts'
export {
  amendmentKind,
  emojiRule,
  encodeAmendment,
  statusOf
} from '../client/conversations/amendments.ts'
export { inboxFilterOf, readListPage } from '../client/conversations/inbox-page.ts'
export { isArchiveFailure, pageBefore, type ReadPage } from '../client/conversations/page-before.ts'
export { Personal } from '../client/conversations/personal.ts'
export { hasValues, settingsPatch, storeSettings } from '../client/conversations/preferences.ts'
export { Presence } from '../client/conversations/presence.ts'
export { exchangeRetention } from '../client/conversations/retention.ts'
export {
  orAsVisitor,
  type ReadResults,
  searchMessages,
  searchResults,
  withOpenGroups
} from '../client/conversations/search.ts'
export type {
  ClientLink,
  ClientState,
  ConnectedCluster,
  CoreEnv,
  DialEvents
} from '../client/core-env.ts'
export { Team } from '../client/directory/team.ts'
export { Emitter } from '../client/emitter.ts'
export type { FileLimits } from '../client/files/file-api.ts'
export { Files } from '../client/files/files.ts'
export { changeIds } from '../client/groups/change-ids.ts'
export { type GroupCall, GroupHandle } from '../client/groups/group.ts'
export type {
  Group,
  GroupEvent,
  GroupInfo,
  GroupMember,
  GroupResult,
  GroupSettings,
  MemberQuery
} from '../client/groups/group-api.ts'
export { groupInfoOf, sortedMembers } from '../client/groups/group-info.ts'
export { groupEventOf } from '../client/groups/group-state.ts'
export { typingMs, typingSignals } from '../client/live/typing.ts'
export type { Patch, RetentionPolicy } from '../client/message-api.ts'
export { Push, readPush } from '../client/push/push.ts'
export type { PushDevice } from '../client/push/push-api.ts'
export type { DevicePosition } from '../client/receiving/device-position.ts'
export {
  HighWaterMark,
  markOf,
  markText,
  type StoredMark
} from '../client/receiving/high-water-mark.ts'
export {
  type Deliver,
  defaultInboxOptions,
  Inbox,
  type InboxOptions
} from '../client/receiving/inbox.ts'
export { ReceivedMessage } from '../client/receiving/received-message.ts'
export { Membership, type MembershipEnv } from '../client/rooms/membership.ts'
export type { RoomMessage } from '../client/rooms/room-api.ts'
export type { ConversationItem, MessageItem } from '../client/sdk.ts'
export { freshKeyId, freshStream, idOfKey } from '../client/sending/message-key.ts'
export {
  defaultOutboxOptions,
  Outbox,
  Outgoing,
  type SendResult
} from '../client/sending/outbox.ts'
export { MemoryStore } from '../client/store/store.ts'
