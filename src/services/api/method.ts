import { RingsetError } from '@ringset/base'
import type { Current } from '@ringset/net'
import type { ApiRequest, ApiResponse, MethodName } from '@ringset/net/rpc'
import { groupSession, namesOfSession, p2pSession } from '@ringset/protocol'
import type { AnswerKind, PayloadOf } from '@ringset/protocol/packets'
import type { FileRecord } from '@ringset/protocol/records'
import type { KeyStamp } from '@ringset/routing-table/access'
import type { ServiceContext } from '../foundation/context/context.ts'
import type { NodeBackend } from '../foundation/context/node-backend.ts'
import type { UserRequest } from '../foundation/context/user-gateway.ts'
import type { Idempotency, Retry } from '../foundation/routes/idempotency.ts'
import type { Caller } from './callers.ts'
import type { Example } from './example.ts'
import type { Names } from './names.ts'
import type { SyncConnection, SyncDevices } from './sync/sync.ts'

export interface ApiFiles {
  /**
   * Returns a signed download URL. Without `reader`, any message attachment is accessible. Rejects
   * with FILE_NOT_FOUND.
   */
  address(
    reader: string | undefined,
    session: string,
    id: string
  ): Promise<{ url: string; expiresInMs: number }>
  /** Reserves a file, and returns the signed URL for its content. */
  beginUpload(
    uid: string,
    file: Pick<FileRecord, 'session' | 'name' | 'type' | 'sizeBytes'>,
    caller: Pick<Caller, 'bot' | 'key' | 'hasScope'>
  ): Promise<{ id: string; url: string }>
}

/** The node services available to API methods. */
export interface ApiPorts extends ServiceContext {
  /** The accepted cluster secrets. The first one is used for signing. */
  readonly tokenKeys: Current<readonly Buffer[]>
  files(): Promise<ApiFiles>
  readonly devices: SyncDevices
  /** Makes one attempt at a handler request, through a gateway in the user's set. */
  askGateway(
    uid: string,
    deviceId: string,
    request: PayloadOf<'REQUEST'>
  ): Promise<PayloadOf<'REQUEST_OK'>>
}

/** The second argument of these calls differs between users and back ends. */
type MessageCalls = {
  [M in 'append' | 'edit' | 'recall' | 'react' | 'unreact']: (
    message: Parameters<NodeBackend[M]>[0]
  ) => ReturnType<NodeBackend[M]>
}

/** The calls that a user and a back end have in common. A user's calls ignore the given `uid`. */
interface Actor extends MessageCalls, Pick<NodeBackend, 'group' | 'readPage'> {
  request<K extends UserRequest>(
    name: string,
    kind: K,
    payload: PayloadOf<K>
  ): Promise<PayloadOf<AnswerKind<K>>>
}

/** One authorized call. */
export interface Call extends ApiPorts {
  readonly caller: Caller
  /**
   * Performs the call's reads and writes, as `caller.actsAs` if set, and otherwise as a back end.
   */
  readonly actor: Actor
  /** The stamp for the credentials that the call creates, if its caller derives from an API key. */
  readonly keyStamp: KeyStamp | undefined
  /** Defined if the call has an `Idempotency-Key`. */
  readonly idempotency: Idempotency | undefined
  /** Undefined for an operator. */
  readonly origin: Origin | undefined
  /** Throws unless the caller may send texts to this number, and UNSUPPORTED if nobody can. */
  textSender(phone: string): SendText
}

/** The request details that a long-polling call needs. */
export interface Origin {
  /** The key or the token. */
  readonly secret: string
  readonly connection: SyncConnection
  /** Rejects if the secret is not valid anymore. */
  verify(): Promise<unknown>
}

/** How the audit log records the calls of a method. */
export interface Audit<Request> {
  /**
   * With `people`, only operators' calls are recorded. Use it for routine back-end calls, which
   * would fill the log, but never for a call that grants or removes lasting access. A function
   * returns whether a back end's call is recorded too.
   */
  readonly of: 'all' | 'people' | ((request: Request) => boolean)
  /**
   * Returns the entry's title, which must not contain secrets. Returns undefined for a call that
   * continues an already recorded call.
   */
  title(request: Request): string | undefined
}

/**
 * What the console shows before and after a call. The console offers only methods that define this.
 */
export interface Confirmation<Request, Response> {
  effects(request: Request): readonly string[]
  /**
   * Which creations of the user in `uid` the call suspends. The plan lists them: see `Creations`.
   */
  suspends?(request: Request): 'all' | 'of-role' | undefined
  result(response: Response, request: Request): string
}

/**
 * Who may call a method, besides operators and the keys that have its scope in api.proto.
 * - `user`, `bot`: a connect token or a bot's key, at an API server.
 * - `page`: a connect token, at an entry point. A service must also serve it: see `serveMethods`.
 * - `guest`: guests too, wherever users may call it.
 * - `administrator`: an administrator's sign-in, under `/v1/admin/` at an entry point.
 */
export type Principal = 'user' | 'bot' | 'page' | 'guest' | 'administrator'

/** The callers of a method that every participant of a conversation needs. */
export const participants = ['user', 'guest', 'bot'] as const

/**
 * What a response or a refusal can tell its caller.
 * - `own`: only the data of the actor or of the caller.
 * - `conversation`: the conversation that the request names. The routers decide who may read it.
 * - `profiles`: the users whom the request names. `Directory` shows a user only the visible ones.
 * - `directory`: names that the caller did not know. Users need the action `find`.
 * - `anything`: whatever the caller owns. Users and bots can never call such a method.
 */
