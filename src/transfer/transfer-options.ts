import type { ErrorCode } from '@ringset/base'
import type { EndpointId } from '@ringset/protocol'
import type { RecordRequest } from '@ringset/protocol/features'
import { openPolicy, type Policy, type UserCredential } from '@ringset/routing-table/access'
import type { GatewayTraits, ZonePreferences } from './connections/balance-plan.ts'

/** The user and the expiry of a valid connect token. */
export interface TokenClaim extends UserCredential {
  /** The wall-clock time at which the token expires. */
  readonly expiresAtMs: number
}

/** Checks a connect token. Returns an error code if it is refused. */
export type VerifyToken = (token: string) => TokenClaim | ErrorCode

export interface TransferLimits {
  /** Maximum client connections, enforced by the listener. */
  readonly connections: number
  readonly handshakeTimeoutMs: number
  /** The gateway's estimated sign-in capacity, used until it measures a higher rate. */
  readonly signInsPerSecond: number
  /** The maximum number of unanswered requests per connection. */
  readonly unackedPerConnection: number
  /**
   * The per-user read rate limit on this gateway, counting message bodies plus a fixed cost per
   * message. 0 means no limit.
   */
  readonly readBytesPerSecond: number
  readonly bodyBytes: number
  /** The edit window. The gateway only announces it to clients; routers enforce it. */
  readonly editWindowMs: number
  /** The maximum number of in-flight and queued logic requests, across all connections. */
  readonly pending: number
  /** The maximum total size of unanswered messages, across all connections. */
  readonly heldBytes: number
  /** Like `heldBytes`, but per user, and including the per-message cost. */
  readonly heldBytesPerUser: number
  /** The payload size at which a PUSH is full and a new packet is started. */
  readonly pushBytes: number
  /** The maximum number of sessions per connection whose unacknowledged pushes are tracked. */
  readonly watchedSessions: number
  /** Whether users must stay within their tenants. */
  readonly isolatesTenants: boolean
  /** The bots that serve all tenants. */
  readonly sharedBots: readonly string[]
  /** What users may do. A change replaces the array. */
  readonly policy: Policy
}

export interface TransferTimes {
  readonly heartbeatMinMs: number
  readonly heartbeatMaxMs: number
  /** How long APPEND is retried before the client gets TIMEOUT. */
  readonly submitDeadlineMs: number
  /** Deadline of REGISTER, SYNC, HISTORY_READ, and of one attempt at UNREGISTER. */
  readonly requestDeadlineMs: number
  /** The minimum timeout per attempt at a logic. Slow responses raise it by a factor of up to 4. */
  readonly attemptMs: number
  readonly renewMs: number
  readonly announceMs: number
  /** Clients leave within this window when the gateway stops. */
  readonly drainMs: number
}

/** See the `handlers` section of the configuration. */
export interface HandlerSettings {
  /** An instance that is silent for this long is considered lost. */
  readonly silenceMs: number
  /** How many times a request with an idempotency key may be retried after its instance is lost. */
  readonly retries: number
  /** The number of instances that each of these services should have. */
  readonly services: readonly {
    readonly name: string
    readonly tenant?: string | undefined
    readonly instances: number
  }[]
}

export const defaultHandlerSettings: HandlerSettings = {
  silenceMs: 5_000,
  retries: 1,
  services: []
}

/** What `Rebalancer` needs from the configuration. It may change in place. */
export interface BalanceSettings extends ZonePreferences {
  /** Whether this gateway moves its surplus connections to others. */
  readonly isEnabled: boolean
  readonly traits: GatewayTraits
}

export const defaultBalanceSettings: BalanceSettings = {
  isEnabled: true,
  traits: { pool: 'default', zone: 'default', weight: 1 },
  homeZone: undefined,
  hasClientZones: false
}

export interface TransferOptions {
  readonly id: string
  readonly setId: string
  readonly nodeId: string
  /** `host:port` of the node's peer listener. */
  readonly address: string
  /** `tcp://host:port` of each client listener. */
  readonly clientAddresses: readonly string[]
  /** Ids of the standby gateways of all sets. */
  readonly standbys?: readonly string[]
  readonly version: string
  /** The arbiters to contact until a routing table is available. */
  readonly arbiters: readonly EndpointId[]
  readonly limits: TransferLimits
  readonly times: TransferTimes
  readonly balance: BalanceSettings
  /** The settings for handlers, which may change in place. Default: `defaultHandlerSettings`. */
  readonly handlers?: HandlerSettings
  /** Hashes an API key as the routing table stores it. */
  readonly hashApiKey: (key: string) => string
  /** Called for each finished handler request. */
  readonly recordRequest?: RecordRequest
}

/** Sign-ins per second that a slow core running all roles sustains alongside its other work. */
export const signInsPerCore = 350

export const defaultTransferLimits: TransferLimits = {
  connections: 50_000,
  handshakeTimeoutMs: 5_000,
  signInsPerSecond: 2 * signInsPerCore,
  /** @limit Connections: unanswered requests per connection → `OVERLOADED` */
  unackedPerConnection: 1_000,
  readBytesPerSecond: 2 * 1024 * 1024,
  bodyBytes: 64 * 1024,
  editWindowMs: 0,
  /**
   * Pending requests to logics, across all connections. At the limit: `OVERLOADED`; requests for
   * one set can use at most a quarter.
   */
  pending: 100_000,
  /**
   * Total size of unacknowledged messages across all connections. At the limit: `OVERLOADED`,
   * retried by the client; messages for one set can use at most a quarter.
   */
  heldBytes: 256 * 1024 * 1024,
  /**
   * @limit Connections: total size of a user's unacknowledged messages, plus 512 bytes per message
   * → `OVERLOADED`, retried by the client
   */
  heldBytesPerUser: 8 * 1024 * 1024,
  /** Payload bytes per PUSH. At the limit: a new PUSH begins; a single message may be larger. */
  pushBytes: 256 * 1024,
  /**
   * Sessions per connection whose pushes are tracked for retransmission. At the limit: the next
   * heartbeat recovers lost pushes in other sessions.
   */
  watchedSessions: 32,
  isolatesTenants: false,
  sharedBots: [],
  policy: openPolicy
}

export const defaultTransferTimes: TransferTimes = {
  heartbeatMinMs: 10_000,
  heartbeatMaxMs: 300_000,
  /** @limit Connections: retry deadline for a SEND (ms) → `TIMEOUT`, outcome unknown */
  submitDeadlineMs: 20_000,
  /**
   * @limit Connections: retry deadline for CONNECT, PING and HISTORY (ms) → `TIMEOUT` or the last
   * error
   */
  requestDeadlineMs: 5_000,
  attemptMs: 2_000,
  renewMs: 1_000,
  announceMs: 1_000,
  /**
   * Time allowed for clients to leave a gateway that is stopping. At the limit: their connections
   * are closed.
   */
  drainMs: 2_000
}
