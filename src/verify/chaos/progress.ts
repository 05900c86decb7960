import type { ChaosProgress } from './chaos-options.ts'
import { RecentRate } from './observe/recent-rate.ts'

const everyMs = 500

type Counts = Pick<ChaosProgress, 'secondsLeft' | 'acked' | 'delivered' | 'disturbed'>

/** Reports the progress of a drill twice a second in every phase, from construction until `end`. */
export class Progress {
  /** Reads the state of the load. */
  counts: () => Counts = () => ({ secondsLeft: 0, acked: 0, delivered: 0, disturbed: [] })
  readonly #onProgress: (progress: ChaosProgress) => void
  readonly #ackRate = new RecentRate()
  readonly #timer = setInterval(() => this.show(), everyMs)
  #phase: ChaosProgress['phase'] = 'starting'

  constructor(onProgress: (progress: ChaosProgress) => void) {
    this.#onProgress = onProgress
  }

  get phase(): ChaosProgress['phase'] {
    return this.#phase
  }

  enter(phase: ChaosProgress['phase']): void {
    this.#phase = phase
    this.show()
  }

  /** @param event what has just happened, as text. */
  show(event?: string): void {
    const counts = this.counts()
    this.#onProgress({
      phase: this.#phase,
      ...counts,
      ackedPerSecond: this.#ackRate.perSecond(counts.acked, performance.now()),
      ...(event === undefined ? {} : { event })
    })
  }

  end(): void {
    clearInterval(this.#timer)
  }

  [Symbol.dispose](): void {
    this.end()
  }
}
