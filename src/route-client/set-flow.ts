/*
 * Flow control for the requests of a route client to each set. route-client.ts sends and retries;
 * this file decides whether a request may be sent now, and which queued request is next.
 *
 * Sending everything at once would overload a slow leader, and flood the replicas during an
 * election. So the flow to a set has two modes:
 * - While the leader is unknown, at most one request per voter is admitted as a *probe*, which
 *   tries the replicas in turn. The other requests wait until the leader is found.
 * - With a known leader, a window limits the requests in flight, as in TCP. While requests wait, it
 *   doubles per round trip until the first overload, which halves it, and then grows by one per
 *   round trip. While responses are slow, it shrinks back to its initial size.
 *
 * Invariants:
 * - The known term never decreases, so a late hint cannot bring back the leader of an older term.
 * - A queued request holds no place, neither in the window nor as a probe. Every holder of a place
 *   is thus on its way to a router or has a retry scheduled, and the queue always moves again.
 * - Retries leave the queue before first attempts. Among first attempts, users take turns.
 */

import { type ErrorCode, RoundTrip } from '@ringset/base'
import { FairQueue, type PendingEntry, type Queued, unscheduled } from '@ringset/base/collections'
import { AdaptiveWindow } from '@ringset/limits'
import { type EndpointId, routerEndpoint } from '@ringset/protocol'
import {
  type LeaderHint,
  noSlot,
  type Packet,
  type PayloadOf,
  packet,
  type RequestKind,
  type WorkMeter
} from '@ringset/protocol/packets'
import type { TableView } from '@ringset/routing-table'
import type { RequestOptions, RouteOptions, RouteResult } from './route-types.ts'
import type { SetQuota } from './set-quotas.ts'

/** One request of a route client, from `request` to `onDone`. */
export class Pending implements PendingEntry {
  wakeAtMs = 0
  wakeTick = unscheduled
  readonly sequence: number
  /** The target key, if any. Its `slot` is computed again when a new table has tenant splits. */
  readonly key: string | undefined
  slot: number
  /** The target set, if the request is addressed to a set instead of a slot. */
  readonly setId: string | undefined
  /** The quota of the set that the request originally targeted. */
  readonly quota: SetQuota
  readonly kind: RequestKind
  readonly payload: Packet['payload']
  readonly priority: number
  readonly deadlineAtMs: number
  readonly onDone: (result: RouteResult<RequestKind>) => void

  meter: WorkMeter | undefined
  signal: RequestOptions<RequestKind>['signal']
  spansSlots: boolean | undefined
  waitsForSet: boolean | undefined
  isCrowded: RequestOptions<RequestKind>['isCrowded']
  /** The flow of the set that currently owns the slot. */
  flow: SetFlow | undefined
  /** `queued` is waiting for the window, `sent` is in flight, and `waiting` is backing off. */
  phase: 'queued' | 'sent' | 'waiting' = 'waiting'
  /** The request's entry in the queue of first attempts. */
  queued: Queued<Pending> | undefined
  sends = 0
  /** Number of attempts without a response; determines timeouts and backoff. */
  failures = 0
  /** The number of immediate retries at other replicas since the last backoff. */
  hops = 0
  sentTo: EndpointId = ''
  sentReplica = 0
  sentAtMs = 0
  sentEpoch = 0
  sentTerm = 0
  /** The replica on which this request just failed, or 0 if none. */
  avoid = 0
  /** Whether an earlier attempt may have taken effect, for example because it got no response. */
  maybeDone = false
  /** The last failure. */
  code: ErrorCode = 'NO_TABLE'

  constructor(
    sequence: number,
    target: { readonly key?: string; readonly slot?: number; readonly setId?: string },
    quota: SetQuota,
    kind: RequestKind,
    payload: Packet['payload'],
    priority: number,
    deadlineAtMs: number,
    onDone: (result: RouteResult<RequestKind>) => void
  ) {
    this.sequence = sequence
    this.key = target.key
    this.slot = target.slot ?? noSlot
    this.setId = target.setId
    this.quota = quota
    this.kind = kind
    this.payload = payload
    this.priority = priority
    this.deadlineAtMs = deadlineAtMs
    this.onDone = onDone
  }
  /** The packet of one attempt; all attempts carry the same ids. */
  packet(bootId: number, nowMs: number, slotEpoch: number, term: number): Packet {
    const sent = packet(this.kind, this.payload as PayloadOf<RequestKind>)
    sent.priority = this.priority
    sent.bootId = bootId
    sent.sequence = this.sequence
    sent.deadlineMs = Math.min(Math.max(Math.floor(this.deadlineAtMs - nowMs), 1), 0xffff)
    sent.slot = this.slot
    sent.slotEpoch = slotEpoch
    sent.term = term
    return sent
  }

  sent(to: EndpointId, replicaId: number, nowMs: number, term: number): void {
    this.phase = 'sent'
    this.sends++
    this.sentTo = to
    this.sentReplica = replicaId
    this.sentAtMs = nowMs
    this.sentTerm = term
  }
}

