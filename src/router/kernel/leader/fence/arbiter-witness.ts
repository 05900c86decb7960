import { covers, type EndpointId, type SetMark } from '@ringset/protocol'
import { type Packet, packet } from '@ringset/protocol/packets'
import type { KernelTerm } from '../term.ts'

/** A leader reports its mark to the arbiters at this interval, while its log grows. */
export const markReportMs = 1_000

/** Fetches this set's marks from the arbiters and reports new marks. Lasts for one leader term. */
export class ArbiterWitness {
  readonly #term: KernelTerm
  readonly #arbiters: () => readonly EndpointId[]
  /** The marks in the latest response, or undefined until a response arrives. */
  #held: readonly SetMark[] | undefined
  /** The arbiter that answered the last request. Only the arbiters' leader answers. */
  #leader: EndpointId | undefined
  #sentAtMs = Number.NEGATIVE_INFINITY

  constructor(term: KernelTerm, arbiters: () => readonly EndpointId[]) {
    this.#term = term
    this.#arbiters = arbiters
  }

  get hasAnswered(): boolean {
    return this.#held !== undefined
  }

  /**
   * Sends a request if the arbiters have not answered yet or lack the mark.
   * @param pauseMs the minimum time since the last request.
   */
  ask(mark: SetMark | undefined, pauseMs: number): void {
    const { env, calls } = this.#term
    const isKnown = this.#held !== undefined && (mark === undefined || covers(this.#held, mark))
    if (isKnown || env.nowMs() - this.#sentAtMs < pauseMs) return
    this.#sentAtMs = env.nowMs()
    const header = { bootId: env.bootId, sequence: calls.nextSequence() }
    const targets = this.#leader === undefined ? this.#arbiters() : [this.#leader]
    this.#leader = undefined
    for (const to of targets) env.send(to, packet('WITNESS', { mark }, header))
  }

  askAgain(): void {
    this.#held = undefined
  }

  onAnswer(from: EndpointId, { payload }: Packet<'WITNESS_OK'>): void {
    this.#leader = from
    this.#held = payload.marks
  }
}
