/** The public API of `ringset`, for back ends. */
export { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
export { pagesOf } from '@ringset/base/async'
export type { TableArrival } from '@ringset/net'
export { groupSession, p2pSession } from '@ringset/protocol'
export type {
  Body,
  CallOptions,
  Content,
  History,
  Message,
  Retention,
  RetentionPolicy,
  SearchOptions,
  SearchPage,
  SearchRange,
  Sent,
  StorageUsage
} from '../client/api.ts'
export type * from '../client/groups/group-api.ts'
export type { RoomMessage, RoomSent } from '../client/rooms/room-api.ts'
export {
  type ApiCallOptions,
  type ApiClient,
  type ApiClientOptions,
  createApiClient
} from './api/api-client.ts'
export type * as Api from './api/api-types.gen.ts'
export type { AppendOptions, EditOptions, ReactionOptions, RecallOptions } from './append.ts'
export type { PublishOptions, RoomChange, RoomInfo, RoomSettings } from './backend-rooms.ts'
export type { AppendAllOptions, AppendResult, AppendStream } from './calls/append-stream.ts'
export type { GroupOptions } from './calls/backend-group.ts'
export { allAnswered, type ItemResult } from './calls/batches.ts'
export type { BackendCallOptions, TracedCall } from './calls/call.ts'
export { createToken } from './create-token.ts'
export {
  type Handler,
  HandlerError,
  type HandlerRequest,
  type ServeOptions,
  TryAgain
} from './handlers/handler-api.ts'
export type { LogicClientEvents } from './known-nodes.ts'
export {
  LogicClient,
  type NumberRange,
  type UserRoute,
  type UserRoutes
} from './logic-client.ts'
export type { LogicClientOptions } from './node-links.ts'
export type { Erasure, ExportPage } from './user-data.ts'