/** The mean round-trip time above which the window stops growing, as requests would only queue. */
const roundTripMaxMs = 200

/** Limit on sets that are known only from leader hints; further hints are dropped. */
const maxHintedSets = 1_000

/** Holds each set's flow, and tracks router availability from the table and the peer links. */
export class SetFlows {
  readonly #bySet = new Map<string, SetFlow>()
  readonly #down = new Set<EndpointId>()
  readonly #options: RouteOptions
  readonly #table: () => TableView

  constructor(options: RouteOptions, table: () => TableView) {
    this.#options = options
    this.#table = table
  }

  all(): Iterable<SetFlow> {
    return this.#bySet.values()
  }

  of(setId: string): SetFlow {
    return this.#bySet.get(setId) ?? this.#add(setId)
  }

  #add(setId: string): SetFlow {
    const flow = new SetFlow(setId, this.#options)
    this.#bySet.set(setId, flow)
    return flow
  }

  leaderOf(setId: string): number {
    return this.#bySet.get(setId)?.leader ?? 0
  }

  /** Records a leader hint. Returns the set's flow if the hint was new, otherwise undefined. */
  learn(hint: LeaderHint): SetFlow | undefined {
    const { setId, replicaId, term } = hint
    if (!this.#bySet.has(setId) && this.#bySet.size >= maxHintedSets) return undefined
    const flow = this.of(setId)
    if (!this.isUp(flow, replicaId) && term <= flow.term) return undefined
    return flow.learn(hint) ? flow : undefined
  }

  /** Called when the link to a router goes down or comes back up. */
  onPeer(peer: EndpointId, up: boolean): void {
    if (up) this.#down.delete(peer)
    else this.#down.add(peer)
  }

  /** Returns false if the link to the replica was lost. A replica never contacted counts as up. */
  isUp(flow: SetFlow, replicaId: number): boolean {
    return this.#down.size === 0 || !this.#down.has(flow.endpoint(replicaId))
  }

  voters(setId: string): number[] {
    const routers = this.#table().set(setId)?.routers ?? []
    return routers.filter(({ role }) => role === 'voter').map(({ replicaId }) => replicaId)
  }

  /**
   * Returns the maximum number of concurrent leader probes, or undefined if the leader is known.
   */
  probeLimit(flow: SetFlow): number | undefined {
    const known = flow.leader !== 0 && this.isUp(flow, flow.leader)
    return known ? undefined : this.voters(flow.setId).length
  }

  /**
   * Returns the voters in the order in which a probe tries them: each probe starts at a different
   * voter. The replica `avoid` moves to the back, followed only by replicas whose link is down.
   */
  rotateVoters(flow: SetFlow, avoid: number): number[] {
    const voters = this.voters(flow.setId)
    const start = flow.probed++ % Math.max(voters.length, 1)
    const rank = (replicaId: number): number => {
      if (!this.isUp(flow, replicaId)) return 2
      return replicaId === avoid ? 1 : 0
    }
    return [...voters.slice(start), ...voters.slice(0, start)].sort((a, b) => rank(a) - rank(b))
  }
}

/** The cached leader, the concurrency window and the request queue for one set. */
export class SetFlow {
  readonly setId: string
  /** The replica id of the leader; 0 while it is unknown. */
  leader = 0
  /** Newest known term; kept when the leader is reset, so that an older hint cannot restore it. */
  term = 0
  /** When the leader last answered a request. */
  lastAnswerMs = 0
  /** The latest send time among the answered requests. Older unanswered requests may be lost. */
  answeredSentMs = 0
  /** The number of probes so far, used to start each probe at a different voter. */
  probed = 0
  /** The number of unanswered requests to this set. */
  inFlight = 0
  /** Why no leader is known. */
  absence: ErrorCode = 'NO_LEADER'
  readonly roundTrip = new RoundTrip()
  readonly #options: RouteOptions
  readonly #window: AdaptiveWindow
  #halvedAtMs = 0
  readonly #probes = new Set<Pending>()
  /** Queued retries, which are sent ahead of first attempts. */
  readonly #retries = new Set<Pending>()
  /** Requests that wait for their first attempt, served round-robin by user. */
  readonly #firstAttempts = new FairQueue<Pending>(1)
  /** Endpoint names by replicaId, built once. */
  readonly #endpoints: EndpointId[] = []

  constructor(setId: string, options: RouteOptions) {
    this.setId = setId
    this.#options = options
    const { firstWindow: first, minWindow: min, maxWindow: max } = options
    this.#window = new AdaptiveWindow({ first, min, max, increase: 0, decrease: 1 / 2 })
  }

  endpoint(replicaId: number): EndpointId {
    this.#endpoints[replicaId] ??= routerEndpoint(this.setId, replicaId)
    return this.#endpoints[replicaId]
  }

