/*
 * The gateway's retry queue, which hides crashed logics and router elections from clients. A
 * request goes to a logic that `LogicPicker` chooses. After a timeout or a transient error it is
 * retried, at another logic if there is one, until a response, a final error or its deadline.
 * Backoff and a retry budget keep retries from adding to an overload. Under overload (`SetLoad`),
 * messages, heartbeats and sign-ins go before other requests.
 *
 * Invariants:
 * - All attempts have the same id and payload, so that the router can deduplicate them.
 * - Each request completes exactly once. If an attempt may have stored a message (`maybeDone`), the
 *   error never claims that nothing happened.
 * - The requests for one set fill at most a quarter of the queue, so a dead set leaves room for the
 *   others (I-5 in docs/architecture.md). A request to another set that is silent also ends early
 *   if its user needs the room: see `IsCrowded`.
 */

import {
  backoffMs,
  type ErrorCode,
  errorCodeOf,
  errorCodes,
  RingsetError,
  withJitter
} from '@ringset/base'
import { type PendingEntry, PendingTable, restMs, unscheduled } from '@ringset/base/collections'
import { type Sender, SetLoad } from '@ringset/limits'
import { type EndpointId, type RoleEnv, routingKeyOf } from '@ringset/protocol'
import {
  answerTo,
  messageBytes,
  type Packet,
  type PayloadOf,
  packet,
  type RequestWith,
  type Routings,
  routingKeyFor,
  rulesOfRequest,
  workOf
} from '@ringset/protocol/packets'
import {
  answerAfterRetries,
  carriesMessage,
  isOutage,
  isRetriedInTransit,
  refusal,
  type SetQuota,
  SetQuotas
} from '@ringset/route-client'
import { LogicPicker } from './logic-picker.ts'
import { ServiceMeter, Stall, servedWithinMs } from './service-meter.ts'

/** Requests that concern one user; logic checks them and forwards them to a router. */
export type LogicRequest = RequestWith<'gateways'>
export type LogicResult<K extends LogicRequest> = Packet<`${K}_OK`> | RingsetError
/** @param workBytes the total work reported for all attempts: see `workOf`. */
type Done<K extends LogicRequest> = (result: LogicResult<K>, workBytes: number) => void

/**
 * Whether a request's user is short of a resource that the request holds, and that the user's
 * requests to all sets share.
 */
type IsCrowded = () => boolean

type CallerEnv = Pick<RoleEnv, 'bootId' | 'metrics' | 'nowMs' | 'random' | 'send' | 'table'>

export interface LogicCallerOptions {
  readonly setId: string
  readonly nodeId: string
  /** Set if the callers also use other sets' logics, so that `setId` must yield too. */
  readonly isOneOfSeveral?: boolean
  /**
   * Limits on the number of pending requests and on their total message size. One set may use at
   * most a quarter of each (I-5).
   */
  readonly maxPending: number
  readonly maxHeldBytes: number
  /**
   * The minimum per-attempt timeout. Slow responses and failures raise it by a factor of up to 4.
   */
  readonly attemptMs: number
  /** Called with the time that the local set took to acknowledge a message, excluding the hook. */
  onMessageAnswered?(tookMs: number): void
}

const minBackoffMs = 20
const maxBackoffMs = 1_000
/** How long a request may be deferred by a long queue before it is refused. */
const deferMaxMs = 2_000

/**
 * Requests that keep retrying while their set is down, instead of failing fast. They maintain
 * connections, which should continue as soon as the set is back.
 */
const waitsForSet = new Set<LogicRequest>(['REGISTER', 'UNREGISTER', 'SYNC'])

/** The requests to one set. */
interface SetCalls {
  /** The result of `#hangs` at the last tick. */
  isHanging: boolean
  readonly quota: SetQuota
  readonly load: SetLoad
  readonly stall: Stall
  /** Reads and other requests that are deferred until the queue shrinks, oldest first. */
  readonly deferred: Set<Call>
}

