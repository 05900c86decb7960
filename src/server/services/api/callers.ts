import { RingsetError } from '@ringset/core/base/errors.ts'
import type { Clock } from '@ringset/core/base/ports.ts'
import { RateLimit } from '@ringset/core/base/rate-limit.ts'
import { type Rate, rateOf, TokenBucket } from '@ringset/core/base/token-bucket.ts'
import type { StoredBot } from '@ringset/core/protocol/records/bot-records.ts'
import { type ApiKey, rolesScope } from '@ringset/core/protocol/table/api-keys.ts'
import type { RoutingTable, Tenant } from '@ringset/core/protocol/table/table.ts'
import type { TableView } from '@ringset/core/protocol/table/table-view.ts'
import { hashOfApiKey } from '@ringset/net/clients/token.ts'
import type { Current } from '@ringset/net/reloaded.ts'
import type { ApiOperator } from '@ringset/net/rpc/api-calls.ts'
import { LRUCache } from 'lru-cache'
import type { ClusterConfig } from '#config/schema/schema.ts'
import { Bots, botLimits, uidOfBotKey } from '../features/bots/bots.ts'
import { Account } from '../foundation/budgets/account.ts'
import { type InputMeter, keyLimits, type UserAccount } from '../foundation/budgets/budgets.ts'
import { CallWork } from '../foundation/budgets/call-work.ts'
import { ConnectTokens } from '../foundation/callers/connect-tokens.ts'
import type { ServiceContext } from '../foundation/context/context.ts'
import { keyShape, userShape } from './admission.ts'

export const requestBytes = 1024 * 1024
/** Limit of the calls of one key that are in progress at one server. */
export const callsPerKey = 256
/** This many of them may wait for handlers. The others remain for messages. */
const handlerCallsMax = 128
/** The calls of this time may arrive at once. */
const burstMs = 2_000
/** This many requests to sets count as one call of a key. */
const requestsPerCall = 8

/** An API key, the holder of a certificate, or a user of the console. */
export interface Caller extends Omit<ApiOperator, 'via'> {
  readonly via: ApiOperator['via'] | 'api'
  /** Operators have none. */
  readonly key?: ApiKey
  readonly tenant?: Tenant | undefined
  /** For the key of a bot: its uid. */
  readonly bot?: string
  /** For the key of a bot and the token of a user: the only user as whom it acts. */
  readonly actsAs?: string
  /** Whether it may use this uid, group or room. */
  owns(name: string): boolean
  hasScope(scope: string): boolean
  /** Counts further calls for its rate limit. */
  charge(calls: number): void
}

export function operatorCaller(operator: ApiOperator): Caller {
  return { ...operator, owns: () => true, hasScope: () => true, charge: () => {} }
}

/** A key, and its use of this server. */
export class KeyCaller implements Caller {
  readonly via = 'api'
  readonly isPerson = false
  readonly shape = keyShape
  readonly name: string
  readonly key: ApiKey
  readonly tenant: Tenant | undefined
  readonly #config: ClusterConfig
  readonly #clock: Clock
  readonly #rate: Rate
  readonly #bucket: TokenBucket
  #account: Account | undefined
  #calls = 0
  #handlerCalls = 0

  constructor(key: ApiKey, table: RoutingTable, config: ClusterConfig, clock: Clock) {
    this.name = key.name
    this.key = key
    this.tenant = table.tenants.find(({ id }) => id === key.tenant)
    this.#config = config
    this.#clock = clock
    this.#rate = rateOf(this.callsPerSecond, burstMs)
    this.#bucket = new TokenBucket(this.#rate, clock.nowMs())
  }

  get callsPerSecond(): number {
    return this.key.callsPerSecond || this.#config.api.callsPerSecond
  }

  owns(name: string): boolean {
    if (this.key.tenant === '') return true
    return this.tenant !== undefined && name.startsWith(this.tenant.prefix)
  }

  hasScope(scope: string): boolean {
    // A role in the console is not limited to a tenant.
    if (scope === rolesScope && this.key.tenant !== '') return false
    return this.key.scopes.includes(scope)
  }

