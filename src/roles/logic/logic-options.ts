import type { ErrorCode } from '../../base/error-codes/error-codes.ts'
import type { EndpointId } from '../../protocol/endpoint.ts'
import type { PayloadOf } from '../../protocol/packets/kinds.ts'

/**
 * Checks a message before it is sent: undefined accepts it, a code rejects it (use one without
 * retry, for example FORBIDDEN). Runs synchronously for each message, in the order of the chain;
 * may run again for a repeated message.
 */
export type BeforeSendHook = (message: PayloadOf<'APPEND'>) => ErrorCode | undefined

export interface LogicOptions {
  readonly id: string
  readonly setId: string
  readonly nodeId: string
  /** `host:port` of the node's peer listener. */
  readonly address: string
  readonly version: string
  /** Arbiters to contact before a table names them. */
  readonly arbiters: readonly EndpointId[]
  readonly beforeSend: readonly BeforeSendHook[]
  readonly bodyLimitBytes: number
  /** Maximum number of messages per history page. */
  readonly historyMessages: number
  /** Maximum number of requests to routers in flight or waiting. */
  readonly maxPending: number
  /** Deadline of a request whose packet has none. */
  readonly defaultDeadlineMs: number
  readonly announceMs: number
  /** How long a stopping logic waits for its pending requests. */
  readonly stopMs: number
}

export const defaultLogicLimits = {
  beforeSend: [],
  bodyLimitBytes: 64 * 1024,
  historyMessages: 1_000,
  maxPending: 100_000,
  defaultDeadlineMs: 5_000,
  announceMs: 1_000,
  stopMs: 3_000
} as const
