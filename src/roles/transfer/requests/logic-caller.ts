import { type ErrorCode, errorCodeOf, errorCodes } from '../../../base/error-codes/error-codes.ts'
import { RingsetError } from '../../../base/errors.ts'
import { type PendingEntry, PendingTable } from '../../../base/pending-table.ts'
import type { EndpointId } from '../../../protocol/endpoint.ts'
import { answerTo, type PayloadOf, type RequestWith } from '../../../protocol/packets/kinds.ts'
import { type Packet, packet } from '../../../protocol/packets/packet.ts'
import type { RoleEnv } from '../../../protocol/role.ts'
import { parseSession } from '../../../protocol/session.ts'
import { isRetriedInTransit, refusal } from '../../route/message-refusal.ts'
import { type SetQuota, SetQuotas } from '../../route/set-quotas.ts'
import { LogicPicker } from './logic-picker.ts'

/** Requests that concern one user; logic checks them and forwards them to a router. */
export type LogicRequest = RequestWith<'gateways'>
export type LogicResult<K extends LogicRequest> = Packet<`${K}_OK`> | RingsetError

export interface LogicCallerOptions {
  readonly setId: string
  readonly nodeId: string
  /**
   * Limits for requests, and for the bytes of messages among them. One set may use a quarter of
   * each at most (I-5).
   */
  readonly maxPending: number
  readonly maxHeldBytes: number
  /** Timeout of the first attempt; doubles up to four times that. */
  readonly attemptMs: number
}

const minBackoffMs = 20
const maxBackoffMs = 1_000

/** One entry of the retry queue. */
class Call implements PendingEntry {
  wakeAtMs = 0
  wakeTick = -1
  readonly sequence: number
  readonly quota: SetQuota
  readonly kind: LogicRequest
  readonly payload: Packet['payload']
  readonly deadlineAtMs: number
  readonly onDone: (result: LogicResult<LogicRequest>) => void
  /** Empty during a backoff. */
  sentTo: EndpointId = ''
  avoid: EndpointId = ''
  failures = 0
  maybeDone = false
  code: ErrorCode = 'UNREACHABLE'

  constructor(
    sequence: number,
    quota: SetQuota,
    kind: LogicRequest,
    payload: Packet['payload'],
    deadlineAtMs: number,
    onDone: (result: LogicResult<LogicRequest>) => void
  ) {
    this.sequence = sequence
    this.quota = quota
    this.kind = kind
    this.payload = payload
    this.deadlineAtMs = deadlineAtMs
    this.onDone = onDone
  }
}

/**
 * The gateway's bounded retry queue for requests to logic. Each request is repeated with the same
 * idempotency id and payload, at another logic if there is one, until an answer, a final error or
 * its deadline.
 */
export class LogicCaller {
  readonly #env: RoleEnv
  readonly #options: LogicCallerOptions
  readonly #picker: LogicPicker
  readonly #calls: PendingTable<Call>
  readonly #quotas = new SetQuotas({ retryShare: 0.1, retryFloorPerSecond: 50, retryBurst: 2_000 })
  /** Size of unanswered messages. */
  #heldBytes = 0
  #sequence = 0

  constructor(env: RoleEnv, options: LogicCallerOptions) {
    this.#env = env
    this.#options = options
    this.#picker = new LogicPicker(env, options.setId, options.nodeId)
    this.#calls = new PendingTable<Call>(env.nowMs(), options.attemptMs)
  }

  get pending(): number {
    return this.#calls.size
  }

  /** @param onDone runs exactly once; inside this call only when the queue is full (OVERLOADED). */
  request<K extends LogicRequest>(
    kind: K,
    payload: PayloadOf<K>,
    deadlineMs: number,
    onDone: (result: LogicResult<K>) => void
  ): void {
    const nowMs = this.#env.nowMs()
    const quota = this.#quotas.of(this.#homeSet(kind, payload), nowMs)
    const bytes = messageBytes(kind, payload)
    if (!this.#hasRoom(quota, bytes)) {
      onDone(new RingsetError('OVERLOADED', undefined, { retryAfterMs: 200 }))
      return
    }
    const call = new Call(
      ++this.#sequence,
      quota,
      kind,
      payload,
      nowMs + deadlineMs,
      onDone as (result: LogicResult<LogicRequest>) => void
    )
    this.#calls.add(call)
    quota.pending++
    this.#hold(quota, bytes)
    quota.budget.sent()
    this.#attempt(call)
  }

