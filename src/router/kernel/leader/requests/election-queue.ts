import type { EndpointId, RoleEnv } from '@ringset/protocol'
import { messageBytes, type Packet, requestsWith } from '@ringset/protocol/packets'
import type { Admission } from '../admission.ts'

/** The maximum time that a request is held. Shorter than the sender's per-attempt timeout. */
const waitMs = 200
/** After this time without a leader, the replica is probably partitioned, not in an election. */
const electionMs = 500
/** Requests queued during an election. At the limit: `NO_LEADER`; the caller retries. */
const requestsMax = 1_024
/** Maximum total size of the messages in waiting requests. */
const bytesMax = 8 * 1024 * 1024

const kinds = requestsWith('waits')

interface Waiting {
  readonly from: EndpointId
  readonly request: Packet
  readonly bytes: number
  readonly untilMs: number
}

/**
 * Holds requests that arrive during an election until it finishes. If they were refused, the sender
 * would retry several times while the election needs the CPU, and would notice the new leader late.
 */
export class ElectionQueue {
  hasWork = false
  readonly #env: RoleEnv
  readonly #admission: Admission
  readonly #waiting: Waiting[] = []
  #bytes = 0
  #ledMs = Number.NEGATIVE_INFINITY

  constructor(env: RoleEnv, admission: Admission) {
    this.#env = env
    this.#admission = admission
  }

  /**
   * Makes a request wait for the result of the election.
   * @returns false if it need not wait, or has to be refused.
   */
  add(from: EndpointId, request: Packet): boolean {
    if (!kinds.has(request.kind) || this.#admission.leadership() !== 'NO_LEADER') return false
    const nowMs = this.#env.nowMs()
    if (nowMs - this.#ledMs > electionMs || this.#waiting.length >= requestsMax) return false
    const bytes = request.kind === 'APPEND' ? messageBytes(request.payload) : 0
    if (this.#bytes + bytes > bytesMax) return false
    this.#bytes += bytes
    this.#waiting.push({ from, request, bytes, untilMs: nowMs + waitMs })
    this.hasWork = true
    return true
  }

  tick(nowMs: number): void {
    if (this.#admission.leadership() !== 'NO_LEADER') this.#ledMs = nowMs
  }

  /** Dequeues the requests whose wait has expired, or all requests once a leader is known. */
  take(): readonly Waiting[] {
    const leaderKnown = this.#admission.leadership() !== 'NO_LEADER'
    const nowMs = this.#env.nowMs()
    const waiting = this.#waiting
    const due = leaderKnown
      ? waiting.length
      : waiting.filter(waiting => waiting.untilMs <= nowMs).length
    const over = waiting.splice(0, due)
    for (const { bytes } of over) this.#bytes -= bytes
    this.hasWork = waiting.length > 0
    return over
  }
}
