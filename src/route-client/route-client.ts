/*
 * Sends a request to the router that can execute it, and retries until it has a result.
 *
 * That router is the Raft leader of the set that owns the key's slot. Both the owner and the leader
 * can change at any time, and a proxy or a look-up would add a round trip to each request. So the
 * client uses its process's routing table and a cached leader for each set. A router that gets a
 * misdirected request refuses it, and a leader hint or a newer table corrects the cache.
 *
 * A request (`Pending`) is in one of three phases: `queued` until the set's concurrency window has
 * room, `sent`, or `waiting` for a retry. Three helpers keep a failing set from causing a retry
 * storm or starving the others: `SetFlow` (the window and the search for the leader), `SetQuotas`
 * (the retry budget) and `SetOutages` (a circuit breaker).
 *
 * Invariants:
 * - `onDone` runs exactly once, at the latest one tick after the deadline.
 * - All attempts carry the same boot id and sequence number, and the same payload.
 * - A message that an unanswered attempt may have stored (`maybeDone`) never fails with an error
 *   that says it had no effect.
 * - The number of pending requests is bounded, for each set and in total.
 *
 * The client does no I/O and has no timer. Its owner calls `onPacket`, `onPeer`, `onTable`, and
 * `tick` about every 10 ms, as route-role.ts does.
 */

import {
  backoffMs,
  type ErrorCode,
  errorCodeOf,
  errorCodes,
  RingsetError,
  withJitter
} from '@ringset/base'
import { PendingTable } from '@ringset/base/collections'
import { type EndpointId, isFrom } from '@ringset/protocol'
import {
  answerTo,
  type KeyedRequest,
  type LeaderHint,
  noteEffect,
  type Packet,
  type PayloadOf,
  prices,
  type RequestKind,
  routingKeyFor,
  workOf
} from '@ringset/protocol/packets'
import {
  answerAfterRetries,
  carriesMessage,
  isOutage,
  isRetriedInTransit,
  refusal,
  slotRefusals
} from './message-refusal.ts'
import {
  defaultRouteOptions,
  type RequestOptions,
  type RouteCounters,
  type RouteEnv,
  type RouteOptions,
  type RouteResult,
  type RouteTarget
} from './route-types.ts'
import { Pending, type SetFlow, SetFlows } from './set-flow.ts'
import { SetOutages } from './set-outages.ts'
import { SetQuotas } from './set-quotas.ts'

/** After these errors, a request is retried as soon as a new leader is known. */
const waitsForLeader = new Set<ErrorCode>([
  'NOT_LEADER',
  'NO_LEADER',
  'PROPOSAL_DROPPED',
  'TIMEOUT',
  'UNREACHABLE'
])

/**
 * Reads that report an outage as SET_UNAVAILABLE even after an unanswered attempt. Other requests
 * get TIMEOUT in that case, because they may have taken effect.
 */
const serviceReads = new Set<RequestKind>(['RECORDS_READ', 'NAMES', 'LOOKUP'])

/** How long a search for a leader lasts before `isCrowded` applies. Elections are shorter. */
const crowdedAfterMs = 2_000
const crowdedCheckMs = 250

/** Failures that a newer table may resolve. */
const waitsForTable = new Set<ErrorCode>([
  'NO_TABLE',
  'SET_UNAVAILABLE',
  'UNREACHABLE',
  'STALE_SLOT',
  'MOVED'
])

/** Routes requests to the leaders of sets. */
export class RouteClient {
  readonly #env: RouteEnv
  readonly #options: RouteOptions
  readonly #pending: PendingTable<Pending>
  readonly #flows: SetFlows
  readonly #quotas: SetQuotas
  readonly #outages: SetOutages
  /** The sets that have no known leader, and since when. */
  #searches = new Map<SetFlow, number>()
  #checkedAtMs = 0
  #sequence = 0
  #requests = 0
  #sends = 0
  #extraHops = 0

