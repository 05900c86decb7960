import { type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks'
import type { Metrics } from '@ringset/base'
import type { LongTurn } from '@ringset/base/collections'

const counters: Record<LongTurn['cause'] | 'gc', string> = {
  checkpoint: 'long_turn_checkpoint_ms_total',
  gc: 'long_turn_gc_ms_total',
  reads: 'long_turn_reads_ms_total',
  receipts: 'long_turn_receipts_ms_total',
  requests: 'long_turn_requests_ms_total',
  scrub: 'long_turn_scrub_ms_total',
  search: 'long_turn_search_ms_total',
  statistics: 'long_turn_statistics_ms_total',
  sweep: 'long_turn_sweep_ms_total',
  tick: 'long_turn_tick_ms_total'
}

/** Node reports a garbage collection a turn or two after it has ended. */
const reportDelayMs = 100
const keptCollections = 16

/**
 * Adds the time of each long turn of the event loop to the counter of its cause. The cause is
 * `gc` if garbage collections took most of the turn, whatever work they interrupted.
 */
export class LongTurns {
  readonly #metrics: Metrics
  #collections: PerformanceEntry[] = []
  readonly #observer = new PerformanceObserver(list => {
    this.#collections = [...this.#collections, ...list.getEntries()].slice(-keptCollections)
  })
  readonly #turns: LongTurn[] = []

  constructor(metrics: Metrics) {
    this.#metrics = metrics
  }

  start(): void {
    for (const name of Object.values(counters)) this.#metrics.count(name, 0)
    this.#observer.observe({ entryTypes: ['gc'] })
  }

  stop(): void {
    this.#observer.disconnect()
  }

  /** @param turn its times are those of `performance.now()`. */
  add(turn: LongTurn): void {
    if (this.#turns.push(turn) === 1) setTimeout(() => this.#attribute(), reportDelayMs).unref()
  }

  #attribute(): void {
    for (const { cause, startMs, endMs } of this.#turns.splice(0)) {
      let gcMs = 0
      for (const { startTime, duration } of this.#collections) {
        gcMs += Math.max(0, Math.min(endMs, startTime + duration) - Math.max(startMs, startTime))
      }
      const turnMs = endMs - startMs
      this.#metrics.count(counters[2 * gcMs > turnMs ? 'gc' : cause], Math.round(turnMs))
    }
  }
}
