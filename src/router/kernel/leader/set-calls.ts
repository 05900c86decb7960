import { type ErrorCode, errorCodeOf } from '@ringset/base'
import { restMs } from '@ringset/base/collections'
import { type EndpointId, type RoleEnv, routerEndpoint } from '@ringset/protocol'
import {
  noSlot,
  type Packet,
  type PacketHeader,
  type PayloadOf,
  packet,
  priorities
} from '@ringset/protocol/packets'
import type { LeaderHints } from './leader-hints.ts'

export type CallKind =
  | 'CHANNEL'
  | 'CHANNEL_END'
  | 'TIME_FLOOR'
  | 'LOCK_OUTS'
  | 'HISTORY_READ'
  | 'SLOT_READ'
  | 'SYNC'
  | 'ERASE'
  | 'USER_ROOMS'
  | 'RESTRICT'
  | 'READ'
  | 'STORAGE'
  | 'TENANT_STORAGE'
  | 'LOOKUP'
  | 'RECORDS_READ'
  | 'RECORDS_WRITE'
  | 'WITNESS'

/** An in-flight request to another set. */
export interface SetCall {
  readonly to: EndpointId
  readonly sequence: number
}

/**
 * The response, or the reason why there is none. `redirected` means that the replica pointed to
 * another leader, so the call can be retried immediately.
 */
export type CallResult<K extends CallKind> = PayloadOf<`${K}_OK`> | 'failed' | 'redirected'

interface PendingCall extends SetCall {
  readonly setId: string
  readonly answerKind: string
  readonly sentAtMs: number
  /** The timeout after which the response is considered lost, even if the link is still up. */
  readonly patienceMs: number
  readonly done: (result: unknown, call: SetCall) => void
}

/** A request asking a replica who leads its set. */
interface Inquiry extends SetCall {
  readonly sentAtMs: number
}

/** After this time without a response, another replica is asked for the leader. */
const overdueMs = 1_000
/** Bounds for `patienceMs`, which doubles whenever a call to the set times out. */
const firstPatienceMs = 10_000
const patienceMaxMs = 60_000
/**
 * The dummy read used for an inquiry. No move has the epoch 0, so every version refuses it, and a
 * follower's refusal includes a leader hint.
 */
const noRead: PayloadOf<'SLOT_READ'> = { slot: 0, epoch: 0, part: 'rows', after: '', ranges: [] }

/** Errors that do not warrant trying another replica. */
const errorsOfLeaders = new Set<ErrorCode>([
  'OVERLOADED',
  'DISK_NEARLY_FULL',
  'ARCHIVE_UNAVAILABLE',
  'ROUTER_BEHIND',
  'STALE_SLOT',
  'SLOT_SEALED',
  'MOVED',
  'PROPOSAL_DROPPED',
  // During an upgrade. Another replica would only name the same leader.
  'UNKNOWN_KIND'
])

/** What the calls of all terms share. */
export class SetLinks {
  /** The routers to which there is a link. */
  readonly linked = new Set<EndpointId>()
  /** The last request sequence number of this router. A late response must not match a new call. */
  sequence = 0
}

/**
 * Sends a leader's requests to the leaders of other sets. It selects the replica, and updates the
 * leader hints from each result. The callers decide when to retry.
 *
 * A link delivers its packets or breaks, and a leader answers each request. A call that is merely
 * late is therefore still in progress, and a retry would delay it further. A call fails when the
 * link breaks, or when another replica names a different leader.
 */
export class SetCalls {
  readonly #env: RoleEnv
  readonly #hints: LeaderHints
  readonly #nodeId: string
  /** The in-flight calls, keyed by sequence number, oldest first. */
  readonly #pending = new Map<number, PendingCall>()
  readonly #links: SetLinks
  /** The last inquiry to each set, and that set's timeout if it has been increased. */
  readonly #inquiries = new Map<string, Inquiry>()
  readonly #patiencesMs = new Map<string, number>()
  #hasEnded = false

  constructor(env: RoleEnv, hints: LeaderHints, nodeId: string, links: SetLinks) {
    this.#links = links
    this.#env = env
    this.#hints = hints
    this.#nodeId = nodeId
  }

  /** The next request sequence number of this router, shared with requests to the arbiters. */
  nextSequence(): number {
    return ++this.#links.sequence
  }

