import { RingsetError } from '@ringset/base'
import { type Budget, Limiter, limiterEnv } from '@ringset/limits'
import { type Current, hashOfApiKey } from '@ringset/net'
import type { ApiOperator } from '@ringset/net/rpc'
import { findTenant, type RoutingTable, type TenantName } from '@ringset/routing-table'
import {
  type ApiKey,
  type KeyStamp,
  keyIdOf,
  keyRefusal,
  keyStampOf,
  requireCredential,
  requireOpen,
  rolesScope
} from '@ringset/routing-table/access'
import { LRUCache } from 'lru-cache'
import type { InputMeter } from '../foundation/budgets/budgets.ts'
import type { CallWork } from '../foundation/budgets/call-work.ts'
import type { Caller as SignIn } from '../foundation/callers/callers.ts'
import { ConnectTokens } from '../foundation/callers/connect-tokens.ts'
import type { UserKeys } from '../foundation/callers/user-keys.ts'
import type { ServiceContext } from '../foundation/context/context.ts'
import { keyShape, userShape } from './admission.ts'

/** @limit Server API: size of a request (bytes) → `REQUEST_TOO_LARGE`; in gRPC, status 8 */
export const requestBytes = 1024 * 1024
/**
 * The maximum number of concurrent calls per key and server.
 * @limit Server API: concurrent calls per key at one server → `RATE_LIMITED`, with `Retry-After`
 */
export const callsPerKey = 256
/**
 * The rate limit of a user or a bot at one server.
 * @limit Server API: calls per second per user or bot on one server; their work is also charged →
 * `RATE_LIMITED`, with `Retry-After`
 */
export const userCallsPerSecond = 50
/**
 * This many calls per key may wait for handlers. The rest of its quota is reserved for messages.
 * @limit Handlers: pending HTTP handler requests per user or key, on each server → `RATE_LIMITED`
 */
const handlerCallsMax = 128
/** This many requests to sets count as one call against a key's limit. */
const requestsPerCall = 8

/** An API key, the holder of a certificate, or a user of the console. */
export interface Caller extends Omit<ApiOperator, 'via'> {
  readonly via: ApiOperator['via'] | 'api'
  /** Undefined for operators. */
  readonly key?: ApiKey
  readonly tenant?: TenantName | undefined
  /** The bot's uid, for a bot key. */
  readonly bot?: string
  /** The only user that a bot key or user token may act as. */
  readonly actsAs?: string
  /** The sign-in id, for a user token. */
  readonly signInId?: number | undefined
  /** Returns `Call.keyStamp` for a call that begins now. Operators have none. */
  keyStamp?(): KeyStamp | undefined
  /** Whether the caller may use this uid, group or room. */
  owns(name: string): boolean
  hasScope(scope: string): boolean
  /** Charges additional calls against the rate limit. */
  charge(calls: number): void
}

export function operatorCaller(operator: ApiOperator): Caller {
  return { ...operator, owns: () => true, hasScope: () => true, charge: () => {} }
}

/** The stamp for a key that is used now. */
export function newKeyStamp({ clock }: ServiceContext, id: string): KeyStamp {
  return keyStampOf(id, clock.wallMs())
}

/** Classifies calls by the limits that apply to them. */
export type CallClass = 'plain' | 'handler' | 'sync'

/** The limits on the number of calls at one server. */
export class CallLimits {
  readonly context: ServiceContext
  readonly ofKeys: Limiter
  readonly ofUsers: Limiter
  /**
   * The limiter for `Sync` calls. Their rate depends on other users' activity, so they do not count
   * against `ofUsers`.
   */
  readonly ofSync: Limiter
  readonly ofHandlers: Limiter

  constructor(context: ServiceContext) {
    const env = limiterEnv(context)
    const pacing = { seats: callsPerKey }
    this.context = context
    this.ofKeys = new Limiter('keyCalls', env, () => context.config.api.callsPerSecond, pacing)
    this.ofUsers = new Limiter('userCalls', env, userCallsPerSecond, pacing)
    this.ofSync = new Limiter('syncCalls', env, userCallsPerSecond, pacing)
    this.ofHandlers = new Limiter('handlerCalls', env, 0, { seats: handlerCallsMax })
  }
}