  /** Counts a call; `leave` must follow. Throws RATE_LIMITED. */
  enter(isForHandler = false): void {
    if (isForHandler && this.#handlerCalls >= handlerCallsMax) {
      throw new RingsetError('RATE_LIMITED', `${handlerCallsMax} calls wait for handlers`)
    }
    if (this.#calls >= callsPerKey) {
      throw new RingsetError('RATE_LIMITED', `the key has ${callsPerKey} calls in progress`)
    }
    Object.assign(this.#rate, rateOf(this.callsPerSecond, burstMs))
    if (this.#bucket.take(this.#clock.nowMs()) === 0) {
      const text = `the key may make ${this.callsPerSecond} calls per second`
      throw new RingsetError('RATE_LIMITED', text, { retryAfterMs: this.#bucket.waitMs })
    }
    this.#calls++
    if (isForHandler) this.#handlerCalls++
  }

  /** Later calls wait longer, so a batch may exceed the capacity of the bucket. */
  charge(calls: number): void {
    this.#bucket.tokens -= calls
  }

  leave(isForHandler = false): void {
    this.#calls--
    if (isForHandler) this.#handlerCalls--
  }

  /** Begins the work of a call; `end` must follow. Throws RATE_LIMITED. */
  begin(): CallWork {
    this.#account ??= new Account(keyLimits, this.#clock)
    return new CallWork(this.#account, true)
  }

  /** A call counts as several if it has stored several messages, or has sent many requests. */
  end({ messages, requests }: CallWork): void {
    this.charge(Math.max(messages, Math.floor(requests / requestsPerCall), 1) - 1)
  }

  /** Undefined if the bytes of requests are free. */
  meterInput(): InputMeter | undefined {
    return undefined
  }

  /** Resolves when a refusal for a limit may be sent. */
  async delayRefusal(): Promise<void> {}
}

/** A user or a bot. It has no scopes (user-rules.ts), and only isolated tenants confine it. */
export class UserCaller extends KeyCaller {
  readonly actsAs = this.name
  override readonly shape = userShape
  readonly #context: ServiceContext

  constructor(name: string, hash: string, context: ServiceContext) {
    const { callsPerSecond } = botLimits
    const key = {
      name,
      hash,
      callsPerSecond,
      scopes: [],
      tenant: '',
      createdAtMs: 0,
      expiresAtMs: 0
    }
    super(key, context.table().table!, context.config, context.clock)
    this.#context = context
  }

  override owns(name: string): boolean {
    const { config, directory } = this.#context
    return (
      !config.cluster.isolateTenants || directory.prefixOf(name) === directory.prefixOf(this.name)
    )
  }

  override begin(): CallWork {
    return this.#account().admit()
  }

  /** The budget of the user has paid for the work. */
  override end(): void {}

  override meterInput(): InputMeter {
    return this.#account().meterInput()
  }

  override delayRefusal(): Promise<void> {
    return this.#account().delayRefusal()
  }

  #account(): UserAccount {
    return this.#context.budgets.of(this.name)
  }
}

class BotCaller extends UserCaller {
  readonly bot = this.name
}

interface TokenPorts extends ServiceContext {
  readonly tokenKeys: Current<readonly Buffer[]>
}

/** Finds the users of connect tokens. */
export class UserCallers {
  readonly #ports: TokenPorts
  readonly #tokens: ConnectTokens
  readonly #byUid = new LRUCache<string, UserCaller>({ max: 100_000 })

  constructor(ports: TokenPorts) {
    this.#ports = ports
    const { tokenKeys, clock } = ports
    const accessOf = async (uid: string) =>
      (await ports.asBackend().request(uid, 'LOOKUP', { uids: [uid] })).users[0]!
    this.#tokens = new ConnectTokens({ tokenKeys, clock, accessOf })
  }

  /**
   * Rejects with BAD_TOKEN, TOKEN_EXPIRED, TOKEN_REVOKED, BANNED, and the errors of the set.
   * @param isConnected the call only uses a connection, which a ban or a sign-out would end.
   */
  async authenticate(token: string, isConnected: boolean): Promise<KeyCaller> {
    const { uid, issuedAtMs } = this.#tokens.claimOf(token)
    if (this.#ports.table().table === undefined) throw new RingsetError('NO_TABLE')
    if (!isConnected) await this.#tokens.check(uid, issuedAtMs)
    const caller = this.#byUid.get(uid) ?? new UserCaller(uid, '', this.#ports)
    this.#byUid.set(uid, caller)
    return caller
  }
}

export const isToken = (secret: string): boolean => /^rs\d+\./.test(secret)

/** Finds the keys of bots in their records. A replaced key or a ban counts after a second. */
export class BotCallers {
  readonly #context: ServiceContext
  readonly #bots = new LRUCache<string, Promise<StoredBot | undefined>>({ max: 10_000, ttl: 1_000 })
  readonly #byHash = new LRUCache<string, BotCaller>({ max: 10_000 })
  readonly #newKeys: RateLimit

  constructor(context: ServiceContext) {
    this.#context = context
    this.#newKeys = new RateLimit(60_000, context.clock.nowMs, 1_000)
  }

  /** Rejects with API_KEY_INVALID, RATE_LIMITED, and the errors of the bot's set. */
  async authenticate(secret: string): Promise<KeyCaller> {
    const uid = uidOfBotKey(secret)
    const hash = hashOfApiKey(secret)
    if (uid === undefined) throw new RingsetError('API_KEY_INVALID')
    // Guessed keys must not overload the routers.
    if (!this.#byHash.has(hash)) this.#newKeys.take('')
    if (!this.#bots.has(hash)) this.#bots.set(hash, new Bots(this.#context).active(uid))
    const bot = await this.#bots.get(hash, { allowStale: true })
    if (bot?.keyHash !== hash) throw new RingsetError('API_KEY_INVALID')
    const caller = this.#byHash.get(hash) ?? new BotCaller(uid, hash, this.#context)
    this.#byHash.set(hash, caller)
    return caller
  }
}

export const secretOf = (authorization: string | undefined): string | undefined =>
  /^Bearer +(\S{1,1024})$/i.exec(authorization ?? '')?.[1]

/** Finds keys in the routing table. A revoked key is refused as soon as the node has the table. */
export class KeyCallers {
  readonly #view: () => TableView
  readonly #config: ClusterConfig
  readonly #clock: Clock
  #table: RoutingTable | undefined
  #byHash = new Map<string, KeyCaller>()

  constructor(view: () => TableView, config: ClusterConfig, clock: Clock) {
    this.#view = view
    this.#config = config
    this.#clock = clock
  }

  /** Throws API_KEY_INVALID, API_KEY_EXPIRED and NO_TABLE. */
  authenticate(authorization: string | undefined): KeyCaller {
    const secret = secretOf(authorization)
    if (secret === undefined) {
      throw new RingsetError('API_KEY_INVALID', 'the header `Authorization: Bearer KEY` is missing')
    }
    this.#refresh()
    // The time of this look-up depends only on a hash, which reveals nothing about a key.
    const caller = this.#byHash.get(hashOfApiKey(secret))
    if (caller === undefined) throw new RingsetError('API_KEY_INVALID')
    const { expiresAtMs } = caller.key
    if (expiresAtMs === 0 || this.#clock.wallMs() < expiresAtMs) return caller
    throw new RingsetError('API_KEY_EXPIRED')
  }

  #refresh(): void {
    const { table } = this.#view()
    if (table === undefined) throw new RingsetError('NO_TABLE')
    if (table === this.#table) return
    this.#table = table
    const callerOf = (key: ApiKey): KeyCaller => {
      const known = this.#byHash.get(key.hash)
      const isSame = JSON.stringify(known?.key) === JSON.stringify(key)
      return isSame ? known! : new KeyCaller(key, table, this.#config, this.#clock)
    }
    this.#byHash = new Map((table.apiKeys ?? []).map(key => [key.hash, callerOf(key)]))
  }
}
