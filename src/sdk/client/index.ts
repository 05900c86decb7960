/** The parts of the client SDK on which services, commands and the simulation build. */

export { Account, Onboarding } from './accounts/accounts.ts'
export { SecondFactor } from './accounts/second-factor.ts'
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
  Privacy,
  Sent,
  TokenSource
} from './api.ts'
export { Bots, slashCommandIn } from './bots/bots.ts'
export type { Call, CallAnswer, CallKind, CallResult } from './calls.ts'
export { ClientCore, groupAckDelayMs } from './client-core.ts'
export { AddressBook } from './connection/address-book.ts'
export { EntryApi } from './connection/entry-api.ts'
export { connectFirst } from './connection/gateway-race.ts'
export { type Attempt, Retries, requestHandler } from './connection/handler-requests.ts'
export { amendmentKind, emojiRule, encodeAmendment, statusOf } from './conversations/amendments.ts'
export { isArchiveFailure, pageBefore, type ReadPage } from './conversations/page-before.ts'
export { Personal } from './conversations/personal.ts'
export { settingsPatch, storeSettings } from './conversations/preferences.ts'
export { Presence } from './conversations/presence.ts'
export { readIntervalMs } from './conversations/read-marks.ts'
export {
  type ReadResults,
  searchMessages,
  searchResults,
  withOpenGroups
} from './conversations/search.ts'
export type { ClientLink, ClientState, ConnectedCluster, CoreEnv, DialEvents } from './core-env.ts'
export { Team } from './directory/team.ts'
export { Emitter } from './emitter.ts'
export type { FileLimits } from './files/file-api.ts'
export { Files } from './files/files.ts'
export { type GroupCall, GroupHandle } from './groups/group.ts'
export type {
  Group,
  GroupEvent,
  GroupInfo,
  GroupMember,
  GroupResult,
  GroupSettings,
  MemberPage,
  MemberQuery
} from './groups/group-api.ts'
export { groupEventOf, sortedMembers } from './groups/group-state.ts'
export { typingMs, typingSignals } from './live/typing.ts'
export type { Patch, RetentionPolicy } from './message-api.ts'
export { withTimeout } from './promises.ts'
export { Push, readPush } from './push/push.ts'
export type { PushDevice } from './push/push-api.ts'
export { CatchUp } from './receiving/catch-up.ts'
export type { DevicePosition } from './receiving/device-position.ts'
export { HighWaterMark, type Mark, markOf, markText } from './receiving/high-water-mark.ts'
export { type Deliver, defaultInboxOptions, Inbox, type InboxOptions } from './receiving/inbox.ts'
export { ReceivedMessage } from './receiving/received-message.ts'
export { Membership, type MembershipEnv } from './rooms/membership.ts'
export type { RoomMessage } from './rooms/room-api.ts'
export { logRule } from './safe-log.ts'
export type { ConversationItem, MessageItem } from './sdk.ts'
export { freshKeyId, freshStream, idOfKey } from './sending/message-key.ts'
export { defaultOutboxOptions, Outbox, Outgoing, type SendResult } from './sending/outbox.ts'
export { MemoryStore } from './store/store.ts'
