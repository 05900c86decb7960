import type { MessageShape } from '@bufbuild/protobuf'
import { RingsetError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import type { ClusterConfig } from '../../config/schema/schema.ts'
import type { Current } from '../../net/reloaded.ts'
import type { ServerApi } from '../../net/rpc/gen/ringset/api/v1/api_pb.ts'
import type { Plain } from '../../net/rpc/plain.ts'
import type { AnswerKind, PayloadOf, RequestKind } from '../../protocol/packets/kinds.ts'
import { groupSession, namesOfSession, p2pSession } from '../../protocol/session.ts'
import type { TableView } from '../../protocol/table/table-view.ts'
import type { BackendCalls } from '../../sdk/backend/logic-client.ts'
import type { Directory } from '../directory/directory.ts'
import type { Caller } from './callers.ts'

/** What methods use of their node. */
export interface ApiPorts {
  /** Changes in place. */
  readonly config: ClusterConfig
  readonly clock: Clock
  /** The accepted cluster secrets. The first one signs. */
  readonly tokenKeys: Current<readonly Buffer[]>
  /** The calls of `LogicClient`, with all permissions. */
  readonly backend: BackendCalls
  readonly directory: Directory
  table(): TableView
  /** A signed URL of a file of a message. Rejects with FILE_NOT_FOUND. */
  fileAddress(session: string, id: string): Promise<{ url: string; expiresInMs: number }>
  /** Sends a request to the set of a uid, group or room. */
  request<K extends RequestKind>(
    name: string,
    kind: K,
    payload: PayloadOf<K>
  ): Promise<PayloadOf<AnswerKind<K>>>
}

/** One authorized call. */
export interface Call extends ApiPorts {
  readonly caller: Caller
  /** Defined if the call has an `Idempotency-Key`. */
  readonly idempotency: Idempotency | undefined
  /** Set by a method whose answer must not be returned to a retry. */
  isPartial: boolean
}

/** Texts that are the same in each retry of a call, at any server. */
export interface Idempotency {
  /** From the method and the header. For routers that compare the content themselves. */
  readonly id: string
  /** Also from the request. */
  readonly contentId: string
}

type Descriptions = (typeof ServerApi)['method']
export type MethodName = keyof Descriptions

export interface Method<Request, Response> {
  /**
   * Every uid, group and room whose data the call reads or changes. A key with a tenant must own
   * all. Data that the request does not name must be filtered with `call.caller.owns`.
   */
  names(request: Request): readonly string[]
  /** The number of calls that it counts as for the rate limit. Default: 1. */
  cost?(request: Request): number
  run(request: Request, call: Call): Promise<Response>
}

/** An implementation for each method of api.proto. */
export type Methods = {
  readonly [Name in MethodName]: Method<
    Plain<MessageShape<Descriptions[Name]['input']>>,
    Plain<MessageShape<Descriptions[Name]['output']>>
  >
}

/** Limit of the messages or users of one call. */
export const batchItems = 500

/** The cost of a batch. Throws BAD_REQUEST. */
export function batchCost(name: string, items: readonly unknown[]): number {
  return inRange(`the number of ${name}`, items.length, 1, batchItems)
}

/** Throws BAD_REQUEST. */
export function inRange(name: string, value: number, min: number, max: number): number {
  if (value >= min && value <= max) return value
  throw new RingsetError('BAD_REQUEST', `${name} must be from ${min} to ${max}`)
}

/** The one of these fields that a request has. Throws BAD_REQUEST. */
export function oneOf<T>(fields: Readonly<Record<string, T | undefined>>): T {
  const [only, ...others] = Object.values(fields).filter(value => value !== undefined)
  if (only !== undefined && others.length === 0) return only
  const names = Object.keys(fields).join(', ')
  throw new RingsetError('BAD_REQUEST', `exactly one of these fields is required: ${names}`)
}

/** The fields of a request that name a conversation. */
export interface ConversationFields {
  readonly to?: string | undefined
  readonly group?: string | undefined
  readonly session?: string | undefined
}

/** The conversation as `uid` names it. Throws BAD_REQUEST, BAD_UID and BAD_SESSION. */
export function sessionAt(uid: string, { to, group, session }: ConversationFields): string {
  const given = oneOf({ to, group, session })
  if (to !== undefined) return p2pSession(uid, to)
  return group === undefined ? given : groupSession(group)
}

/** Whether the conversation is within the tenant of the caller. Throws BAD_SESSION. */
export function ownsSession({ caller }: Call, session: string): boolean {
  return namesOfSession(session).every(name => caller.owns(name))
}

/** `names` of a request about one conversation. @param uid may be empty in a group. */
export function namesAt(uid: string, place: ConversationFields): readonly string[] {
  return [...namesOfSession(sessionAt(uid, place)), ...(uid === '' ? [] : [uid])]
}