  /**
   * Sends a request to the leader of another set.
   * @param done called once, and never synchronously. It is not called after `cancel` or the end
   *   of the term.
   * @returns undefined if the request could not be sent.
   */
  send<K extends CallKind>(
    setId: string,
    kind: K,
    payload: PayloadOf<K>,
    routing: Partial<Pick<PacketHeader, 'slot' | 'slotEpoch' | 'priority'>>,
    done: (result: CallResult<K>, call: SetCall) => void
  ): SetCall | undefined {
    const env = this.#env
    const to = this.#hints.endpoint(env.table(), setId)
    if (to === undefined || this.#hasEnded) return undefined
    const sequence = this.nextSequence()
    const patienceMs = this.#patiencesMs.get(setId) ?? firstPatienceMs
    const { slot = noSlot, slotEpoch = 0, priority = priorities.normal } = routing
    const header = {
      slot,
      slotEpoch,
      priority,
      bootId: env.bootId,
      sequence,
      deadlineMs: patienceMs
    }
    if (!env.send(to, packet(kind, payload, header) as Packet)) {
      this.#hints.failed(env.table(), to)
      return undefined
    }
    const call: PendingCall = {
      to,
      sequence,
      setId,
      answerKind: `${kind}_OK`,
      sentAtMs: env.nowMs(),
      // Time out early without a link: a queued packet is silently dropped if connecting fails.
      patienceMs: this.#links.linked.has(to) || this.#isLocal(setId, to) ? patienceMs : overdueMs,
      done: done as PendingCall['done']
    }
    this.#pending.set(sequence, call)
    return call
  }

  /**
   * The bytes that may be in flight to the replica that the next call goes to: see
   * `RoleEnv.windowBytes`.
   */
  windowBytes(setId: string): number {
    const to = this.#hints.endpoint(this.#env.table(), setId)
    return to === undefined ? Number.POSITIVE_INFINITY : this.#env.windowBytes(to)
  }

  cancel(call: SetCall | undefined): void {
    if (call !== undefined) this.#pending.delete(call.sequence)
  }

  /** Sends the next call to another replica, because this call's response was unusable. */
  avoid({ to }: SetCall): void {
    this.#hints.failed(this.#env.table(), to)
  }

  /** Completes the call that a packet answers. @returns false if it answers no pending call. */
  onAnswer(from: EndpointId, answer: Packet): boolean {
    if (answer.bootId !== this.#env.bootId) return false
    const call = this.#pending.get(answer.sequence)
    if (call?.to !== from) return answer.kind === 'ERROR' && this.#endInquiry(from, answer)
    if (answer.kind === 'ERROR') this.#end(call, this.#refused(call, answer.payload))
    else if (answer.kind !== call.answerKind) return false
    else {
      const { setId } = call
      this.#hints.note(this.#env.table(), { setId, replicaId: replicaOf(from), term: answer.term })
      if (this.#env.nowMs() - call.sentAtMs < overdueMs) this.#patiencesMs.delete(setId)
      this.#end(call, answer.payload)
    }
    return true
  }

  /** Called when the link to another set's router opens, or breaks and loses its packets. */
  onPeer(peer: EndpointId, up: boolean): void {
    if (up) {
      this.#links.linked.add(peer)
      return
    }
    this.#links.linked.delete(peer)
    for (const call of [...this.#pending.values()]) if (call.to === peer) this.#fail(call)
  }

  end(): void {
    this.#hasEnded = true
    this.#pending.clear()
  }

  tick(nowMs: number): number {
    for (const call of this.#pending.values()) {
      const waitedMs = nowMs - call.sentAtMs
      if (waitedMs < overdueMs) return Math.min(overdueMs - waitedMs, restMs)
      if (waitedMs < call.patienceMs) this.#inquire(call, nowMs)
      else this.#giveUp(call)
    }
    return restMs
  }

  /** Whether a replica is in this process, and therefore needs no link. */
  #isLocal(setId: string, router: EndpointId): boolean {
    const { routers = [] } = this.#env.table().set(setId) ?? {}
    const id = replicaOf(router)
    return routers.some(({ replicaId, nodeId }) => replicaId === id && nodeId === this.#nodeId)
  }

  /** Asks the set's other replicas, one at a time, who the leader is. */
  #inquire({ setId, to: late }: PendingCall, nowMs: number): void {
    const last = this.#inquiries.get(setId)
    if (last !== undefined && nowMs - last.sentAtMs < overdueMs) return
    const env = this.#env
    const others = (env.table().set(setId)?.routers ?? [])
      .map(({ replicaId }) => routerEndpoint(setId, replicaId))
      .filter(endpoint => endpoint !== late)
    const to = others[(others.indexOf(last?.to ?? '') + 1) % others.length]
    if (to === undefined) return
    const sequence = this.nextSequence()
    this.#inquiries.set(setId, { to, sequence, sentAtMs: nowMs })
    env.send(to, packet('SLOT_READ', noRead, { bootId: env.bootId, sequence }))
  }

  /**
   * Handles the response to an inquiry.
   * @returns false if the error does not belong to an inquiry.
   */
  #endInquiry(from: EndpointId, { sequence, term, payload }: Packet<'ERROR'>): boolean {
    const [setId] = [...this.#inquiries].find(([, it]) => it.sequence === sequence) ?? []
    if (setId === undefined) return false
    const code = errorCodeOf(payload.code)
    const own = { setId, replicaId: replicaOf(from), term }
    const hint = errorsOfLeaders.has(code) ? own : payload.hint
    if (hint?.setId !== setId) return true
    const table = this.#env.table()
    this.#hints.note(table, hint)
    const leader = this.#hints.endpoint(table, setId)
    for (const call of [...this.#pending.values()]) {
      if (call.setId === setId && call.to !== leader) this.#end(call, 'redirected')
    }
    return true
  }

  #giveUp(call: PendingCall): void {
    if (call.patienceMs > overdueMs) {
      this.#patiencesMs.set(call.setId, Math.min(2 * call.patienceMs, patienceMaxMs))
    }
    this.#fail(call)
  }

  #refused(call: PendingCall, error: PayloadOf<'ERROR'>): 'failed' | 'redirected' {
    const table = this.#env.table()
    const code = errorCodeOf(error.code)
    this.#env.log.debug('set_call_refused', { to: call.to, code })
    if (code === 'NOT_LEADER' && error.hint?.setId === call.setId) {
      this.#hints.note(table, error.hint)
      if (this.#hints.endpoint(table, call.setId) !== call.to) return 'redirected'
    }
    if (!errorsOfLeaders.has(code)) this.avoid(call)
    return 'failed'
  }

  #fail(call: PendingCall): void {
    this.avoid(call)
    this.#end(call, 'failed')
  }

  #end(call: PendingCall, result: unknown): void {
    if (this.#pending.delete(call.sequence)) call.done(result, call)
  }
}

function replicaOf(router: EndpointId): number {
  return Number(router.slice(router.lastIndexOf('/') + 1))
}