  /** Sends a packet to the logic of its user once. False: it was dropped. */
  post(sent: Packet<'SIGNAL'>): boolean {
    // Requests wait for an answer: everything else is less important.
    if (this.#calls.size > this.#options.maxPending / 4) return false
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

  #hold(quota: SetQuota, bytes: number): void {
    this.#heldBytes += bytes
    quota.heldBytes += bytes
  }

  /** Stops the retries of a user's messages. */
  giveUpMessages(uid: string): void {
    const calls = this.#calls.values().filter(({ kind, payload }) => {
      return kind === 'APPEND' && (payload as PayloadOf<'APPEND'>).uid === uid
    })
    for (const call of calls) this.#finish(call, new RingsetError('CANCELLED'))
  }

  /** False when the packet answers no pending request. */
  onPacket(from: EndpointId, received: Packet): boolean {
    if (received.bootId !== this.#env.bootId) return false
    const call = this.#calls.get(received.sequence)
    if (!call) return false
    if (received.kind === 'ERROR') this.#onError(call, from, received)
    else if (received.kind === answerTo[call.kind]) {
      this.#picker.answered(from)
      this.#finish(call, received as LogicResult<LogicRequest>)
    } else return false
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
      this.#attempt(call)
    }
  }

  onTable(): void {
    this.#picker.onTable()
  }

  tick(): void {
    this.#calls.advance(this.#env.nowMs(), this.#due)
  }

  readonly #due = (call: Call): void => {
    const now = this.#env.nowMs()
    if (call.sentTo !== '') {
      call.maybeDone = true
      call.code = 'TIMEOUT'
      call.failures++
      call.avoid = call.sentTo
      this.#picker.failed(call.sentTo)
      call.sentTo = ''
    }
    if (now < call.deadlineAtMs && !call.quota.budget.take(now)) this.#wake(call, now + 50)
    else this.#attempt(call)
  }

  #attempt(call: Call): void {
    const now = this.#env.nowMs()
    call.sentTo = ''
    if (now >= call.deadlineAtMs) {
      this.#finish(call, new RingsetError(call.maybeDone ? 'TIMEOUT' : call.code))
      return
    }
    const { uid } = call.payload as PayloadOf<LogicRequest>
    const to = this.#picker.pick(uid, call.avoid)
    const { attemptMs } = this.#options
    const timeoutMs = Math.min(attemptMs * 2 ** Math.min(call.failures, 2), call.deadlineAtMs - now)
    const sent = packet(call.kind, call.payload as PayloadOf<LogicRequest>, {
      bootId: this.#env.bootId,
      sequence: call.sequence,
      // The logic uses the timeout of this attempt, so that attempts at two logics overlap only
      // briefly.
      deadlineMs: Math.max(Math.floor(timeoutMs), 1)
    })
    if (to === undefined || !this.#env.send(to, sent)) {
      if (to !== undefined) this.#picker.failed(to)
      call.avoid = to ?? ''
      this.#backOff(call, 0)
      return
    }
    if (call.failures > 0) this.#env.metrics.count('transfer_logic_retries_total')
    if (this.#picker.isStandIn(uid, to)) this.#env.metrics.count('transfer_grey_stand_ins_total')
    call.sentTo = to
    if (timeoutMs === attemptMs) this.#calls.wakeFirst(call, now)
    else this.#wake(call, now + timeoutMs)
  }

  #onError(call: Call, from: EndpointId, received: Packet<'ERROR'>): void {
    const { code: number, text, retryAfterMs } = received.payload
    const code = errorCodeOf(number)
    this.#picker.answered(from)
    if (!isRetriedInTransit(code)) {
      const doubtful = call.kind === 'APPEND' && call.maybeDone
      this.#finish(call, refusal(new RingsetError(code, text, { retryAfterMs }), doubtful))
      return
    }
    if (call.sentTo !== from) return
    call.code = code
    if (errorCodes[code].outcome === 'unknown') call.maybeDone = true
    call.avoid = from
    this.#backOff(call, retryAfterMs)
  }

  #backOff(call: Call, retryAfterMs: number): void {
    call.sentTo = ''
    const exponential = minBackoffMs * 2 ** Math.min(call.failures++, 16)
    const delayMs = Math.max(Math.min(exponential, maxBackoffMs), retryAfterMs * 2)
    this.#wake(call, this.#env.nowMs() + delayMs * (0.5 + this.#env.random.float() / 2))
  }

  #wake(call: Call, atMs: number): void {
    this.#calls.wake(call, Math.min(atMs, call.deadlineAtMs))
  }

  #finish(call: Call, result: LogicResult<LogicRequest>): void {
    if (!this.#calls.delete(call)) return
    call.quota.pending--
    this.#hold(call.quota, -messageBytes(call.kind, call.payload))
    call.onDone(result)
  }

  /**
   * The set whose routers the request needs: if that set is unavailable, only its own requests are
   * delayed.
   */
  #homeSet(kind: LogicRequest, payload: PayloadOf<LogicRequest>): string {
    const view = this.#env.table()
    if (kind === 'ONLINE') return view.owner(view.slotOf(payload.uid))?.setId ?? ''
    if (kind !== 'APPEND') return this.#options.setId
    const { session } = payload as PayloadOf<'APPEND'>
    try {
      return view.owner(view.slotOf(parseSession(session).routingKey))?.setId ?? ''
    } catch (error) {
      // Logic refuses a malformed session.
      if (error instanceof RingsetError) return ''
      throw error
    }
  }
}

function messageBytes(kind: LogicRequest, payload: Packet['payload']): number {
  return kind === 'APPEND' ? (payload as PayloadOf<'APPEND'>).body.length : 0
}