/** An API key, and its resource usage on this server. */
export class KeyCaller implements Caller {
  readonly via = 'api'
  readonly isPerson = false
  readonly shape = keyShape
  readonly name: string
  readonly key: ApiKey
  readonly tenant: TenantName | undefined
  protected readonly limits: CallLimits

  constructor(key: ApiKey, table: RoutingTable, limits: CallLimits) {
    this.name = key.name
    this.key = key
    this.tenant = findTenant(table, key.tenant)
    this.limits = limits
  }

  get callsPerSecond(): number {
    return this.key.callsPerSecond || this.limits.context.config.api.callsPerSecond
  }

  keyStamp(): KeyStamp | undefined {
    return newKeyStamp(this.limits.context, keyIdOf(this.key.hash))
  }

  owns(name: string): boolean {
    if (this.key.tenant === '') return true
    return this.tenant !== undefined && name.startsWith(this.tenant.prefix)
  }

  hasScope(scope: string): boolean {
    // A tenant's key cannot manage tenants, or console roles, which apply to all tenants.
    if ((scope === rolesScope || scope === 'tenants:write') && this.key.tenant !== '') return false
    return this.key.scopes.includes(scope)
  }

  /** Counts a call, and returns the function that ends it. Throws RATE_LIMITED. */
  enter(callClass: CallClass): () => void {
    const calls = this.callsOf(callClass)
    if (callClass !== 'handler') {
      calls.enter()
      return () => calls.leave()
    }
    const handlers = this.limits.ofHandlers.of(
      `${this instanceof UserCaller ? 'user' : 'key'} ${this.name}`
    )
    if (!handlers.hasSeat) throw handlers.refuse(1_000)
    calls.enter()
    handlers.enter()
    return () => {
      calls.leave()
      handlers.leave()
    }
  }

  /** Whether most of the concurrent calls that the caller may have are in progress. */
  isCrowded(callClass: CallClass): boolean {
    return this.callsOf(callClass).isCrowded
  }

  /** Charges extra calls. A batch may overdraw the token bucket, which makes later calls wait. */
  charge(calls: number): void {
    this.callsOf('plain').charge(calls)
  }

  /** Starts tracking a call's work. The caller must call `end` afterwards. Throws RATE_LIMITED. */
  begin(_: CallClass): CallWork {
    const { budgets } = this.limits.context
    return budgets.admit(this.name, budgets.keyWork, this.payingTenant)
  }

  /**
   * The caller's name in `TenantWork`, where a key without a tenant counts as its own tenant.
   * Undefined for a user.
   */
  get payingTenant(): string | undefined {
    return this instanceof UserCaller ? undefined : this.key.tenant || `key ${this.name}`
  }

  /**
   * Ends a call. It is charged as several calls if it stored several messages or sent many
   * requests.
   */
  end({ messages, requests }: CallWork): void {
    this.charge(Math.max(messages, Math.floor(requests / requestsPerCall), 1) - 1)
  }

  /**
   * Receives a call's body. For an API key, the bytes are charged as work, so no meter is passed to
   * `read`.
   */
  receive(_: CallClass, read: (meter?: InputMeter) => Promise<Buffer>): Promise<Buffer> {
    return read()
  }

  /** Resolves when a rate limit rejection may be sent. */
  delayRefusal(): Promise<void> {
    return this.limits.context.budgets.delayRefusal(`${this.name}\nkey`)
  }

  /**
   * Whether the key's connections may bypass their address's `parsing` limit now. Frames that are
   * not calls, such as HTTP/2 pings, have no other limit, so a tenant's key may bypass it only
   * while it has the process to itself.
   */
  readonly isUnpaced = (): boolean =>
    this.key.tenant === '' || !this.limits.context.budgets.tenantWork?.rate

