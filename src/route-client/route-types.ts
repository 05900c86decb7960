import type { Metrics, Random, RingsetError } from '@ringset/base'
import type { EndpointId } from '@ringset/protocol'
import type { AnswerKind, Packet, RequestKind, WorkMeter } from '@ringset/protocol/packets'
import type { TableView } from '@ringset/routing-table'
import type { RetryBudgetOptions } from './set-quotas.ts'

/** The services that a route client needs; every `RoleEnv` provides them. */
export interface RouteEnv {
  /** Monotonic milliseconds. */
  nowMs(): number
  readonly random: Random
  /** A random number chosen at process start. It forms the first half of every idempotency id. */
  readonly bootId: number
  /** Returns false if the packet was definitely dropped. Must not call back synchronously. */
  send(to: EndpointId, packet: Packet): boolean
  table(): TableView
  readonly metrics?: Metrics
  /** Called when the client learns a set's leader. */
  onLeader?(): void
}

/**
 * Where a request is sent. `key` targets the set that owns the slot of a uid or other name; the
 * slot and its owner may both change during the request. `slot` targets the slot's owner. `setId`
 * targets that set's router group, for requests that belong to no slot.
 */
export type RouteTarget =
  { readonly key: string } | { readonly slot: number } | { readonly setId: string }

/**
 * The response packet, or an error: `error.outcome` tells whether the request may still take
 * effect.
 */
export type RouteResult<K extends RequestKind> = Packet<AnswerKind<K>> | RingsetError

export interface RequestOptions<K extends RequestKind> {
  /** The total timeout across all attempts. */
  readonly deadlineMs: number
  /** From 0 (most urgent) to 15. Defaults to 8. */
  readonly priority?: number
  /** Accumulates the work that the routers report in their responses, including refusals. */
  readonly meter?: WorkMeter | undefined
  /** Once the signal is aborted, the request fails with CANCELLED instead of being resent. */
  readonly signal?: { readonly aborted: boolean } | undefined
  /**
   * Whether the request contains keys from several slots of one set. Such a request is not retried
   * after an error in `slotRefusals`, because only the caller can split it.
   */
  readonly spansSlots?: boolean | undefined
  /** Whether the request keeps retrying while its set is down, instead of failing fast. */
  readonly waitsForSet?: boolean | undefined
  /**
   * Whether the caller is short of a resource that its requests to all sets share. The request then
   * fails fast once its set has had no known leader for a while, even if the set is not known to be
   * down.
   */
  readonly isCrowded?: (() => boolean) | undefined
  /**
   * Called exactly once, no later than one tick after the deadline. It is called synchronously only
   * if the request is refused immediately with OVERLOADED.
   */
  readonly onDone: (result: RouteResult<K>) => void
}

export interface RouteOptions extends RetryBudgetOptions {
  /** The maximum number of in-flight and queued requests. Further requests get OVERLOADED. */
  readonly maxPending: number
  /** Like `maxPending`, but per set, so that an unresponsive set cannot starve the others. */
  readonly maxPendingPerSet: number
  /** Bounds of the per-attempt timeout, which tracks the round trip and doubles on failure. */
  readonly firstAttemptMs: number
  readonly maxAttemptMs: number
  readonly minBackoffMs: number
  readonly maxBackoffMs: number
  /** The maximum backoff for a probe, a request that searches for the leader while others wait. */
  readonly maxProbeMs: number
  /** The initial in-flight limit per set. It then adapts between `minWindow` and `maxWindow`. */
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
  /**
   * Retries per first attempt, except those to a newly elected leader. At the limit: retries wait.
   */
  retryShare: 0.1,
  /** Additional retries per second. At the limit: retries wait. */
  retryFloorPerSecond: 50,
  retryBurst: 1_000
}

/** Cumulative counters since startup. */
export interface RouteCounters {
  readonly requests: number
  /** Packets sent. */
  readonly sends: number
  /** The number of resends, which are caused by faults and stale routing information. */
  readonly extraHops: number
  readonly pending: number
}
