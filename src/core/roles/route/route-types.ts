import type { RingsetError } from '#base/errors.ts'
import type { Metrics, Random } from '#base/ports.ts'
import type { EndpointId } from '#protocol/endpoint.ts'
import type { AnswerKind, RequestKind } from '#protocol/packets/kinds.ts'
import type { Packet } from '#protocol/packets/packet.ts'
import type { TableView } from '#protocol/table/table-view.ts'
import type { WorkMeter } from '#protocol/work/work.ts'
import type { RetryBudgetOptions } from './set-quotas.ts'

/** The services that a route client needs; every `RoleEnv` provides them. */
export interface RouteEnv {
  /** Monotonic milliseconds. */
  nowMs(): number
  readonly random: Random
  /** Random at each start of the process; first half of all idempotency ids. */
  readonly bootId: number
  /** False when the packet was certainly dropped. Must not call back before it returns. */
  send(to: EndpointId, packet: Packet): boolean
  table(): TableView
  readonly metrics?: Metrics
  /** The client has learned a set's leader. */
  onLeader?(): void
}

/**
 * Keyed by key: the set that owns the slot of a uid or another name; both may change during the
 * request. Keyed by slot: the set that owns it. By set: that set's group, for requests that belong
 * to no slot.
 */
export type RouteTarget =
  | { readonly key: string }
  | { readonly slot: number }
  | { readonly setId: string }

/**
 * The response packet, or an error: `error.outcome` tells whether the request may still take
 * effect.
 */
export type RouteResult<K extends RequestKind> = Packet<AnswerKind<K>> | RingsetError

export interface RequestOptions<K extends RequestKind> {
  /** Timeout for all attempts together. */
  readonly deadlineMs: number
  /** 0 most urgent … 15; default 8. */
  readonly priority?: number
  /** Accumulates the work that the routers report in their responses, including refusals. */
  readonly meter?: WorkMeter | undefined
  /** Once it is aborted, the request is not sent again, and ends with CANCELLED instead. */
  readonly signal?: { readonly aborted: boolean } | undefined
  /**
   * The request has keys of several slots of one set. It fails after one of `slotRefusals`, because
   * only the caller can split it.
   */
  readonly spansSlots?: boolean | undefined
  /**
   * Runs exactly once, at the latest one tick after the deadline; inside `request` only when the
   * request is refused immediately (OVERLOADED).
   */
  readonly onDone: (result: RouteResult<K>) => void
}

export interface RouteOptions extends RetryBudgetOptions {
  /** Requests in flight or waiting; more are refused with OVERLOADED. */
  readonly maxPending: number
  /** The same limit per set: a set that does not answer must leave room for the others. */
  readonly maxPendingPerSet: number
  /** Bounds of the per-attempt timeout, which tracks the round trip and doubles on failure. */
  readonly firstAttemptMs: number
  readonly maxAttemptMs: number
  readonly minBackoffMs: number
  readonly maxBackoffMs: number
  /** The longest backoff of a request that searches for the leader while others wait. */
  readonly maxProbeMs: number
  /** Initial number of requests in flight to one set; the number adapts between both limits. */
  readonly firstWindow: number
  readonly minWindow: number
  readonly maxWindow: number
}

export const defaultRouteOptions: RouteOptions = {
  maxPending: 100_000,
  maxPendingPerSet: 25_000,
  firstAttemptMs: 300,
  maxAttemptMs: 3_000,
  minBackoffMs: 10,
  maxBackoffMs: 250,
  maxProbeMs: 50,
  firstWindow: 256,
  minWindow: 16,
  maxWindow: 4_096,
  retryShare: 0.1,
  retryFloorPerSecond: 50,
  retryBurst: 1_000
}

/** Cumulative counters since startup. */
export interface RouteCounters {
  readonly requests: number
  /** Packets sent. */
  readonly sends: number
  /** Sends after the first one of a request: the cost of outdated information and of faults. */
  readonly extraHops: number
  readonly pending: number
}
