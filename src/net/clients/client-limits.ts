import { hardLimits } from '@ringset/protocol/packets'

/** Limits on a `ClientListener`. All have defaults. */
export interface ClientLimits {
  /** The maximum size of a frame that an authenticated client sends. */
  readonly frameBytes: number
  /** The limits on frame size and on total bytes before authentication. */
  readonly greetingFrameBytes: number
  readonly greetingBytes: number
  /**
   * Limits on total and on unauthenticated connections. Above them, a connection is rejected with
   * TOO_MANY_CONNECTIONS.
   */
  readonly connections: number
  readonly greetings: number
  /**
   * Per-address limits on open connections and on the rate of new ones. Above them, a connection is
   * rejected with TOO_MANY_CONNECTIONS before any other work.
   */
  readonly connectionsPerAddress: number
  readonly connectionsPerSecondPerAddress: number
  /** Addresses and networks that are exempt from the per-address limits, such as proxies. */
  readonly exemptNetworks: readonly string[]
  /** Addresses and networks of load balancers that send the PROXY protocol. */
  readonly proxyProtocolFrom: readonly string[]
  /**
   * A connection is also rejected when its file descriptor reaches this number. The remaining
   * descriptors are reserved for other uses.
   */
  readonly descriptors: number
  /** How long a new connection has to authenticate before it is closed with HANDSHAKE_TIMEOUT. */
  readonly greetingTimeoutMs: number
  /**
   * Once a connection has more unsent bytes than this, PUSH packets are dropped. The client later
   * uses its cursors to fetch the missed messages.
   */
  readonly softBacklogBytes: number
  /**
   * Unsent bytes at which the connection is closed with SLOW_CONSUMER. The same happens after
   * `slowMs` above the soft limit.
   */
  readonly hardBacklogBytes: number
  readonly slowMs: number
  /**
   * The limit on unsent bytes across all connections. When it is exceeded, the connections with the
   * largest backlogs are closed.
   */
  readonly totalBacklogBytes: number
  /** How long the client of a closing connection has to read the queued data. */
  readonly closingMs: number
  /** The per-user rate limit for frames; see `ClientPacer`. */
  readonly userBytesPerSecond: number
  /** A separate per-user rate limit for handler requests; 0 = no limit. */
  readonly userRequestBytesPerSecond: number
}

export const defaultClientLimits: ClientLimits = {
  frameBytes: hardLimits.bodyBytes + 64 * 1024,
  /**
   * @limit Connections: size of a frame before CONNECT (bytes) → `FRAME_TOO_LARGE`; the connection
   * is closed
   */
  greetingFrameBytes: 4 * 1024,
  /** Total bytes before CONNECT. At the limit: `UNEXPECTED_PACKET`; the connection is closed. */
  greetingBytes: 16 * 1024,
  connections: 100_000,
  greetings: 10_000,
  connectionsPerAddress: 10_000,
  connectionsPerSecondPerAddress: 100,
  exemptNetworks: ['127.0.0.1', '::1'],
  proxyProtocolFrom: [],
  descriptors: Number.POSITIVE_INFINITY,
  greetingTimeoutMs: 5_000,
  softBacklogBytes: 256 * 1024,
  hardBacklogBytes: 2 * 1024 * 1024,
  /**
   * Time for which the backlog may exceed the soft limit. At the limit: `SLOW_CONSUMER`; the
   * connection is closed.
   */
  slowMs: 10_000,
  /**
   * Total send backlog of all connections. At the limit: the connections with the largest backlogs
   * are closed; their clients fetch the messages later.
   */
  totalBacklogBytes: 512 * 1024 * 1024,
  /**
   * Time allowed for flushing a connection before it closes. At the limit: the connection is closed
   * at once.
   */
  closingMs: 1_000,
  userBytesPerSecond: 512 * 1024,
  userRequestBytesPerSecond: 2 * 1024 * 1024
}
