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
import type { Caller } from './callers.ts'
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
    caller: Pick<Caller, 'bot' | 'key'>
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
  /** Set by a method whose response must not be returned to a retry. */
  isPartial: boolean
}

/** The request details that a long-polling call needs. */
export interface Origin {
  /** The key or the token. */
  readonly secret: string
  readonly connection: SyncConnection
  /** Rejects if the secret is not valid anymore. */
  verify(): Promise<unknown>
}

/** Identifiers that are stable across retries of a call, on any server. */
export interface Idempotency {
  /** The value of the `Idempotency-Key` header. */
  readonly given: string
  /**
   * Derived from the method and the header. Use it where routers compare the content themselves.
   */
  readonly id: string
  /** Like `id`, but also derived from the request content. */
  readonly contentId: string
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
  result(response: Response, request: Request): string
}

/** The kind of caller: a user with a connect token, or a bot with its key. */
export type Principal = 'user' | 'bot'

/** Opens a method to callers who act as a user (`Call.actor`). */
export interface UserRule {
  /** Who may call the method at an API server. For entry points, `serveMethods` decides. */
  readonly principals: readonly Principal[]
  /** The request field that identifies the acting user; empty if there is no such field. */
  readonly ownField: 'from' | 'uid' | 'owner' | ''
  /**
   * Whether guests may call the method. The conversation that a request names must then be within
   * the scope of the guest, and the method must show no other names (ADR 209).
   */
  readonly admitsGuests?: boolean
}

export interface Method<Request, Response, State = unknown> {
  /** If omitted, only API keys and operators can call the method. */
  readonly users?: UserRule | undefined
  /**
   * Every uid, group and room whose data the call reads or changes. A key with a tenant must own
   * all of them. Data that the request does not name must be filtered with `call.caller.owns`.
   */
  names(request: Request): readonly string[]
  /**
   * The users in whose name the call writes. Default: `users.ownField` or `from`, unless the call
   * only reads. A key with a tenant cannot write as a user whom the operator has banned.
   */
  authors?(request: Request): readonly string[]
  /** Required for a method with side effects. */
  readonly audit?: Audit<Request>
  readonly confirmation?: Confirmation<Request, Response>
  /** Whether the method can lock out the users that it names. See lock-out.ts. */
  readonly locksOut?: boolean
  /** Converts the names in a request to their stored form, before anything else sees them. */
  resolve?(request: Request): Request
  /** The uids for which a typo would look like a success: see `refuseMistakenUids`. */
  targets?(request: Request): readonly string[]
  /** @param state the state returned by `ApiExtension.open`. */
  run(request: Request, call: Call, state: State): Promise<Response>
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

/**
 * Implements `names` for a request about one conversation.
 * @param uid the acting user, which may be empty for a group.
 */
export function namesAt(uid: string, place: ConversationFields): readonly string[] {
  return [...namesOfSession(sessionAt(uid, place)), ...(uid === '' ? [] : [uid])]
}
