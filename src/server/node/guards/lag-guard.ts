export interface LagGuardOptions {
  /**
   * A delay of the event loop above this value endangers the leadership. About half an election
   * timeout.
   */
  readonly lateMs: number
  /** This number of late turns … */
  readonly times: number
  /** … within this time starts a hand-over. */
  readonly withinMs: number
  /**
   * Pause between hand-overs: if all processes are slow, the leadership must not move repeatedly.
   */
  readonly restMs: number
}

/** @param electionMinMs minimum election timeout. */
export function lagGuardOptions(electionMinMs: number): LagGuardOptions {
  return { lateMs: electionMinMs / 2, times: 3, withinMs: 5_000, restMs: 60_000 }
}

/**
 * Monitors the delay of the event loop. One long stall causes an election. Repeated shorter stalls
 * do not, but they delay the group each time. The leader then hands its leadership over while it
 * can, unless it is overloaded: the load would follow the leadership.
 */
export class LagGuard {
  readonly #options: LagGuardOptions
  readonly #lateAtMs: number[] = []
  #restUntilMs = Number.NEGATIVE_INFINITY
  #shedMessages = 0

  constructor(options: LagGuardOptions) {
    this.#options = options
  }

  /**
   * The event loop was late by `lateMs`.
   * @param shedMessages how many the gateways of this process have refused since its start.
   * @returns whether to hand leadership over now. The caller confirms it with `handedOver`.
   */
  turn(nowMs: number, lateMs: number, shedMessages = 0): boolean {
    const { lateMs: limitMs, times, withinMs } = this.#options
    if (shedMessages > this.#shedMessages) {
      this.#shedMessages = shedMessages
      this.#restUntilMs = Math.max(this.#restUntilMs, nowMs + withinMs)
    }
    if (lateMs <= limitMs) return false
    this.#lateAtMs.push(nowMs)
    while (this.#lateAtMs[0]! < nowMs - withinMs) this.#lateAtMs.shift()
    // Limits the length of the list.
    if (this.#lateAtMs.length > times) this.#lateAtMs.shift()
    return this.#lateAtMs.length >= times && nowMs >= this.#restUntilMs
  }

  handedOver(nowMs: number): void {
    this.#lateAtMs.length = 0
    this.#restUntilMs = nowMs + this.#options.restMs
  }
}
