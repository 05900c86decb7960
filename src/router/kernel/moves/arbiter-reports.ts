import { errorCodeOf } from '@ringset/base'
import { arbiterEndpoint, type EndpointId, type RoleEnv } from '@ringset/protocol'
import { type Packet, type PayloadOf, packet } from '@ringset/protocol/packets'

/** Interval at which a report is resent, until the table shows that it arrived. */
const reportMs = 200
/**
 * Timeout after which the next arbiter is tried. A hung process still accepts packets, so only its
 * silence reveals it. The timeout is short because the users of sealed slots are waiting.
 */
const silenceMs = 400
const tablePullMs = 100
/** The maximum number of unanswered reports. Beyond it, all of them are dropped and retried. */
const unansweredMax = 1_024

/**
 * Reports the progress of slot moves to the arbiters, and requests tables from them. Reports go to
 * the arbiter that NOT_LEADER names, otherwise to each arbiter in turn.
 */
export class ArbiterReports {
  readonly #env: RoleEnv
  readonly #arbiters: () => readonly EndpointId[]
  readonly #nextSequence: () => number
  readonly #reportedMs = new Map<number, number>()
  /** The slots of each unanswered report, keyed by sequence number. */
  readonly #open = new Map<number, readonly number[]>()
  /** Index of the next arbiter. */
  #next = 0
  /** When the arbiters stopped responding. */
  #silentSinceMs = Number.POSITIVE_INFINITY
  #pulledMs = Number.NEGATIVE_INFINITY

  constructor(env: RoleEnv, arbiters: () => readonly EndpointId[], nextSequence: () => number) {
    this.#env = env
    this.#arbiters = arbiters
    this.#nextSequence = nextSequence
  }

  /**
   * Clears the last-report time of every slot not in `slots`, so that its next report is sent
   * without delay.
   */
  keep(slots: ReadonlySet<number>): void {
    for (const slot of this.#reportedMs.keys()) if (!slots.has(slot)) this.#reportedMs.delete(slot)
  }

  /** Reports the outcome of a move, except for the slots that were reported a moment ago. */
  report(
    all: readonly number[],
    epoch: number,
    outcome: PayloadOf<'MOVE_REPORT'>['outcome']
  ): void {
    const nowMs = this.#env.nowMs()
    const slots = all.filter(slot => nowMs - (this.#reportedMs.get(slot) ?? -reportMs) >= reportMs)
    if (slots.length === 0) return
    if (nowMs - this.#silentSinceMs >= silenceMs) this.#switchArbiter(this.#next + 1)
    const to = this.#current()
    if (to === undefined) return
    for (const slot of slots) this.#reportedMs.set(slot, nowMs)
    const sequence = this.#nextSequence()
    const header = { bootId: this.#env.bootId, sequence, deadlineMs: reportMs }
    const report = { slot: slots[0]!, epoch, outcome, ...(slots.length > 1 && { slots }) }
    const sent = this.#env.send(to, packet('MOVE_REPORT', report, header))
    if (!sent) {
      this.#switchArbiter(this.#next + 1)
      return
    }
    if (this.#open.size >= unansweredMax) this.#open.clear()
    this.#open.set(sequence, slots)
    this.#silentSinceMs = Math.min(this.#silentSinceMs, nowMs)
  }

  /**
   * Handles the response to a report.
   * @returns undefined if the packet does not answer a report, and true if the report may be sent
   *   to another arbiter immediately.
   */
  onAnswer(answer: Packet<'MOVE_REPORT_OK'> | Packet<'ERROR'>): boolean | undefined {
    const slots = this.#open.get(answer.sequence)
    if (slots === undefined) return undefined
    this.#open.delete(answer.sequence)
    this.#silentSinceMs = Number.POSITIVE_INFINITY
    if (answer.kind !== 'ERROR') return false
    const code = errorCodeOf(answer.payload.code)
    if (code !== 'NOT_LEADER' && code !== 'NO_LEADER') return false
    const leader = arbiterEndpoint(answer.payload.hint?.replicaId ?? 0)
    const at = this.#arbiters().indexOf(leader)
    this.#switchArbiter(at < 0 ? this.#next + 1 : at)
    if (at >= 0) for (const slot of slots) this.#reportedMs.delete(slot)
    return at >= 0
  }

  /** Requests the table from each arbiter in turn. */
  pullTable(): void {
    const nowMs = this.#env.nowMs()
    if (nowMs - this.#pulledMs < tablePullMs) return
    this.#pulledMs = nowMs
    const to = this.#current()
    this.#switchArbiter(this.#next + 1)
    if (to !== undefined) this.#env.send(to, packet('TABLE_PULL', {}))
  }

  #current(): EndpointId | undefined {
    const arbiters = this.#arbiters()
    return arbiters[this.#next % Math.max(1, arbiters.length)]
  }

  #switchArbiter(next: number): void {
    this.#next = next
    this.#silentSinceMs = Number.POSITIVE_INFINITY
  }
}
