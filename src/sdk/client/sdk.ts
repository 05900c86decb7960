/** The part of `ringset/client` that is the same in Node and browsers. */
export { type ErrorCode, RingsetError, withAsciiDomain } from '@ringset/base'
export { groupSession, p2pSession, slowModeSeconds, userNameOf } from '@ringset/protocol'
export {
  type MessageRef,
  type Scheduled,
  type ScheduleTime,
  scheduleNotices
} from '@ringset/protocol/content'
export type {
  Feature,
  OpenGroup,
  OwnProfile,
  Profile,
  ProfileChange,
  PushPayload
} from '@ringset/protocol/features'
export {
  isQuiet,
  levelInForce,
  type NotifyLevel,
  notifiedCount,
  notifiedReplies,
  notifyLevels,
  type QuietHours,
  streamAnnouncement,
  type Weekday,
  weekdays
} from '@ringset/protocol/features'
export * from './accounts/accounts.ts'
export * from './accounts/second-factor.ts'
export type * from './api.ts'
export * from './bots/bots.ts'
export * from './conversations/personal.ts'
export { Directory } from './directory/directory.ts'
export * from './directory/team.ts'
export { errorCodes } from './error-table.ts'
export type * from './files/file-api.ts'
export { Files } from './files/files.ts'
export type * from './groups/group-api.ts'
export type * from './live/inbox-api.ts'
export type * from './live/live-api.ts'
export type * from './outbox/outbox-api.ts'
export { SharedOutbox } from './outbox/shared-outbox.ts'
export { Push, readPush } from './push/push.ts'
export type * from './push/push-api.ts'
export type * from './rooms/room-api.ts'
export * from './schedule/schedule.ts'
export { type ClientStore, MemoryStore, type StoredValues } from './store/store.ts'
