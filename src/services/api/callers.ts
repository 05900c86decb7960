import { RingsetError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { rateOf, TokenBucket } from '../../base/token-bucket.ts'
import type { ClusterConfig } from '../../config/schema/schema.ts'
import { hashOfApiKey } from '../../net/clients/token.ts'
import type { ApiOperator } from '../../net/rpc/api-calls.ts'
import { type ApiKey, rolesScope } from '../../protocol/table/api-keys.ts'
import type { RoutingTable, Tenant } from '../../protocol/table/table.ts'
import type { TableView } from '../../protocol/table/table-view.ts'

/** Limit of the calls of one key that are in progress at one server. */
export const callsPerKey = 256
/** The calls of this time may arrive at once. */
const burstMs = 2_000

/** An API key, the holder of a certificate, or a user of the console. */
export interface Caller extends Omit<ApiOperator, 'via'> {
  readonly via: ApiOperator['via'] | 'api'
  /** Operators have none. */
  readonly key?: ApiKey
  readonly tenant?: Tenant | undefined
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
  readonly name: string
  readonly key: ApiKey
  readonly tenant: Tenant | undefined
  readonly #config: ClusterConfig
  readonly #clock: Clock
  readonly #bucket: TokenBucket
  #calls = 0

  constructor(key: ApiKey, table: RoutingTable, config: ClusterConfig, clock: Clock) {
    this.name = key.name
    this.key = key
    this.tenant = table.tenants.find(({ id }) => id === key.tenant)
    this.#config = config
    this.#clock = clock
    this.#bucket = new TokenBucket(
      rateOf(() => this.callsPerSecond, burstMs),
      clock.nowMs()
    )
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
  enter(): void {
    if (this.#calls >= callsPerKey) {
      throw new RingsetError('RATE_LIMITED', `the key has ${callsPerKey} calls in progress`)
    }
    if (this.#bucket.take(this.#clock.nowMs()) === 0) {
      const text = `the key may make ${this.callsPerSecond} calls per second`
      throw new RingsetError('RATE_LIMITED', text, { retryAfterMs: this.#bucket.waitMs })
    }
    this.#calls++
  }

  /** Later calls wait longer, so a batch may exceed the capacity of the bucket. */
  charge(calls: number): void {
    this.#bucket.tokens -= calls
  }

  leave(): void {
    this.#calls--
  }
}

/** Finds keys in the routing table. A revoked key is refused as soon as the node has the table. */
export class Callers {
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
    const secret = /^Bearer +(\S{1,200})$/i.exec(authorization ?? '')?.[1]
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
