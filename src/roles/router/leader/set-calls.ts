import { restMs } from '../../../base/collections/tick-list.ts'
import { type ErrorCode, errorCodeOf } from '../../../base/error-codes/error-codes.ts'
import type { EndpointId } from '../../../protocol/endpoint.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import { type Packet, type PacketHeader, packet } from '../../../protocol/packets/packet.ts'
import type { RoleEnv } from '../../../protocol/role.ts'
import type { LeaderHints } from './leader-hints.ts'

export type CallKind =
  | 'CHANNEL'
  | 'HISTORY_READ'
  | 'SLOT_READ'
  | 'ERASE'
  | 'USER_ROOMS'
  | 'RESTRICT'
  | 'READ'
  | 'STORAGE'
  | 'LOOKUP'
  | 'RECORDS_READ'
  | 'RECORDS_WRITE'

/** A request without an answer yet. */
export interface SetCall {
  readonly to: EndpointId
  readonly sequence: number
}

/**
 * The answer, or why there is none. `redirected`: the replica named another one as the leader, so a
 * retry needs no pause.
 */
export type CallResult<K extends CallKind> = PayloadOf<`${K}_OK`> | 'failed' | 'redirected'

interface PendingCall extends SetCall {
  readonly setId: string
  readonly answerKind: string
  readonly untilMs: number
  readonly done: (result: unknown, call: SetCall) => void
}

/** After this time without an answer, the next call goes to another replica. */
const timeoutMs = 1_000

/** Errors that are no reason to try another replica. */
const errorsOfLeaders = new Set<ErrorCode>([
  'OVERLOADED',
  'DISK_NEARLY_FULL',
  'ARCHIVE_UNAVAILABLE',
  'ROUTER_BEHIND',
  'STALE_SLOT',
  'SLOT_SEALED',
  'MOVED',
  'PROPOSAL_DROPPED'
])

/**
 * Requests of a leader to the leaders of other sets. It selects the replica, applies the timeout,
 * and updates the leader hints from each result. The callers decide when to retry.
 */
export class SetCalls {
  readonly #env: RoleEnv
  readonly #hints: LeaderHints
  /** By sequence, in the order of their timeouts. */
  readonly #pending = new Map<number, PendingCall>()
  #sequence = 0

  constructor(env: RoleEnv, hints: LeaderHints) {
    this.#env = env
    this.#hints = hints
  }

  /** The number of the next request of this router, also of one to the arbiters. */
  nextSequence(): number {
    return ++this.#sequence
  }

  /**
   * @param done called once, and never from `send`; not called after `cancel` or a change of
   * leadership.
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
    if (to === undefined) return undefined
    const sequence = this.nextSequence()
    const header = { ...routing, bootId: env.bootId, sequence, deadlineMs: timeoutMs }
    if (!env.send(to, packet(kind, payload, header) as Packet)) {
      this.#hints.failed(env.table(), to)
      return undefined
    }
    const untilMs = env.nowMs() + timeoutMs
    const answerKind = `${kind}_OK`
    const call = { to, sequence, setId, answerKind, untilMs, done: done as PendingCall['done'] }
    this.#pending.set(sequence, call)
    return call
  }

  cancel(call: SetCall | undefined): void {
    if (call !== undefined) this.#pending.delete(call.sequence)
  }

  /** The answer to this call was of no use: the next call goes to another replica. */
  avoid({ to }: SetCall): void {
    this.#hints.failed(this.#env.table(), to)
  }

  /** True if the packet answers a pending call. */
  onAnswer(from: EndpointId, answer: Packet): boolean {
    const call = this.#pending.get(answer.sequence)
    if (call?.to !== from || answer.bootId !== this.#env.bootId) return false
    if (answer.kind === 'ERROR') this.#end(call, this.#refused(call, answer.payload))
    else if (answer.kind !== call.answerKind) return false
    else {
      const replicaId = Number(from.slice(from.lastIndexOf('/') + 1))
      this.#hints.note(this.#env.table(), { setId: call.setId, replicaId, term: answer.term })
      this.#end(call, answer.payload)
    }
    return true
  }

  /** The process of `peer` is unreachable: calls to it need not wait for their timeout. */
  onPeerDown(peer: EndpointId): void {
    for (const call of [...this.#pending.values()]) if (call.to === peer) this.#fail(call)
  }

  onLeadership(): void {
    this.#pending.clear()
  }

  tick(nowMs: number): number {
    for (const call of this.#pending.values()) {
      if (call.untilMs > nowMs) return Math.min(call.untilMs - nowMs, restMs)
      this.#fail(call)
    }
    return restMs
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