/** One entry of the retry queue. */
class Call implements PendingEntry {
  wakeAtMs = 0
  wakeTick = unscheduled
  readonly sequence: number
  readonly set: SetCalls
  readonly kind: LogicRequest
  /**
   * Whether the request yields to messages. Sign-ins do not: they already waited in `SignInQueue`.
   */
  readonly isDeferrable: boolean
  readonly payload: PayloadOf<LogicRequest>
  /** The size of the request's message; 0 if it has none. */
  sizeBytes = 0
  workBytes = 0
  readonly deadlineAtMs: number
  readonly onDone: Done<LogicRequest>
  /** The logic that has the current attempt; undefined while no attempt is in flight. */
  sentTo: EndpointId | undefined = undefined
  sentAtMs = 0
  /** Whether this is the first attempt. */
  isFirst = false
  /** Whether the request counts toward its set's load. */
  isQueued = false
  avoid: EndpointId = ''
  failures = 0
  maybeDone = false
  /**
   * When `ServiceMeter` counts the request as not served. Undefined once it is counted, and for
   * requests that may need another set.
   */
  lateAtMs: number | undefined = undefined
  /** The `Stall` of the request's set, if that is another set, and the only one that it needs. */
  stall: Stall | undefined = undefined
  code: ErrorCode = 'UNREACHABLE'
  isCrowded: IsCrowded | undefined = undefined

  constructor(
    sequence: number,
    set: SetCalls,
    kind: LogicRequest,
    payload: PayloadOf<LogicRequest>,
    deadlineAtMs: number,
    onDone: Done<LogicRequest>
  ) {
    this.sequence = sequence
    this.set = set
    this.kind = kind
    this.isDeferrable = kind !== 'APPEND' && kind !== 'SYNC' && kind !== 'REGISTER'
    this.payload = payload
    this.deadlineAtMs = deadlineAtMs
    this.onDone = onDone
  }
}

/** Sends requests to the logics of the gateway's set, and retries them. */
export class LogicCaller {
  /** How long requests waited in the queues of the slowest set, as of the last tick. */
  queueDelayMs = 0
  readonly #env: CallerEnv
  readonly #options: LogicCallerOptions
  readonly #picker: LogicPicker
  readonly #meter: ServiceMeter
  readonly #calls: PendingTable<Call>
  readonly #quotas = new SetQuotas({ retryShare: 0.1, retryFloorPerSecond: 50, retryBurst: 2_000 })
  readonly #sets = new Map<string, SetCalls>()
  readonly #loads: SetLoad[] = []
  /** The sets that have requests or are overloaded. Only they are ticked. */
  readonly #active = new Set<SetCalls>()
  /** Size of unanswered messages. */
  #heldBytes = 0
  #sequence = 0
  #reportAtMs = 0
  /**
   * A cache for `#setOfSession`, which each message calls twice: to be admitted, and to be sent.
   */
  #session = ''
  #sessionSet = ''

  constructor(env: CallerEnv, options: LogicCallerOptions) {
    this.#env = env
    this.#options = options
    this.#meter = new ServiceMeter(env.metrics)
    this.#picker = new LogicPicker(env, options.setId, options.nodeId)
    this.#calls = new PendingTable<Call>(env.nowMs(), options.attemptMs)
  }

  get pending(): number {
    return this.#calls.size
  }

