import type { Metrics } from '@ringset/base'
import { Buckets, type Distribution } from '@ringset/base/collections'
import { LimitedCallers } from '@ringset/limits'
import { probePrefix } from '@ringset/protocol/records'
import { FailureMeter } from './failure-meter.ts'

export interface MetricValues {
  readonly counters: ReadonlyMap<string, number>
  readonly gauges: ReadonlyMap<string, number>
}

export interface MetricsRegistry extends Metrics {
  readonly limitedCallers: LimitedCallers
  readonly failures: FailureMeter
  /**
   * Counters and gauges by name; distributions as NAME_count, NAME_mean, NAME_p50, NAME_p99,
   * NAME_max. Cheap.
   */
  snapshot(): Record<string, number>
  distribution(name: string): Distribution
  values(): MetricValues
  distributions(): ReadonlyMap<string, Buckets>
}

/** Metric names. At the limit: further metrics are not counted. */
const maxNames = 1000

/**
 * Metrics of one process. Recording costs a map lookup and an addition. The first use of a name
 * determines its type: counter, gauge or distribution. At most 1,000 names are kept.
 */
export function createMetrics(): MetricsRegistry {
  const counters = new Map<string, number>()
  const gauges = new Map<string, number>()
  const distributions = new Map<string, Buckets>()
  const limitedCallers = new LimitedCallers(() => performance.now())
  const failures = new FailureMeter(() => performance.now())
  const room = () => counters.size + gauges.size + distributions.size < maxNames

  return {
    count(name, amount = 1) {
      const before = counters.get(name)
      if (before !== undefined) counters.set(name, before + amount)
      else if (room()) counters.set(name, amount)
    },
    gauge(name, value) {
      if (gauges.has(name) || room()) gauges.set(name, value)
    },
    observe(name, value) {
      let buckets = distributions.get(name)
      if (buckets === undefined) {
        if (!room()) return
        buckets = new Buckets()
        distributions.set(name, buckets)
      }
      buckets.observe(value)
    },
    limitedCallers,
    limited(limit, caller, action) {
      // A drill exceeds limits on purpose, to check that they hold.
      if (caller.startsWith(probePrefix)) limitedCallers.count(limit, action)
      else limitedCallers.add(limit, caller, action)
    },
    failures,
    finished: (operation, fault, caller) => failures.count(operation, fault, caller),
    snapshot() {
      const all: Record<string, number> = {}
      for (const [name, value] of counters) all[name] = value
      for (const [name, value] of gauges) all[name] = value
      for (const [name, buckets] of distributions) {
        const { count, mean, p50, p99, max } = buckets.summary()
        all[`${name}_count`] = count
        all[`${name}_mean`] = mean
        all[`${name}_p50`] = p50
        all[`${name}_p99`] = p99
        all[`${name}_max`] = max
      }
      return all
    },
    values: () => ({ counters, gauges }),
    distributions: () => distributions,
    distribution: name => (distributions.get(name) ?? new Buckets()).summary()
  }
}
