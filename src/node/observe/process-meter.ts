import { createHistogram } from 'node:perf_hooks'
import type { Distribution } from '@ringset/base/collections'
import { processCpuMicros } from '@ringset/control/machine'

export interface ProcessReading {
  readonly rssBytes: number
  readonly heapUsedBytes: number
  /** User and system time since the process started. */
  readonly cpuMicros: number
  /** The distribution of tick delays, going back about ten seconds before the last reading. */
  readonly eventLoopDelayMs: Distribution
}

const windowMs = 10_000

/** Measures memory, CPU time and event loop delay of this process. */
export class ProcessMeter {
  readonly #delays = createHistogram()
  #sinceMs = performance.now()
  #reading: ProcessReading['eventLoopDelayMs'] = { count: 0, mean: 0, p50: 0, p99: 0, max: 0 }

  /**
   * Records that a timer fired `lateMs` late. Existing timers are used for this, because a
   * dedicated monitoring timer would wake the process 20 times a second.
   */
  late(lateMs: number): void {
    this.#delays.record(Math.max(1, Math.round(lateMs * 1e6)))
  }

  read(): ProcessReading {
    const { rss, heapUsed } = process.memoryUsage()
    return {
      rssBytes: rss,
      heapUsedBytes: heapUsed,
      cpuMicros: processCpuMicros(),
      eventLoopDelayMs: this.#delay()
    }
  }

  #delay(): ProcessReading['eventLoopDelayMs'] {
    const seen = this.#delays
    if (seen.count > 0) {
      const p50 = seen.percentile(50) / 1e6
      const p99 = seen.percentile(99) / 1e6
      const mean = seen.mean / 1e6
      const max = seen.max / 1e6
      this.#reading = { count: seen.count, mean, p50, p99, max }
    }
    if (performance.now() - this.#sinceMs > windowMs) {
      seen.reset()
      this.#sinceMs = performance.now()
    }
    return this.#reading
  }
}