  /** The other sets to which all recent requests have failed. */
  stalledSets(): string[] {
    const nowMs = this.#env.nowMs()
    return [...this.#sets].flatMap(([id, { stall }]) => (stall.isOn(nowMs) ? id : []))
  }

  /** Returns 0 if the session's set can admit a message, or else the sender's retry delay. */
  retryAfterMs(sender: Sender, session: string): number {
    const nowMs = this.#env.nowMs()
    return this.#callsTo(this.#setOfSession(session), nowMs).load.retryAfterMs(sender, nowMs)
  }

  /** @param onDone called exactly once, and synchronously only if there is no room. */
  request<K extends LogicRequest>(
    kind: K,
    payload: PayloadOf<K>,
    deadlineMs: number,
    onDone: Done<K>,
    isCrowded?: IsCrowded
  ): void {
    const nowMs = this.#env.nowMs()
    const set = this.#callsTo(this.#homeSet(kind, payload), nowMs)
    const { quota, load, deferred } = set
    const bytes = kind === 'APPEND' ? messageBytes(payload as PayloadOf<'APPEND'>) : 0
    if (!this.#hasRoom(quota, bytes) || this.#mustYield(set, isCrowded)) {
      // Report a silent set as unavailable: OVERLOADED would pause the client's other messages too.
      if (load.isSilent) onDone(new RingsetError('SET_UNAVAILABLE'), 0)
      else onDone(new RingsetError('OVERLOADED', undefined, { retryAfterMs: 200 }), 0)
      return
    }
    const call = new Call(
      ++this.#sequence,
      set,
      kind,
      payload,
      nowMs + deadlineMs,
      onDone as Done<LogicRequest>
    )
    // Each set is judged separately, so that a finding names the set that fails.
    if (!this.#mayNeedOtherSet(kind, payload)) {
      if (set === this.#sets.get(this.#options.setId)) call.lateAtMs = nowMs + servedWithinMs
      else call.stall = set.stall
    }
    call.isCrowded = isCrowded
    this.#calls.add(call)
    if (!this.#active.has(set)) {
      // The time without requests must not count as silence.
      load.tick(nowMs)
      this.#active.add(set)
    }
    quota.pending++
    call.sizeBytes = bytes
    this.#heldBytes += bytes
    quota.heldBytes += bytes
    if (call.isDeferrable && (deferred.size > 0 || !load.admitsDeferrable)) {
      deferred.add(call)
      this.#wake(call, nowMs + deferMaxMs)
    } else this.#start(call)
  }

  /** Whether only the gateway's own set is needed to answer a request. */
  isLocal(kind: LogicRequest, payload: PayloadOf<LogicRequest>): boolean {
    return (
      this.#homeSet(kind, payload) === this.#options.setId && !this.#mayNeedOtherSet(kind, payload)
    )
  }

  /** Whether a request must make room for its user's requests to other sets. */
  #mustYield(set: SetCalls, isCrowded: IsCrowded | undefined): boolean {
    return this.#hangs(set) && isCrowded?.() === true
  }

  /** Whether a set leaves its requests unanswered, while its callers could use other sets. */
  #hangs(set: SetCalls): boolean {
    const { setId, attemptMs, isOneOfSeveral } = this.#options
    // Without pending requests, the silence may be over, and only a new request can show that.
    if (!set.load.isSilentFor(attemptMs / 2) || set.quota.pending === 0) return false
    if (set !== this.#sets.get(setId)) return true
    // The local set gets longer, because an election or a slow hook also silences it. Silence
    // is measured only during first attempts, so the threshold must stay below their timeout.
    const hasOthers = isOneOfSeveral === true && this.#env.table().table?.sets.length !== 1
    return hasOthers && set.load.isSilentFor((3 / 4) * attemptMs)
  }

  /** Makes room as soon as a set begins to hang, instead of at the timeout of each attempt. */
  #noticeHang(set: SetCalls): void {
    const wasHanging = set.isHanging
    set.isHanging = this.#hangs(set)
    if (wasHanging || !set.isHanging) return
    for (const call of this.#calls.values()) if (call.set === set) this.#yieldIfCrowded(call)
  }

  /** Returns true if the request was returned to its sender. */
  #yieldIfCrowded(call: Call): boolean {
    if (!this.#mustYield(call.set, call.isCrowded)) return false
    const maybeDone = call.maybeDone || call.sentTo !== undefined
    this.#finish(call, new RingsetError(maybeDone ? 'TIMEOUT' : 'SET_UNAVAILABLE'))
    return true
  }

  #callsTo(setId: string, nowMs: number): SetCalls {
    const known = this.#sets.get(setId)
    if (known !== undefined) return known
    const quota = this.#quotas.of(setId, nowMs)
    const load = new SetLoad(nowMs, this.#loads)
    const set = { quota, load, stall: new Stall(), deferred: new Set<Call>(), isHanging: false }
    this.#sets.set(setId, set)
    this.#loads.push(set.load)
    return set
  }

  #start(call: Call): void {
    call.set.quota.budget.sent()
    call.set.load.entered(call.payload.uid, call.isDeferrable)
    call.isFirst = call.isQueued = true
    this.#attempt(call)
  }