export type Revealed = 'own' | 'conversation' | 'profiles' | 'directory' | 'anything'

type ListField<Response> = {
  [Field in keyof Response]-?: Response[Field] extends readonly unknown[] ? Field : never
}[keyof Response]

/**
 * There is one paging convention: `pageToken` in the request, and `nextPageToken` in the response.
 * Such a method names the list that continues. Any other says `whole` if its response has lists,
 * whose bounds api.proto must then state, and otherwise `none`.
 */
type Paging<Response> = 'nextPageToken' extends keyof Response
  ? { readonly items: ListField<Response> }
  : [ListField<Response>] extends [never]
    ? 'none'
    : 'whole'

/** The declaration of a method. pipeline.ts enforces its rules for every port. */
export interface Method<Request, Response, State = unknown> {
  readonly callers: readonly Principal[]
  readonly reveals: Revealed
  /** Data that the request does not name must be filtered with `call.caller.owns`. */
  readonly names: Names<Request>
  readonly retry: Retry
  /**
   * Whether an `Idempotency-Key` also holds for other back ends, so that a retry after a change of
   * the API key has no effect. They get the first answer, which must therefore contain no secret.
   */
  readonly sharesKeys?: true
  readonly paging: Paging<Response>
  readonly example: Example<Request>
  /**
   * The users in whose name the call writes. Default: the actor, unless the call only reads. A key
   * with a tenant cannot write as a user whom the operator has banned.
   */
  authors?(request: Request): readonly string[]
  /** Required for a method with side effects. */
  readonly audit?: Audit<Request>
  readonly confirmation?: Confirmation<Request, Response>
  /** Whether the method can lock out the users that it names. See lock-out.ts. */
  readonly locksOut?: boolean
  /**
   * The field that names a user whom the call creates. An operator's address gets an opaque uid.
   */
  readonly invites?: 'uid'
  /** Converts the names in a request to their stored form, before anything else sees them. */
  resolve?(request: Request): Request
  /** @param state the state returned by `ApiExtension.open`. */
  run(request: Request, call: Call, state: State): Promise<Response>
}

/** A method of which only the rules are known. */
export type AnyMethod = Omit<Method<object, object>, 'paging'> & {
  readonly paging: 'none' | 'whole' | { readonly items: string }
}

/** The audit entry of a method that acts for the `client` in the field `uid`. */
export function auditAs<
  Request extends { readonly uid: string; readonly group?: string | undefined }
>(action: string, of: Audit<Request>['of'] = 'people'): Audit<Request> {
  return { of, title: ({ uid, group }) => `${action} as ${uid}${group ? ` in ${group}` : ''}` }
}

/** A method whose response has no fields returns nothing. */
// biome-ignore lint/suspicious/noConfusingVoidType: it is the type of a promise.
type Result<Response> = keyof Response extends never ? void : Response

/** An implementation for each method of api.proto. */
export type Methods<State = unknown> = {
  readonly [Name in MethodName]: Method<ApiRequest<Name>, Result<ApiResponse<Name>>, State>
}

/** Sends an SMS to one phone number. */
export type SendText = (text: string) => Promise<unknown>

/** What a feature adds to the server API. */
export interface ApiExtension<State = unknown> {
  readonly methods: Partial<Methods<State>>
  /** Lazily creates the state shared by all calls on a node. */
  open?(context: ServiceContext): State
  close?(state: State): void
  /** Implements `Call.textSender`. Only one feature can provide this. */
  textSender?(phone: string, call: Call, state: State): SendText
}

/**
 * Throws TENANT_NOT_ISOLATED for a tenant's key unless tenants are isolated. By acting as a user,
 * the key could otherwise reach other tenants.
 */
export function requireIsolation({ caller, config }: Call): void {
  if (caller.key?.tenant && !config.cluster.isolateTenants)
    throw new RingsetError('TENANT_NOT_ISOLATED')
}

/** For a scope that only some requests of a method need. Throws SCOPE_MISSING. */
export function requireScope({ caller }: Call, scope: string, action: string): void {
  if (!caller.hasScope(scope))
    throw new RingsetError('SCOPE_MISSING', `${action} requires the scope ${scope}`)
}

/** Throws BAD_REQUEST. */
export function inRange(name: string, value: number, min: number, max: number): number {
  if (value >= min && value <= max) return value
  throw new RingsetError('BAD_REQUEST', `${name} must be from ${min} to ${max}`)
}

/** Returns whichever one of these fields is set. Throws BAD_REQUEST. */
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

export const hasPlace = ({ to, group, session }: ConversationFields): boolean =>
  (to ?? group ?? session) !== undefined

/**
 * Resolves the conversation from the point of view of `uid`. Throws BAD_REQUEST, BAD_UID and
 * BAD_SESSION.
 */
export function sessionAt(uid: string, { to, group, session }: ConversationFields): string {
  const given = oneOf({ to, group, session })
  if (to !== undefined) return p2pSession(uid, to)
  return group === undefined ? given : groupSession(group)
}

/** Whether a list may show the conversation to the caller. Throws BAD_SESSION. */
export function ownsSession({ caller }: Call, session: string): boolean {
  return caller.actsAs !== undefined || namesOfSession(session).every(name => caller.owns(name))
}

/** A user's item, which may belong to one conversation and refer to a message in another. */
interface PlacedItem {
  readonly session?: string | undefined
  readonly about?: { readonly session: string } | undefined
}

/** Whether a list may show the item to the caller. Throws BAD_SESSION. */
export function ownsItem(call: Call, { session, about }: PlacedItem): boolean {
  return [session, about?.session].every(one => one === undefined || ownsSession(call, one))
}
