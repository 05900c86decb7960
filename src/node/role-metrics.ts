import type { Fault, LimitAction, LimitLabel, Metrics } from '@ringset/base'
import type { MetricValues } from './observe/metrics.ts'

/**
 * Forwards all values to the process metrics, and also tracks one role's values separately: the
 * process may have several roles of a kind.
 */
export class RoleMetrics implements Metrics {
  readonly #metrics: Metrics
  readonly #counters = new Map<string, number>()
  readonly #gauges = new Map<string, number>()

  constructor(metrics: Metrics) {
    this.#metrics = metrics
  }

  /** The sum of a counter or the last value of a gauge; 0 if it was never set. */
  value(name: string): number {
    return this.#counters.get(name) ?? this.#gauges.get(name) ?? 0
  }

  values(): MetricValues {
    return { counters: this.#counters, gauges: this.#gauges }
  }

  count(name: string, amount = 1): void {
    this.#counters.set(name, (this.#counters.get(name) ?? 0) + amount)
    this.#metrics.count(name, amount)
  }

  gauge(name: string, value: number): void {
    this.#gauges.set(name, value)
    this.#metrics.gauge(name, value)
  }

  observe(name: string, value: number): void {
    this.#metrics.observe(name, value)
  }

  limited(limit: LimitLabel, caller: string, action: LimitAction): void {
    this.#metrics.limited(limit, caller, action)
  }

  finished(operation: string, fault: Fault | undefined, caller?: string): void {
    this.#metrics.finished?.(operation, fault, caller)
  }
}