  #startDeferred({ deferred, load }: SetCalls): void {
    for (const call of deferred) {
      if (!load.admitsDeferrable) return
      deferred.delete(call)
      this.#start(call)
    }
  }

  #leaveQueue(call: Call): void {
    if (call.isQueued) call.set.load.left(call.payload.uid, call.isDeferrable)
    call.isQueued = false
  }

  /**
   * Finishes the current attempt. A retry usually waits for a fault to clear, and does not count as
   * load. Under overload it still waits for capacity, and must not make room for a new message.
   */
  #settle(call: Call): void {
    const waitsForCapacity = call.code === 'TIMEOUT' || call.code === 'OVERLOADED'
    if (!waitsForCapacity || !call.set.load.isOverloaded) this.#leaveQueue(call)
    call.isFirst = false
    call.sentTo = undefined
  }

  /** Sends a packet to its user's logic without retries. Returns false if it was dropped. */
  post(sent: Packet<'SIGNAL'>): boolean {
    if (!this.#callsTo(this.#options.setId, this.#env.nowMs()).load.admitsSignals) return false
    const to = this.#picker.pick(sent.payload.uid, '')
    return to !== undefined && this.#env.send(to, sent)
  }

  #hasRoom(quota: SetQuota, bytes: number): boolean {
    const { maxPending, maxHeldBytes } = this.#options
    return (
      this.#calls.size < maxPending &&
      quota.pending < maxPending / 4 &&
      this.#heldBytes + bytes <= maxHeldBytes &&
      quota.heldBytes + bytes <= maxHeldBytes / 4
    )
  }

  /** Stops the retries of a user's messages. */
  giveUpMessages(uid: string): void {
    const calls = this.#calls.values().filter(({ kind, payload }) => {
      return carriesMessage(kind) && (payload as PayloadOf<'APPEND'>).uid === uid
    })
    for (const call of calls) this.#finish(call, new RingsetError('CANCELLED'))
  }

  /** Handles a response. Returns false if it matches no pending request. */
  onPacket(from: EndpointId, received: Packet): boolean {
    if (received.bootId !== this.#env.bootId) return false
    const call = this.#calls.get(received.sequence)
    if (!call) return false
    call.workBytes += workOf(received)
    if (received.kind === 'ERROR') this.#onError(call, from, received)
    else if (received.kind === answerTo[call.kind]) {
      this.#picker.answered(from)
      const { load } = call.set
      const hookMs = 'hookMs' in received.payload ? (received.payload.hookMs ?? 0) : 0
      load.answered(hookMs)
      const tookMs = this.#env.nowMs() - call.sentAtMs
      if (call.isFirst) load.roundTrip.sample(tookMs)
      else call.set.quota.budget.succeededAfter(call.code)
      const isOwnMessage =
        call.kind === 'APPEND' && call.set === this.#sets.get(this.#options.setId)
      if (isOwnMessage && call.isFirst)
        this.#options.onMessageAnswered?.(Math.max(tookMs - hookMs, 0))
      this.#finish(call, answerAfterRetries(received, call.maybeDone) as LogicResult<LogicRequest>)
    } else return false
    if (call.set.deferred.size > 0) this.#startDeferred(call.set)
    return true
  }

  onPeer(peer: EndpointId, up: boolean): void {
    this.#picker.onPeer(peer, up)
    if (up) return
    for (const call of this.#calls.values()) {
      if (call.sentTo !== peer) continue
      call.maybeDone = true
      call.code = 'TIMEOUT'
      call.avoid = peer
      this.#settle(call)
      this.#attempt(call)
    }
  }

  onTable(): void {
    this.#session = this.#sessionSet = ''
    this.#picker.onTable()
  }

  tick(): void {
    const nowMs = this.#env.nowMs()
    this.#calls.advance(nowMs, this.#due)
    let delayMs = 0
    for (const set of this.#active) {
      set.load.tick(nowMs)
      this.#noticeHang(set)
      if (set.deferred.size > 0) this.#startDeferred(set)
      delayMs = Math.max(delayMs, set.load.delayMs)
      if (set.quota.pending === 0 && !set.load.isOverloaded) this.#active.delete(set)
    }
    this.queueDelayMs = delayMs
    if (nowMs < this.#reportAtMs) return
    this.#reportAtMs = nowMs + restMs
    this.#meter.tick(nowMs)
    this.#env.metrics.gauge('transfer_queue_delay_ms', Math.round(delayMs))
  }

  readonly #due = (call: Call): void => {
    const now = this.#env.nowMs()
    this.#countIfLate(call)
    call.stall?.failed(now)
    if (call.set.deferred.has(call)) {
      this.#env.metrics.count('transfer_shed_requests_total')
      const retryAfterMs = Math.round(deferMaxMs * (0.5 + this.#env.random.float() / 2))
      this.#finish(call, new RingsetError('OVERLOADED', undefined, { retryAfterMs }))
      return
    }
    if (call.sentTo !== undefined) {
      call.maybeDone = true
      call.code = 'TIMEOUT'
      call.failures++
      call.avoid = call.sentTo
      this.#picker.failed(call.sentTo)
      this.#settle(call)
    }
    if (this.#yieldIfCrowded(call)) return
    if (now < call.deadlineAtMs && !call.set.quota.budget.take(now)) this.#wake(call, now + 50)
    else this.#attempt(call)
  }

  #attempt(call: Call): void {
    const now = this.#env.nowMs()
    if (now >= call.deadlineAtMs) {
      this.#finish(call, new RingsetError(call.maybeDone ? 'TIMEOUT' : call.code))
      return
    }
    const uid = call.payload.uid
    const to = this.#picker.pick(uid, call.avoid)
    const { attemptMs } = this.#options
    const leastMs = backoffMs(call.failures, attemptMs, 4 * attemptMs)
    const measuredMs = call.set.load.roundTrip.timeoutMs(leastMs, 4 * attemptMs)
    const timeoutMs = Math.min(measuredMs, call.deadlineAtMs - now)
    const sent = packet(call.kind, call.payload)
    sent.bootId = this.#env.bootId
    sent.sequence = call.sequence
    // Pass this attempt's timeout to the logic, so that attempts at two logics overlap only
    // briefly.
    sent.deadlineMs = Math.max(Math.floor(timeoutMs), 1)
    if (to === undefined || !this.#env.send(to, sent)) {
      if (to !== undefined) this.#picker.failed(to)
      call.avoid = to ?? ''
      this.#backOff(call, 0)
      return
    }
    if (call.failures > 0) this.#env.metrics.count('transfer_logic_retries_total')
    if (this.#picker.isStandIn(uid, to)) this.#env.metrics.count('transfer_grey_stand_ins_total')
    call.sentTo = to
    call.sentAtMs = now
    if (timeoutMs === attemptMs) this.#calls.wakeFirst(call, now)
    else this.#wake(call, now + timeoutMs)
  }

  #onError(call: Call, from: EndpointId, received: Packet<'ERROR'>): void {
    const { code: number, text, retryAfterMs } = received.payload
    const code = errorCodeOf(number)
    this.#picker.answered(from)
    if (!isRetriedInTransit(code)) {
      const doubtful = carriesMessage(call.kind) && call.maybeDone
      this.#finish(call, refusal(new RingsetError(code, text, { retryAfterMs }), doubtful))
      return
    }
    if (call.sentTo !== from) return
    if (isOutage(code, retryAfterMs) && !waitsForSet.has(call.kind)) {
      this.#finish(call, new RingsetError(call.maybeDone ? 'TIMEOUT' : code, '', { retryAfterMs }))
      return
    }
    call.code = code
    if (errorCodes[code].outcome === 'unknown') call.maybeDone = true
    call.avoid = from
    this.#backOff(call, retryAfterMs)
  }

  #backOff(call: Call, retryAfterMs: number): void {
    this.#settle(call)
    const ownMs = backoffMs(call.failures++, minBackoffMs, maxBackoffMs)
    const delayMs = Math.max(ownMs, retryAfterMs * 2)
    this.#wake(call, this.#env.nowMs() + withJitter(delayMs, this.#env.random.float()))
  }

  #countIfLate(call: Call): void {
    if (call.lateAtMs === undefined || this.#env.nowMs() < call.lateAtMs) return
    call.lateAtMs = undefined
    this.#meter.count(false)
  }

  #wake(call: Call, atMs: number): void {
    this.#calls.wake(call, Math.min(atMs, call.deadlineAtMs))
  }

  #finish(call: Call, result: LogicResult<LogicRequest>): void {
    if (!this.#calls.delete(call)) return
    this.#countIfLate(call)
    const fault = result instanceof RingsetError ? errorCodes[result.code].fault : undefined
    // The cluster's own faults are metered per set, so that a finding can name the set.
    if (call.lateAtMs !== undefined) this.#meter.count(fault !== 'cluster')
    if (fault === 'cluster') call.stall?.failed(this.#env.nowMs())
    else call.stall?.served()
    const uid = fault && 'uid' in call.payload ? call.payload.uid : undefined
    if (fault !== 'cluster') this.#env.metrics.finished?.(call.kind, fault, uid)
    this.#leaveQueue(call)
    this.#settle(call)
    const { quota, deferred } = call.set
    deferred.delete(call)
    quota.pending--
    this.#heldBytes -= call.sizeBytes
    quota.heldBytes -= call.sizeBytes
    call.onDone(result, call.workBytes)
  }

  /**
   * Returns the set whose routers handle the request. Requests are tracked per set, so that an
   * unavailable set delays only its own requests.
   */
  #homeSet(kind: LogicRequest, payload: PayloadOf<LogicRequest>): string {
    // Shortcuts for the two most frequent kinds. Only the users of this set send heartbeats here.
    if (kind === 'APPEND') return this.#setOfSession((payload as PayloadOf<'APPEND'>).session)
    if (kind === 'SYNC') return this.#options.setId
    return this.#setOfKey(routingKeyFor(kind, payload))
  }

  /** Whether a request may have to wait for a second set, besides the one that `#homeSet` names. */
  #mayNeedOtherSet(kind: LogicRequest, payload: PayloadOf<LogicRequest>): boolean {
    const { routing, spansSets = false } = rulesOfRequest(kind)
    if (routing !== 'memberOrVisitor' && routing !== 'homeOrCopy') return spansSets
    const { session } = payload as Routings[typeof routing]
    return spansSets || this.#setOfSession(session) !== this.#options.setId
  }

  /** Returns a session's home set. Empty for a malformed session, which the logic will refuse. */
  #setOfSession(session: string): string {
    if (session === this.#session) return this.#sessionSet
    this.#session = session
    this.#sessionSet = this.#setOfKey(routingKeyOf(session))
    return this.#sessionSet
  }

  #setOfKey(key: string | undefined): string {
    const view = this.#env.table()
    if (key === undefined || view.epoch === 0) return ''
    return view.owner(view.slotOf(key))?.setId ?? ''
  }
}