  /**
   * Records a leader hint. Returns true if it has a newer term, or names the previously unknown
   * leader of the current term.
   */
  learn({ replicaId, term }: LeaderHint): boolean {
    if (replicaId === 0 || term < this.term) return false
    if (term === this.term && this.leader !== 0) return false
    this.term = term
    this.leader = replicaId
    this.#probes.clear()
    return true
  }

  /** Clears the cached leader if it is `replicaId`. Called after a refusal or a timeout. */
  forget(replicaId: number): void {
    if (this.leader === replicaId) this.leader = 0
  }

  /**
   * Returns the error code for a request that timed out and is known to have had no effect.
   * @param probes the probe limit, or undefined if the leader is known and its link is up.
   */
  reason(pending: Pending, probes: number | undefined): ErrorCode {
    return pending.phase === 'queued' ? this.reasonForQueue(probes) : finalCode(pending.code)
  }

  /** Like `reason`, for a request that is still queued. */
  reasonForQueue(probes: number | undefined): ErrorCode {
    return probes === undefined ? 'OVERLOADED' : finalCode(this.absence)
  }

  /** Whether requests are searching for the leader. */
  get isProbing(): boolean {
    return this.#probes.size > 0
  }

  isProbe(pending: Pending): boolean {
    return this.#probes.has(pending)
  }

  /** Whether requests are waiting for room in the window. */
  get waiting(): boolean {
    return this.#retries.size > 0 || this.#firstAttempts.size > 0
  }

  /**
   * Admits a request for sending, or returns false. While the leader is unknown, an admitted
   * request is registered as a probe.
   * @param probes the maximum number of concurrent probes, or undefined if the leader is known.
   */
  tryAdmit(pending: Pending, probes: number | undefined): boolean {
    if (probes === undefined) return !this.waiting && this.inFlight < this.#window.size
    if (this.#probes.has(pending)) return true
    if (this.#probes.size >= probes) return false
    this.#probes.add(pending)
    return true
  }

  queue(pending: Pending): void {
    this.#probes.delete(pending)
    if (pending.sends > 0) this.#retries.add(pending)
    else pending.queued = this.#firstAttempts.add(userOf(pending), pending, 1)
  }

  /** Unregisters a probe whose request has finished or now targets another set. */
  drop(pending: Pending): void {
    this.#probes.delete(pending)
  }

  unqueue(pending: Pending): void {
    this.#retries.delete(pending)
    if (pending.queued !== undefined) this.#firstAttempts.remove(pending.queued)
    pending.queued = undefined
  }

  /** Dequeues the next request that may be sent. See `tryAdmit` for `probes`. */
  takeNext(probes: number | undefined): Pending | undefined {
    const busy =
      probes === undefined ? this.inFlight >= this.#window.size : this.#probes.size >= probes
    if (busy) return undefined
    const [again] = this.#retries
    const first = again ?? this.#firstAttempts.take()
    if (first === undefined) return undefined
    this.#retries.delete(first)
    if (probes !== undefined) this.#probes.add(first)
    return first
  }

  /** Timeout of a first attempt. */
  get timeoutMs(): number {
    return this.roundTrip.timeoutMs(this.#options.firstAttemptMs, this.#options.maxAttemptMs)
  }

  /** Records a response from the leader, and adapts the round-trip estimate and the window. */
  answered(nowMs: number, { sentAtMs, maybeDone }: Pending): void {
    this.lastAnswerMs = nowMs
    // Take no sample if the response may belong to an earlier attempt (Karn's algorithm).
    if (maybeDone) return
    this.roundTrip.sample(nowMs - sentAtMs)
    this.answeredSentMs = Math.max(this.answeredSentMs, sentAtMs)
    const window = this.#window
    if (this.roundTrip.meanMs <= roundTripMaxMs) window.succeeded(this.waiting, 1)
    else if (window.size > this.#options.firstWindow) window.resize(window.size - 1 / 2)
  }

  /**
   * Halves the window after OVERLOADED. Refusals of requests sent before the last halving are
   * ignored, because they belong to the same overload.
   */
  overloaded(nowMs: number, sentAtMs: number): void {
    if (sentAtMs <= this.#halvedAtMs) return
    this.#halvedAtMs = nowMs
    this.#window.congested(this.inFlight - (this.inFlight % 2))
  }

  /**
   * Shrinks the window to the current in-flight count, because the link is full. If nothing is in
   * flight, returns false and changes nothing, since no response would resume the queue.
   */
  shrinkToInFlight(): boolean {
    if (this.inFlight === 0) return false
    this.#window.resize(this.inFlight)
    return true
  }
}

/** The key of a request in the fair queue: its uid. Requests without one share the empty key. */
function userOf({ payload }: Pending): string {
  return 'uid' in payload ? payload.uid : ''
}

/** Converts the error of one attempt into the final error of a request that had no effect. */
function finalCode(code: ErrorCode): ErrorCode {
  if (code === 'NOT_LEADER') return 'NO_LEADER'
  return code === 'TIMEOUT' || code === 'PROPOSAL_DROPPED' ? 'SET_UNAVAILABLE' : code
}
