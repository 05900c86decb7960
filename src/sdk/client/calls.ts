import { errorCodes, RingsetError } from '@ringset/base'
import type { KindName, Packet, PayloadOf } from '@ringset/protocol/packets'
import type { CallOptions } from './api.ts'

/** Requests whose response has the suffix `_OK`. */
export type CallKind = {
  [K in KindName]: `${K}_OK` extends KindName ? K : never
}[KindName]
export type CallResult<K extends CallKind> = PayloadOf<Extract<`${K}_OK`, KindName>> | RingsetError

export type CallAnswer<K extends CallKind> = Exclude<CallResult<K>, RingsetError>

/** Sends a request and resolves with its response. Rejects with CANCELLED, TIMEOUT … */
export type Call = <K extends CallKind>(
  kind: K,
  payload: PayloadOf<K>,
  options: CallOptions
) => Promise<CallAnswer<K>>

interface OpenCall {
  readonly request: Packet
  readonly deadlineAtMs: number
  /** Earliest time of the next attempt after a refusal. */
  retryAtMs: number
  /** Whether an earlier attempt at this group change may have taken effect. */
  isInDoubt?: boolean
  /** Whether the call was added while the client was connected. */
  readonly wasSent: boolean
  readonly onDone: (result: never) => void
}

const doubtRetryMs = 250
/**
 * A new leader may need longer to examine a large account than a gateway waits. A repeated request
 * continues that work.
 */
const continuedKinds = new Set<KindName>(['CONVERSATIONS', 'THREADS', 'MENTIONS'])

/** Tracks pending requests. Each one completes exactly once, at its deadline at the latest. */
export class Calls {
  readonly #sendRequest: (request: Packet) => void
  readonly #calls = new Map<number, OpenCall>()

  /**
   * @param ask sends a request. It is called again for each new connection and after a refusal.
   */
  constructor(ask: (request: Packet) => void) {
    this.#sendRequest = ask
  }

  get size(): number {
    return this.#calls.size
  }

  add<K extends CallKind>(
    request: Packet<K>,
    deadlineAtMs: number,
    onDone: (result: CallResult<K>) => void,
    wasSent = true
  ): void {
    const retryAtMs = Number.POSITIVE_INFINITY
    this.#calls.set(request.sequence, { request, deadlineAtMs, retryAtMs, wasSent, onDone })
  }

  /** Ignores a packet whose kind does not match the expected response. */
  answered({ kind, sequence, payload }: Packet): void {
    if (kind === `${this.#calls.get(sequence)?.request.kind}_OK`) this.done(sequence, payload)
  }

  /** Completes a call with its response or error. Unknown sequence numbers are ignored. */
  done(sequence: number, result: unknown): void {
    const call = this.#calls.get(sequence)
    if (call === undefined) return
    this.#calls.delete(sequence)
    call.onDone(result as never)
  }

  refused(nowMs: number, sequence: number, error: RingsetError, retryAfterMs: number): void {
    const call = this.#calls.get(sequence)
    if (call === undefined) return
    if (call.request.kind === 'GROUP_CHANGE' && errorCodes[error.code].retry) {
      // Retry here, because the application cannot retry the change under the same id.
      call.isInDoubt ||= error.outcome === 'unknown'
      if (call.isInDoubt) {
        call.retryAtMs = nowMs + Math.max(retryAfterMs, doubtRetryMs)
        return
      }
    }
    const retryAtMs = nowMs + retryAfterMs
    const isContinued = error.code === 'TIMEOUT' && continuedKinds.has(call.request.kind)
    const isBusy = isContinued || error.code === 'RATE_LIMITED' || error.code === 'OVERLOADED'
    if (isBusy && call.request.kind !== 'REQUEST' && retryAtMs < call.deadlineAtMs)
      call.retryAtMs = retryAtMs
    else this.done(sequence, error)
  }

  /**
   * Resends pending requests on a new connection, except handler requests, which only
   * `requestHandler` can retry safely.
   */
  connected(): void {
    for (const [sequence, call] of this.#calls) {
      if (call.request.kind !== 'REQUEST') this.#repeatCall(call)
      else if (!call.wasSent) this.done(sequence, new RingsetError('NOT_CONNECTED'))
      else this.done(sequence, new RingsetError('HANDLER_LOST', '', { isRecoverable: true }))
    }
  }

  /** @param connected whether requests can be sent */
  tick(nowMs: number, connected: boolean): void {
    if (this.#calls.size === 0) return
    for (const [sequence, call] of this.#calls) {
      if (nowMs >= call.deadlineAtMs) this.done(sequence, new RingsetError('TIMEOUT'))
      else if (connected && nowMs >= call.retryAtMs) this.#repeatCall(call)
    }
  }

  cancelAll(error: RingsetError): void {
    for (const sequence of [...this.#calls.keys()]) this.done(sequence, error)
  }

  #repeatCall(call: OpenCall): void {
    call.retryAtMs = Number.POSITIVE_INFINITY
    this.#sendRequest(call.request)
  }
}
