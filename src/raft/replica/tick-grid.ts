/**
 * Maximum number of missed ticks replayed after a stall. libuv runs timers before it reads sockets,
 * so running all missed ticks would cause an election while heartbeats are waiting to be read.
 */
const catchUpTicksMax = 5

/**
 * Converts time to ticks. All groups of a process use the same tick times and the same heartbeat
 * times. So the heartbeats of all leaders are sent in the same turns and share writes, regardless
 * of when they were elected.
 */
export class TickGrid {
  readonly #tickMs: number
  readonly #heartbeatTicks: number
  #tick: number
  #beat: number

  constructor(tickMs: number, heartbeatTicks: number, nowMs: number) {
    this.#tickMs = tickMs
    this.#heartbeatTicks = heartbeatTicks
    this.#tick = Math.floor(nowMs / tickMs)
    this.#beat = Math.floor(this.#tick / heartbeatTicks)
  }

  /**
   * Calls `tick` for each tick that has passed, but only for a few after a stall.
   * @returns the number of calls.
   */
  advance(nowMs: number, tick: (heartbeatDue: boolean) => void): number {
    // Add a margin, to tolerate a timer that fires slightly early.
    const due = Math.floor(nowMs / this.#tickMs + 0.1) - this.#tick
    const ticks = Math.max(0, Math.min(due, catchUpTicksMax))
    for (let i = 0; i < ticks; i++) {
      this.#tick++
      const beat = Math.floor(this.#tick / this.#heartbeatTicks)
      tick(beat > this.#beat)
      this.#beat = beat
    }
    if (due > ticks) this.#tick += due - ticks
    return ticks
  }

  /** Ticks that have passed since `advance` was called. */
  behind(nowMs: number): number {
    return Math.max(0, Math.floor(nowMs / this.#tickMs) - this.#tick)
  }

  ticksToHeartbeat(): number {
    return this.#heartbeatTicks - (this.#tick % this.#heartbeatTicks)
  }

  /**
   * Returns how many ticks a replica with the given rank waits before it campaigns, so that
   * pre-votes do not collide.
   */
  staggerTicks(rank: number, roundTripMs = 0): number {
    // Allow one and a half round trips per rank, which is the time from the first pre-vote until
    // the vote request arrives.
    return Math.max(0, rank) * Math.max(1, Math.round((15 + 1.5 * roundTripMs) / this.#tickMs))
  }
}