  protected callsOf(_: CallClass): Budget {
    return this.limits.ofKeys.of(this.name, this.callsPerSecond)
  }
}

/** A user or a bot. It has no scopes (user-rules.ts), and only isolated tenants confine it. */
export class UserCaller extends KeyCaller {
  readonly actsAs = this.name
  override readonly shape = userShape
  readonly signInId: number | undefined
  readonly #keyStamp: KeyStamp | undefined

  constructor(name: string, hash: string, limits: CallLimits, signIn?: SignIn) {
    const key = {
      name,
      hash,
      callsPerSecond: userCallsPerSecond,
      scopes: [],
      tenant: '',
      createdAtMs: 0,
      expiresAtMs: 0
    }
    super(key, limits.context.table().table!, limits)
    this.signInId = signIn?.signInId
    this.#keyStamp = signIn?.keyStamp
  }

  /** A token passes on its own stamp. A bot cannot create credentials. */
  override keyStamp(): KeyStamp | undefined {
    return this.#keyStamp
  }

  override owns(name: string): boolean {
    const { config, directory } = this.limits.context
    return (
      !config.cluster.isolateTenants ||
      directory.isSharedBot(this.name) ||
      directory.prefixOf(name) === directory.prefixOf(this.name)
    )
  }

  override begin(callClass: CallClass): CallWork {
    const { budgets } = this.limits.context
    return budgets.admit(this.name, callClass === 'sync' ? budgets.delivery : budgets.work)
  }

  /** Does nothing, because the call's requests were already charged against the work limit. */
  override end(): void {}

  override receive(
    callClass: CallClass,
    read: (meter: InputMeter) => Promise<Buffer>
  ): Promise<Buffer> {
    return this.limits.context.budgets.receive(this.name, callClass === 'handler', read)
  }

  override delayRefusal(): Promise<void> {
    return this.limits.context.budgets.delayRefusal(this.name)
  }

  protected override callsOf(callClass: CallClass): Budget {
    return (callClass === 'sync' ? this.limits.ofSync : this.limits.ofUsers).of(this.name)
  }
}

class BotCaller extends UserCaller {
  readonly bot = this.name
}

interface TokenPorts extends ServiceContext {
  readonly tokenKeys: Current<readonly Buffer[]>
}

/** Resolves connect tokens to users. */
export class UserCallers {
  readonly #ports: TokenPorts
  readonly #tokens: ConnectTokens
  readonly #byUid = new LRUCache<string, UserCaller>({ max: 100_000 })
  readonly #limits: CallLimits

  constructor(ports: TokenPorts, limits: CallLimits) {
    this.#limits = limits
    this.#ports = ports
    const { tokenKeys, clock, table } = ports
    const accessOf = async (uid: string) =>
      (await ports.asBackend().request(uid, 'LOOKUP', { uids: [uid] })).users[0]!
    this.#tokens = new ConnectTokens({ tokenKeys, clock, table, accessOf })
  }

