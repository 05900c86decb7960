import type { EndpointId } from '@ringset/protocol'

export interface LogicOptions {
  readonly id: string
  readonly setId: string
  readonly nodeId: string
  /** `host:port` of the node's peer listener. */
  readonly address: string
  readonly version: string
  /** The arbiters to contact until a routing table is available. */
  readonly arbiters: readonly EndpointId[]
  readonly bodyLimitBytes: number
  /** See `RouterLimits`. */
  readonly refusesUnknownUsers: boolean
  /** See `hidesGroup` in the protocol package. */
  hidesGroup(uid: string, session: string): boolean
  /** Maximum number of messages per history page. */
  readonly historyMessages: number
  /** The maximum number of in-flight and queued router requests. */
  readonly maxPending: number
  /** The timeout for requests that do not specify a deadline. */
  readonly defaultDeadlineMs: number
  readonly announceMs: number
  /** How long a stopping logic waits for its pending requests. */
  readonly stopMs: number
}

export const defaultLogicLimits = {
  bodyLimitBytes: 64 * 1024,
  refusesUnknownUsers: false,
  hidesGroup: (): boolean => false,
  historyMessages: 1_000,
  /** Requests to routers in flight or waiting. At the limit: `OVERLOADED`. */
  maxPending: 100_000,
  defaultDeadlineMs: 5_000,
  announceMs: 1_000,
  /**
   * Shutdown grace period for requests in progress. At the limit: the logic stops anyway; gateways
   * retry on another logic.
   */
  stopMs: 3_000
} as const