  constructor(env: RouteEnv, options: Partial<RouteOptions> = {}) {
    this.#env = env
    this.#options = { ...defaultRouteOptions, ...options }
    this.#pending = new PendingTable<Pending>(env.nowMs(), this.#options.firstAttemptMs)
    this.#quotas = new SetQuotas(this.#options)
    this.#flows = new SetFlows(this.#options, () => env.table())
    this.#outages = new SetOutages(env, {
      probe: (slot, payload, how) => this.request({ slot }, 'LOOKUP', payload, how),
      onDown: setId => {
        for (const pending of this.#pending.values()) {
          if (pending.flow?.setId === setId && this.#mustFailFast(pending)) this.#failFast(pending)
        }
      }
    })
  }

  /** Number of pending requests. */
  get pending(): number {
    return this.#pending.size - this.#outages.probes.size
  }

  /** Whether a request is searching for its set's leader. */
  get lacksLeader(): boolean {
    return this.#pending.size > 0 && [...this.#flows.all()].some(flow => flow.isProbing)
  }

  get counters(): RouteCounters {
    return {
      requests: this.#requests,
      sends: this.#sends,
      extraHops: this.#extraHops,
      pending: this.pending
    }
  }

  /**
   * Sends `payload` to the leader of the target's set and retries until a response, a final error
   * or the deadline. A request for a slot of a set that is down fails on the next tick, unless it
   * has `waitsForSet`. Throws NO_TABLE for a key without a table.
   */
  request<K extends RequestKind>(
    target: RouteTarget,
    kind: K,
    payload: PayloadOf<K>,
    options: RequestOptions<K>
  ): void {
    this.#requests++
    const nowMs = this.#env.nowMs()
    const { maxPending, maxPendingPerSet } = this.#options
    const view = this.#env.table()
    const place = 'key' in target ? { key: target.key, slot: view.slotOf(target.key) } : target
    const setId = 'setId' in place ? place.setId : (view.owner(place.slot)?.setId ?? '')
    const quota = this.#quotas.of(setId, nowMs)
    if (this.#pending.size >= maxPending || quota.pending >= maxPendingPerSet) {
      options.onDone(new RingsetError('OVERLOADED', undefined, { retryAfterMs: 100 }))
      return
    }
    const pending = new Pending(
      ++this.#sequence,
      place,
      quota,
      kind,
      payload,
      options.priority ?? 8,
      nowMs + options.deadlineMs,
      options.onDone as (result: RouteResult<RequestKind>) => void
    )
    pending.meter = options.meter
    pending.signal = options.signal
    pending.spansSlots = options.spansSlots
    pending.waitsForSet = options.waitsForSet
    pending.isCrowded = options.isCrowded
    this.#pending.add(pending)
    quota.pending++
    quota.budget.sent()
    this.#attempt(pending, nowMs)
  }

  /** Like `request`, with the routing key that the kind declares. Also throws BAD_SESSION. */
  forward<K extends KeyedRequest>(
    kind: K,
    payload: PayloadOf<K>,
    options: RequestOptions<K>
  ): void {
    const key = routingKeyFor(kind, payload)
    if (key === undefined) throw new RingsetError('BAD_SESSION')
    this.request({ key }, kind, payload, options)
  }

  /** Handles a response, or a WELCOME with leader hints. Returns false for unrelated packets. */
  onPacket(from: EndpointId, received: Packet): boolean {
    if (received.kind === 'WELCOME') {
      for (const hint of received.payload.hints) this.learn(hint)
      return true
    }
    if (received.bootId !== this.#env.bootId) return false
    const pending = this.#pending.get(received.sequence)
    if (!pending) return false
    const { flow, meter } = pending
    if (meter !== undefined) meter.bytes += prices.request + workOf(received)
    if (received.kind === 'ERROR') this.#onError(pending, from, received)
    else if (received.kind === answerTo[pending.kind]) {
      if (meter !== undefined)
        noteEffect(meter, pending.kind, pending.payload as PayloadOf<RequestKind>)
      this.#onAnswer(pending, from, received)
    } else return false
    if (flow !== undefined) this.#pump(flow)
    return true
  }

  /**
   * Handles a leader hint from any source; the newest term wins. Returns true if the hint was new,
   * in which case requests waiting for a leader are sent immediately.
   */
  learn(hint: LeaderHint): boolean {
    const flow = this.#flows.learn(hint)
    if (flow === undefined) return false
    this.#env.onLeader?.()
    this.#redirectToLeader(flow)
    return true
  }

  /** Returns the replica id of the set's last known leader, or 0 if unknown. */
  leaderOf(setId: string): number {
    return this.#flows.leaderOf(setId)
  }

  /** Whether the set's circuit breaker is open, so that requests for its slots fail fast. */
  isDown(setId: string): boolean {
    return this.#outages.isDown(setId)
  }

  /**
   * The error code for a call that has expired in a queue in front of this client. It shares the
   * fate of the requests ahead of it, so only a set whose leader answers is overloaded.
   */
  reasonForQueue(setId: string | undefined): ErrorCode {
    if (setId === undefined) return 'OVERLOADED'
    const flow = this.#flows.of(setId)
    return flow.reasonForQueue(this.#flows.probeLimit(flow))
  }

  onPeer(peer: EndpointId, up: boolean): void {
    if (!isFrom(peer, 'router')) return
    this.#flows.onPeer(peer, up)
    for (const pending of up ? [] : this.#pending.values()) {
      if (pending.phase !== 'sent' || pending.sentTo !== peer) continue
      pending.flow!.forget(pending.sentReplica)
      pending.maybeDone = true
      pending.avoid = pending.sentReplica
      this.#backOff(pending, 'TIMEOUT', 0)
      this.#tryNextReplica(pending)
    }
    for (const flow of this.#flows.all()) this.#pump(flow)
  }

  /** Call after a newer table was adopted. */
  onTable(): void {
    this.#outages.update()
    const view = this.#env.table()
    for (const pending of this.#pending.values()) {
      if (pending.key !== undefined && view.table?.splits) pending.slot = view.slotOf(pending.key)
      if (pending.phase === 'sent' || pending.sentEpoch >= view.epoch) continue
      const moved =
        pending.setId === undefined && view.owner(pending.slot)?.setId !== pending.flow?.setId
      const cured = pending.phase === 'waiting' && waitsForTable.has(pending.code)
      if (moved || cured) this.#attempt(pending)
    }
    for (const flow of this.#flows.all()) this.#pump(flow)
  }

  tick(): void {
    this.#outages.update()
    if (this.#pending.size === 0 && this.#searches.size === 0) return
    if (this.#env.nowMs() >= this.#checkedAtMs + crowdedCheckMs) this.#relieveCrowded()
    this.#pending.advance(this.#env.nowMs(), this.#onDue)
    for (const flow of this.#flows.all()) this.#pump(flow)
  }

  /** See `RequestOptions.isCrowded`. With only one set, there is no other traffic to protect. */
  #relieveCrowded(): void {
    const nowMs = this.#env.nowMs()
    const searching = [...this.#flows.all()].filter(flow => flow.isProbing)
    this.#checkedAtMs = nowMs
    this.#searches = new Map(searching.map(flow => [flow, this.#searches.get(flow) ?? nowMs]))
    if (searching.length === 0 || this.#env.table().table?.sets.length === 1) return
    for (const pending of this.#pending.values()) {
      const sinceMs = (pending.flow && this.#searches.get(pending.flow)) ?? nowMs
      // The probes stay, because they find out when the set is back.
      if (nowMs - sinceMs < crowdedAfterMs || pending.flow!.isProbe(pending)) continue
      if (pending.isCrowded?.()) this.#failFast(pending)
    }
  }

  /** Fails all requests with CANCELLED (outcome unknown). */
  cancelAll(): void {
    for (const pending of this.#pending.values()) {
      this.#finish(pending, new RingsetError('CANCELLED'))
    }
  }

  /** Fails all requests with this error, or with CANCELLED if they may have taken effect. */
  refuseAll(error: RingsetError): void {
    for (const pending of this.#pending.values()) {
      this.#finish(pending, refusal(error, pending.maybeDone || pending.phase === 'sent'))
    }
  }

  readonly #onDue = (pending: Pending): void => {
    if (this.#mustFailFast(pending)) {
      this.#failFast(pending)
      return
    }
    const now = this.#env.nowMs()
    if (pending.phase === 'sent' && now < pending.deadlineAtMs) {
      // Recompute the timeout: the round-trip time may have grown since the request was sent.
      const overdueAtMs = pending.sentAtMs + pending.flow!.timeoutMs
      if (now < overdueAtMs || this.#triageOverdue(pending, now)) {
        this.#wakeAt(pending, now < overdueAtMs ? overdueAtMs : now + this.#options.firstAttemptMs)
        return
      }
    }
    if (now < pending.deadlineAtMs && !this.#mayRetry(pending, now)) {
      this.#wakeAt(pending, now + this.#jitter(2_000 / this.#options.retryFloorPerSecond))
      return
    }
    if (pending.phase === 'sent') {
      pending.maybeDone = true
      pending.code = 'TIMEOUT'
      pending.failures++
    }
    pending.hops = 0
    this.#attempt(pending)
  }

  /**
   * Charges a retry to the budget. While the leader is unknown, only the probes are charged: the
   * other requests merely join the queue, and must not take the tokens that the search needs.
   */
  #mayRetry(pending: Pending, nowMs: number): boolean {
    const { flow, phase, quota } = pending
    if (flow !== undefined && phase === 'waiting') {
      const probes = this.#flows.probeLimit(flow)
      if (probes !== undefined && !flow.tryAdmit(pending, probes)) return true
    }
    return quota.budget.take(nowMs)
  }

  /**
   * Decides whether an overdue request keeps waiting for its response (true) or is sent again.
   *
   * If the leader is responding, but only to earlier requests, this request is probably still in
   * its queue. If the leader is silent, it is dropped from the cache. A few requests then become
   * probes that search for the new leader, and the others wait for the result.
   */
  #triageOverdue(pending: Pending, now: number): boolean {
    const flow = pending.flow!
    if (flow.leader === pending.sentReplica) {
      const answers = now - flow.lastAnswerMs < flow.timeoutMs
      if (answers) return flow.answeredSentMs <= pending.sentAtMs
      flow.forget(pending.sentReplica)
      flow.absence = 'TIMEOUT'
    }
    pending.avoid = pending.sentReplica
    return flow.leader === 0 && !flow.tryAdmit(pending, this.#flows.probeLimit(flow))
  }

  /** Sends a request, or adds it to the queue of its set. */
  #attempt(pending: Pending, nowMs = this.#env.nowMs()): void {
    if (nowMs >= pending.deadlineAtMs) {
      this.#expire(pending)
      return
    }
    if (pending.phase !== 'waiting') this.#releasePlace(pending)
    const view = this.#env.table()
    const setId = pending.setId ?? view.owner(pending.slot)?.setId
    pending.sentEpoch = view.epoch
    if (setId === undefined || view.epoch === 0) {
      this.#backOff(pending, 'NO_TABLE', 0)
      return
    }
    const flow = this.#flows.of(setId)
    if (pending.flow !== flow) pending.flow?.drop(pending)
    pending.flow = flow
    if (!view.set(setId)?.routers.length) this.#backOff(pending, 'SET_UNAVAILABLE', 0)
    else if (this.#mustFailFast(pending)) {
      // Fail in the next tick, not now: a caller that retries from `onDone` would loop forever.
      pending.code = 'SET_UNAVAILABLE'
      this.#wakeAt(pending, this.#env.nowMs())
    } else if (flow.tryAdmit(pending, this.#flows.probeLimit(flow))) this.#dispatch(pending, flow)
    else this.#queue(pending, flow)
  }

  /**
   * Whether a request must fail fast because its set is down. The circuit breaker's own probes are
   * exempt, and so are requests that ask to wait, and background work addressed to a whole set,
   * such as lease renewals.
   */
  #mustFailFast({ setId, flow, payload, waitsForSet }: Pending): boolean {
    if (setId !== undefined || flow === undefined || waitsForSet) return false
    return this.isDown(flow.setId) && !this.#outages.probes.has(payload)
  }

  #failFast(pending: Pending): void {
    const isInDoubt =
      (pending.maybeDone || pending.phase === 'sent') && !serviceReads.has(pending.kind)
    const set = pending.flow!.setId
    // Clients of all versions retry after TIMEOUT. The fact `set` tells it from a real timeout.
    const error = isInDoubt
      ? new RingsetError('TIMEOUT', undefined, { set })
      : this.#outages.error(set)
    this.#finish(pending, error)
  }

  #queue(pending: Pending, flow: SetFlow): void {
    pending.phase = 'queued'
    flow.queue(pending)
    this.#wakeAt(pending, pending.deadlineAtMs)
  }

  /** Sends the queued requests that the window allows now. */
  #pump(flow: SetFlow): void {
    if (!flow.waiting) return
    const probes = this.#flows.probeLimit(flow)
    for (let next = flow.takeNext(probes); next !== undefined; next = flow.takeNext(probes)) {
      if (probes === undefined && this.#isTooLate(next, flow)) this.#shed(next, flow)
      else this.#dispatch(next, flow)
    }
  }

  /**
   * Whether a queued request is too close to its deadline to be worth sending. Under overload, the
   * set would otherwise work only for callers that have given up before the response arrives.
   */
  #isTooLate(pending: Pending, flow: SetFlow): boolean {
    const leftMs = pending.deadlineAtMs - this.#env.nowMs()
    return pending.sends === 0 && flow.waiting && leftMs < 2 * flow.roundTrip.meanMs
  }

  #shed(pending: Pending, flow: SetFlow): void {
    this.#env.metrics?.count('route_shed_total')
    const retryAfterMs = Math.round(flow.timeoutMs)
    this.#finish(pending, new RingsetError('OVERLOADED', undefined, { retryAfterMs }))
  }

  /** Sends a request to the known leader. Otherwise tries each voter, the unreachable ones last. */
  #dispatch(pending: Pending, flow: SetFlow): void {
    if (pending.signal?.aborted) {
      this.#finish(pending, new RingsetError('CANCELLED'))
      return
    }
    const { avoid } = pending
    pending.avoid = 0
    const { leader } = flow
    if (leader !== 0 && leader !== avoid && this.#flows.isUp(flow, leader)) {
      if (this.#post(pending, flow, leader)) return
      if (flow.shrinkToInFlight()) {
        this.#queue(pending, flow)
        return
      }
    }
    for (const replicaId of this.#flows.rotateVoters(flow, avoid)) {
      if (this.#post(pending, flow, replicaId)) return
    }
    this.#backOff(pending, 'UNREACHABLE', 0)
  }

  #post(pending: Pending, flow: SetFlow, replicaId: number): boolean {
    const now = this.#env.nowMs()
    const to = flow.endpoint(replicaId)
    const owner = pending.setId === undefined ? this.#env.table().owner(pending.slot) : undefined
    const sent = pending.packet(this.#env.bootId, now, owner?.slotEpoch ?? 0, flow.term)
    if (!this.#env.send(to, sent)) return false
    this.#sends++
    if (pending.sends > 0) {
      this.#extraHops++
      this.#env.metrics?.count('route_extra_hops_total')
    }
    flow.inFlight++
    pending.sent(to, replicaId, now, flow.term)
    const { firstAttemptMs, maxAttemptMs } = this.#options
    const young = pending.failures === 0 && pending.deadlineAtMs - now > firstAttemptMs
    if (young) this.#pending.wakeFirst(pending, now)
    else this.#wakeAt(pending, now + backoffMs(pending.failures, firstAttemptMs, maxAttemptMs))
    return true
  }

  #onAnswer(pending: Pending, from: EndpointId, received: Packet): void {
    this.#noteLeader(pending, from, received)
    if (pending.sends > 1) pending.quota.budget.succeededAfter(pending.code)
    this.#finish(
      pending,
      answerAfterRetries(received, pending.maybeDone) as RouteResult<RequestKind>
    )
  }

  /** Records the sender of a response as the set's leader, since only leaders execute requests. */
  #noteLeader(pending: Pending, from: EndpointId, received: Packet): void {
    if (pending.phase !== 'sent' || from !== pending.sentTo) return
    const replicaId = pending.sentReplica
    const flow = pending.flow!
    if (flow.leader === replicaId) flow.term = Math.max(flow.term, received.term)
    else this.learn({ setId: flow.setId, replicaId, term: received.term || flow.term })
    flow.answered(this.#env.nowMs(), pending)
  }

  #onError(pending: Pending, from: EndpointId, received: Packet<'ERROR'>): void {
    const { code: number, text, retryAfterMs, hint } = received.payload
    const code = errorCodeOf(number)
    if (!isRetriedInTransit(code) || (pending.spansSlots && slotRefusals.has(code))) {
      if (code === 'OUT_OF_ORDER') this.#noteLeader(pending, from, received)
      const doubtful = carriesMessage(pending.kind) && pending.maybeDone
      const facts = code === 'OUT_OF_ORDER' ? { retryAfterMs, doubtful } : { retryAfterMs }
      this.#finish(pending, refusal(new RingsetError(code, text, facts), doubtful))
      return
    }
    if (pending.phase !== 'sent' || from !== pending.sentTo) {
      // This attempt had timed out before the response arrived.
      if (hint) this.learn(hint)
      return
    }
    const flow = pending.flow!
    if (errorCodes[code].outcome === 'unknown') pending.maybeDone = true
    if (code === 'OVERLOADED') flow.overloaded(this.#env.nowMs(), pending.sentAtMs)
    if (code === 'NOT_LEADER' || code === 'NO_LEADER') {
      flow.forget(pending.sentReplica)
      pending.avoid = pending.sentReplica
    }
    this.#backOff(pending, code, retryAfterMs)
    if (isOutage(code, retryAfterMs)) this.#outages.onRefusal(flow.setId, text)
    const guided = hint !== undefined && this.learn(hint)
    const moved = code === 'STALE_SLOT' || code === 'MOVED'
    if (moved && this.#env.table().epoch > pending.sentEpoch) this.#attempt(pending)
    else if (code === 'NOT_LEADER' && !guided) this.#tryNextReplica(pending)
  }

  /**
   * Tries another replica immediately, unless all replicas have been tried. The first hop of a
   * round is not charged to the budget, because the refusal gave new information.
   */
  #tryNextReplica(pending: Pending): void {
    const voters = this.#flows.voters(pending.flow!.setId).length
    if (pending.phase !== 'waiting' || pending.hops >= voters) return
    const isFirstHop = pending.hops === 0
    pending.hops++
    if (isFirstHop || pending.quota.budget.take(this.#env.nowMs())) this.#attempt(pending)
  }

  /**
   * Redirects requests to a newly found leader: those that wait for one, and those that were sent
   * to another replica in an older term. These retries are not charged to the retry budget.
   */
  #redirectToLeader(flow: SetFlow): void {
    for (const pending of this.#pending.values()) {
      if (pending.flow !== flow) continue
      // The replica on which the request failed may be the leader after all.
      pending.avoid = 0
      if (pending.phase === 'queued') continue
      if (pending.phase === 'waiting') {
        if (!waitsForLeader.has(pending.code)) continue
      } else {
        if (pending.sentReplica === flow.leader || pending.sentTerm >= flow.term) continue
        pending.maybeDone = true
        pending.code = 'TIMEOUT'
      }
      this.#attempt(pending)
    }
    this.#pump(flow)
  }

  /** Retries after a pause, or when probes have found the leader. */
  #backOff(pending: Pending, code: ErrorCode, retryAfterMs: number): void {
    const { minBackoffMs, maxBackoffMs, maxProbeMs } = this.#options
    const { flow } = pending
    this.#releasePlace(pending)
    pending.code = code
    let limitMs = maxBackoffMs
    if (flow !== undefined && flow.leader === 0 && waitsForLeader.has(code)) {
      flow.absence = code
      if (!flow.tryAdmit(pending, this.#flows.probeLimit(flow))) {
        this.#queue(pending, flow)
        return
      }
      limitMs = maxProbeMs
    }
    const ownMs = backoffMs(pending.failures++, minBackoffMs, limitMs)
    // Double `retryAfterMs`, because the jitter may halve the delay. The deadline limits the delay
    // that a faulty peer may request.
    const delayMs = Math.max(ownMs, retryAfterMs * 2)
    this.#wakeAt(pending, this.#env.nowMs() + this.#jitter(delayMs))
  }

  #jitter(delayMs: number): number {
    return withJitter(delayMs, this.#env.random.float())
  }

  #wakeAt(pending: Pending, atMs: number): void {
    this.#pending.wake(pending, Math.min(atMs, pending.deadlineAtMs))
  }

  /** Removes a request from its set's window or queue, and sets its phase to `waiting`. */
  #releasePlace(pending: Pending): void {
    if (pending.phase === 'sent') pending.flow!.inFlight--
    else if (pending.phase === 'queued') pending.flow!.unqueue(pending)
    pending.phase = 'waiting'
  }

  #expire(pending: Pending): void {
    const { flow } = pending
    if (pending.waitsForSet && !pending.maybeDone && flow && this.isDown(flow.setId)) {
      this.#finish(pending, this.#outages.error(flow.setId))
      return
    }
    const reason = flow?.reason(pending, this.#flows.probeLimit(flow)) ?? pending.code
    const code = pending.maybeDone ? 'TIMEOUT' : reason
    const facts = { sends: pending.sends, lastCode: pending.code }
    this.#finish(pending, new RingsetError(code, undefined, facts))
  }

  #finish(pending: Pending, result: RouteResult<RequestKind>): void {
    if (!this.#pending.delete(pending)) return
    this.#releasePlace(pending)
    pending.flow?.drop(pending)
    pending.quota.pending--
    pending.onDone(result)
  }
}
