export interface LagGuardOptions {
  /** Event loop lag above this value puts leadership at risk. About half an election timeout. */
  readonly lateMs: number
  /** The number of event loop stalls within `withinMs` that triggers a leadership transfer. */
  readonly times: number
  /** The window in which stalls are counted. */
  readonly withinMs: number
  /**
   * The delay between leadership transfers, which prevents flapping when all processes are slow.
   */
  readonly restMs: number
}

/** A leader with this many commands in flight is lagging because of its own load. */
const busyCommands = 128

/** Peers report a recurring lag after three seconds, and may begin to lag a little later. */
const lateSecondsMin = 5

/** The load on a process. */
export interface ProcessLoad {
  /** The number of messages that the node's gateways have refused since it started. */
  readonly shedMessages: number
  /** The number of commands that the node's router leaders are processing or have just finished. */
  readonly commands: number
}

/** @param electionMinMs the minimum election timeout. */
export function lagGuardOptions(electionMinMs: number): LagGuardOptions {
  return { lateMs: electionMinMs / 2, times: 3, withinMs: 5_000, restMs: 60_000 }
}

/**
 * Monitors event loop lag. One long stall causes an election. Repeated shorter stalls do not, but
 * they delay the group each time. The leader then transfers leadership while it can, unless the
 * stalls are caused by its own load, which would simply move to the new leader.
 */
export class LagGuard {
  readonly #options: LagGuardOptions
  readonly #lateAtMs: number[] = []
  #restUntilMs = Number.NEGATIVE_INFINITY
  readonly #load: () => ProcessLoad
  #shedMessages = 0

  /** @param load returns the process's load. It is called only after a stall. */
  constructor(options: LagGuardOptions, load: () => ProcessLoad) {
    this.#load = load
    this.#options = options
  }

  /**
   * Records that the event loop was late by `lateMs`.
   * @returns whether to transfer leadership now. The caller reports the transfer with `handedOver`.
   */
  turn(nowMs: number, lateMs: number): boolean {
    const { lateMs: limitMs, times, withinMs } = this.#options
    if (lateMs <= limitMs) return false
    const { shedMessages, commands } = this.#load()
    if (shedMessages > this.#shedMessages || commands >= busyCommands) {
      this.#shedMessages = shedMessages
      this.#restUntilMs = Math.max(this.#restUntilMs, nowMs + withinMs)
    }
    this.#lateAtMs.push(nowMs)
    while (this.#lateAtMs[0]! < nowMs - withinMs) this.#lateAtMs.shift()
    // Limits the length of the list.
    if (this.#lateAtMs.length > times) this.#lateAtMs.shift()
    return this.#lateAtMs.length >= times && nowMs >= this.#restUntilMs
  }

  /**
   * Whether a peer would be a better leader. A follower does less work, so it always lags less than
   * a leader whose machine is equally busy. It must therefore hardly lag at all.
   */
  isRelievedBy(peerLagMs: number, own: { lagMs: number; lateSeconds: number }): boolean {
    const isMeasured = own.lateSeconds >= lateSecondsMin
    return isMeasured && 2 * peerLagMs < Math.min(own.lagMs, this.#options.lateMs / 2)
  }

  handedOver(nowMs: number): void {
    this.#lateAtMs.length = 0
    this.#restUntilMs = nowMs + this.#options.restMs
  }
}
