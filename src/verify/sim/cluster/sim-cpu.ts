import { type Prng, RecurringLag } from '@ringset/base'
import type { Kernel } from '../kernel.ts'

/** The CPU time of an event, such as a packet or a tick. */
const eventMs = 0.1
/** The mean CPU time that a process needs to react to an event. */
const reactionMs = 4
/**
 * A fraction of event loop turns also run garbage collection or compilation, with this mean
 * duration.
 */
const longTurns = { share: 0.03, meanMs: 40 }
/**
 * The longest wait of an event. It stays below the timeout of the simulated links, which the real
 * links extend by the lag.
 */
const waitMaxMs = 2_500
/** The time for which a process keeps the CPU. */
const sliceMs = 3

/**
 * Gives a process a share of one core. The process runs in short slices, and between slices its
 * events wait for a time that grows with the work of the last slice.
 */
export class SimCpu {
  /** The share of one core that the process gets. At 1, events take no time. */
  share = 1
  readonly #kernel: Kernel
  readonly #random: Prng
  readonly #onFree: () => void
  #lag = new RecurringLag()
  #events = 0
  #runsUntilMs = 0
  #isWaiting = false

  /** @param onFree called when the process gets the CPU back. */
  constructor(kernel: Kernel, random: Prng, onFree: () => void) {
    this.#kernel = kernel
    this.#random = random
    this.#onFree = onFree
  }

  /** Whether an event may run now. Otherwise it must wait for `onFree`. */
  admits(): boolean {
    if (this.#isWaiting) return false
    if (this.share === 1) return true
    if (this.#kernel.nowMs() < this.#runsUntilMs) {
      this.#events++
      return true
    }
    this.#wait()
    return false
  }

  /** See `RecurringLag`. */
  lagMs(): number {
    return this.#lag.lagMs(this.#kernel.nowMs())
  }

  /** Resets the measured lag when the process restarts. */
  restarted(): void {
    this.#lag = new RecurringLag()
  }

  #wait(): void {
    const random = this.#random
    const meanMs = random.float() < longTurns.share ? longTurns.meanMs : reactionMs
    const workMs = this.#events * eventMs - meanMs * Math.log(1 - random.float())
    const waitMs = Math.min(workMs * (1 / this.share - 1), waitMaxMs)
    this.#events = 0
    this.#isWaiting = true
    this.#kernel.schedule(waitMs, () => {
      const nowMs = this.#kernel.nowMs()
      this.#lag.late(nowMs, waitMs)
      this.#isWaiting = false
      this.#runsUntilMs = nowMs + sliceMs
      this.#onFree()
    })
  }
}
