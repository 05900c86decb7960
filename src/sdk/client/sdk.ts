/** The part of `ringset/client` that is the same in Node and browsers. */
export { type ErrorCode, errorCodes } from '@ringset/base/error-codes/error-codes.ts'
export { RingsetError } from '@ringset/base/errors.ts'
export { withAsciiDomain } from '@ringset/base/host-port.ts'
export { streamAnnouncement } from '@ringset/protocol/calls/call-types.ts'
export {
  type MessageRef,
  type Scheduled,
  type ScheduleTime,
  scheduleNotices
} from '@ringset/protocol/content/schedule-types.ts'
export { slowModeSeconds } from '@ringset/protocol/group-settings.ts'
export {
  levelInForce,
  type NotifyLevel,
  notifiedCount,
  notifiedReplies,
  notifyLevels
} from '@ringset/protocol/push/notify-level.ts'
export type { PushPayload } from '@ringset/protocol/push/payload.ts'
export {
  isQuiet,
  type QuietHours,
  type Weekday,
  weekdays
} from '@ringset/protocol/push/quiet-hours.ts'
export type {
  Feature,
  OpenGroup,
  OwnProfile,
  Profile,
  ProfileChange
} from '@ringset/protocol/records/profile.ts'
export { groupSession, p2pSession, userNameOf } from '@ringset/protocol/session.ts'
export * from './accounts/accounts.ts'
export * from './accounts/second-factor.ts'
export type * from './api.ts'
export * from './bots/bots.ts'
export * from './conversations/personal.ts'
export { Directory } from './directory/directory.ts'
export * from './directory/team.ts'
export type * from './files/file-api.ts'
export { Files } from './files/files.ts'
export type * from './groups/group-api.ts'
export type * from './live/live-api.ts'
export { Push, readPush } from './push/push.ts'
export type * from './push/push-api.ts'
export type * from './rooms/room-api.ts'
export * from './schedule/schedule.ts'
export { type ClientStore, MemoryStore, type StoredValues } from './store/store.ts'
