/** The part of `ringset/client` that is the same in Node and browsers. */
export { type ErrorCode, errorCodes } from '../../base/error-codes/error-codes.ts'
export { RingsetError } from '../../base/errors.ts'
export { withAsciiDomain } from '../../base/host-port.ts'
export { streamAnnouncement } from '../../protocol/calls/call-types.ts'
export { slowModeSeconds } from '../../protocol/group-settings.ts'
export {
  levelInForce,
  type NotifyLevel,
  notifiedCount,
  notifiedReplies,
  notifyLevels
} from '../../protocol/push/notify-level.ts'
export type { PushPayload } from '../../protocol/push/payload.ts'
export * from '../../protocol/push/quiet-hours.ts'
export type * from '../../protocol/records/profile.ts'
export { groupSession, p2pSession } from '../../protocol/session.ts'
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
export { type ClientStore, MemoryStore, type StoredValues } from './store/store.ts'