  /**
   * Rejects with BAD_TOKEN, TOKEN_EXPIRED, TOKEN_REVOKED, BANNED, and the errors of the set.
   * @param isConnected true if the call only uses an existing connection, which a ban or sign-out
   * would close.
   */
  async authenticate(token: string, isConnected: boolean): Promise<KeyCaller> {
    const claim = this.#tokens.claimOf(token)
    const { uid, issuedAtMs: signInId, keyStamp } = claim
    if (this.#ports.table().table === undefined) throw new RingsetError('NO_TABLE')
    if (isConnected) requireCredential(claim, this.#ports.table().table)
    else await this.#tokens.check(claim)
    return this.of({ uid, signInId, keyStamp })
  }

  /** Returns the caller for a token that has already been verified. */
  of(signIn: SignIn): KeyCaller {
    const { uid, signInId, keyStamp } = signIn
    const known = this.#byUid.get(uid)
    const isSame = known?.signInId === signInId && known.keyStamp() === keyStamp
    const caller = isSame ? known : new UserCaller(uid, '', this.#limits, signIn)
    this.#byUid.set(uid, caller)
    return caller
  }

  /** See `hasOperatorBan`. A change takes effect within a second. */
  hasOperatorBan(uid: string): Promise<boolean> {
    return this.#tokens.hasOperatorBan(uid)
  }

  /** Whether an authenticated user is a guest. A promotion takes effect within a second. */
  isGuest(uid: string): Promise<boolean> {
    return this.#tokens.isGuest(uid)
  }
}

export const isToken = (secret: string): boolean => /^rs\d+\./.test(secret)

/** Authenticates callers with `UserKeys`. A replaced key or a ban takes effect after a second. */
export class BotCallers {
  readonly #limits: CallLimits
  readonly #validHashes = new LRUCache<string, Promise<string | undefined>>({
    max: 10_000,
    ttl: 1_000
  })
  readonly #byHash = new LRUCache<string, BotCaller>({ max: 10_000 })
  readonly #newKeys: Limiter

  constructor(limits: CallLimits) {
    this.#limits = limits
    this.#newKeys = new Limiter('unknownBotKeys', limiterEnv(limits.context), 1_000)
  }

  /** Rejects with API_KEY_INVALID, RATE_LIMITED, and the errors of the bot's set. */
  async authenticate(keys: UserKeys, secret: string): Promise<KeyCaller> {
    const uid = keys.uidOf(secret)
    const hash = hashOfApiKey(secret)
    if (uid === undefined) throw new RingsetError('API_KEY_INVALID')
    requireOpen(this.#limits.context.table().table, uid)
    // Rate-limit lookups of unknown keys, so that guessing cannot overload the routers.
    if (!this.#byHash.has(hash)) this.#newKeys.of('').take()
    if (!this.#validHashes.has(hash)) this.#validHashes.set(hash, keys.hashOf(uid))
    const validHash = await this.#validHashes.get(hash, { allowStale: true })
    if (validHash !== hash) throw new RingsetError('API_KEY_INVALID')
    const caller = this.#byHash.get(hash) ?? new BotCaller(uid, hash, this.#limits)
    this.#byHash.set(hash, caller)
    return caller
  }
}

export const secretOf = (authorization: string | undefined): string | undefined =>
  /^Bearer +(\S{1,1024})$/i.exec(authorization ?? '')?.[1]

/** Finds keys in the routing table. A revoked key is refused as soon as the node has the table. */
export class KeyCallers {
  readonly #limits: CallLimits
  #table: RoutingTable | undefined
  #byHash = new Map<string, KeyCaller>()

  constructor(limits: CallLimits) {
    this.#limits = limits
  }

  /** Throws API_KEY_INVALID, API_KEY_EXPIRED, TENANT_SUSPENDED and NO_TABLE. */
  authenticate(authorization: string | undefined): KeyCaller {
    const secret = secretOf(authorization)
    if (secret === undefined) {
      throw new RingsetError('API_KEY_INVALID', 'the `Authorization: Bearer KEY` header is missing')
    }
    this.#refresh()
    // This lookup need not be constant-time: its timing depends only on a hash, which reveals
    // nothing about a key.
    const caller = this.#byHash.get(hashOfApiKey(secret))
    if (caller === undefined) throw new RingsetError('API_KEY_INVALID')
    const refusal = keyRefusal(caller.key, this.#table!, this.#limits.context.clock.wallMs())
    if (refusal !== undefined) throw new RingsetError(refusal)
    return caller
  }

  #refresh(): void {
    const { table } = this.#limits.context.table()
    if (table === undefined) throw new RingsetError('NO_TABLE')
    requireOpen(table)
    if (table === this.#table) return
    this.#table = table
    this.#byHash = new Map(
      (table.apiKeys ?? []).map(key => [key.hash, new KeyCaller(key, table, this.#limits)])
    )
  }
}
