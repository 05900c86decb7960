import { RingsetError } from '@ringset/base'
import { type Percentiles, percentiles } from './recovery.ts'
import type { ChaosReport } from './report.ts'
import { measuresOf, type SuiteMeasures, worstVerdict } from './suite-rows.ts'

/** One measure of a scenario in two reports: the median over its runs. */
export interface ComparedMetric {
  readonly scenario: string
  /** The name of the measure, such as `first-ack p99`. Values are in milliseconds. */
  readonly measure: string
  readonly before: number
  /**
   * Null if the baseline has this metric, but it is now missing from all runs or was measured after
   * fewer than half of the faults.
   */
  readonly after: number | null
  /** `after / before`; null if `before` is 0 or `after` is null. */
  readonly ratio: number | null
  /** `unjudged` and `never` are used for a 99th percentile, or if there are too few samples. */
  readonly change: 'better' | 'worse' | 'same' | 'unjudged' | 'never'
}

export interface Comparison {
  readonly figures: readonly ComparedMetric[]
  readonly verdicts: readonly {
    readonly scenario: string
    readonly before: string
    readonly after: string
  }[]
  /** Scenarios that are in only one of the reports. */
  readonly onlyBefore: readonly string[]
  readonly onlyAfter: readonly string[]
  /** Scenarios that passed before and do not pass now. */
  readonly broken: readonly string[]
}

/**
 * The regression thresholds for a single run. They exceed the run-to-run variation of one build's
 * medians on an idle machine; see docs/operate/chaos.md and docs/operate/failover.md.
 */
const single = { times: 3, ms: 300 }
/** Thresholds if both reports have at least `runs` runs and their values do not overlap. */
const several = { runs: 5, times: 2, ms: 100 }
/** The minimum number of samples for a reliable median. */
const timesLeast = 5
/** Whether every recovery reports this metric. The others depend on which nodes a fault hits. */
const isOfEveryRecovery = (field: keyof SuiteMeasures): boolean =>
  ['firstAck', 'firstDelivery', 'fullRate'].includes(field)

const measureNames: Readonly<Record<keyof SuiteMeasures, string>> = {
  ack: 'ack',
  delivery: 'delivery',
  detected: 'detection',
  elected: 'election',
  converged: 'convergence',
  firstAck: 'first-ack',
  firstDelivery: 'first-delivery',
  fullRate: 'full-rate',
  wrongOnline: 'wrong-online',
  usersBack: 'users-back'
}

/** Compares two sets of runs. If they are not comparable, throws USAGE with all the reasons. */
export function compareReports(
  before: readonly ChaosReport[],
  after: readonly ChaosReport[]
): Comparison {
  const names = (runs: readonly ChaosReport[]) => [...new Set(runs.map(({ scenario }) => scenario))]
  const both = names(before).filter(name => names(after).includes(name))
  const pairs = both.map(scenario => {
    const of = (runs: readonly ChaosReport[]) => runs.filter(run => run.scenario === scenario)
    return { scenario, before: of(before), after: of(after) }
  })
  const reasons = pairs.flatMap(pair =>
    obstacles(pair.before, pair.after).map(why => `${pair.scenario}: ${why}`)
  )
  if (both.length === 0) reasons.push('no scenario in common')
  if (reasons.length > 0) {
    throw new RingsetError('USAGE', `not comparable: ${reasons.join('; ')}`)
  }
  const compared = pairs.map(pair => {
    return {
      scenario: pair.scenario,
      before: worstVerdict(pair.before),
      after: worstVerdict(pair.after)
    }
  })
  const broken = compared.filter(pair => pair.before === 'pass' && pair.after !== 'pass')
  return {
    figures: pairs
      .filter(pair => !hasSaturated([...pair.before, ...pair.after]))
      .flatMap(pair => statsOf(pair.scenario, pair.before, pair.after)),
    verdicts: compared,
    onlyBefore: names(before).filter(name => !both.includes(name)),
    onlyAfter: names(after).filter(name => !both.includes(name)),
    broken: broken.map(({ scenario }) => scenario)
  }
}

/** Reasons why runs of one scenario are not comparable. */
function obstacles(before: readonly ChaosReport[], after: readonly ChaosReport[]): string[] {
  const found: string[] = []
  const seeds = (runs: readonly ChaosReport[]) =>
    runs
      .map(({ seed }) => seed)
      .sort((a, b) => a - b)
      .join(', ')
  if (seeds(before) !== seeds(after)) {
    found.push(`seeds ${seeds(before)} in A, ${seeds(after)} in B`)
  }
  const known = [...before, ...after].map(({ conditions }) => conditions)
  if (new Set(known.map(conditions => conditions.scenarioCrc32)).size > 1) {
    found.push('its faults, load or length differ')
  }
  const machines = [...new Set(known.map(({ machine }) => machine))]
  if (machines.length > 1) found.push(`the machines differ: ${machines.join(' and ')}`)
  // A saturated machine does not cause a failure, so the verdicts are comparable without the times.
  if (worstVerdict(before) === 'pass' && worstVerdict(after) === 'fail') return found
  const rates = [...new Set(known.map(({ rate }) => rate))]
  if (rates.length > 1) found.push(`the rates differ: ${rates.join(' and ')}; use --rate`)
  for (const [name, runs] of [['A', before] as const, ['B', after] as const]) {
    if (hasSaturated(runs)) found.push(`the machine was saturated in ${name}`)
    if (runs.some(({ verdict }) => verdict === 'interrupted')) {
      found.push(`a run in ${name} was interrupted`)
    }
  }
  return found
}

function hasSaturated(runs: readonly ChaosReport[]): boolean {
  return runs.some(({ conditions }) => conditions.saturated)
}

function statsOf(
  scenario: string,
  before: readonly ChaosReport[],
  after: readonly ChaosReport[]
): ComparedMetric[] {
  const figures = (Object.keys(measureNames) as (keyof SuiteMeasures)[]).flatMap(field => {
    const old = timesOf(before, field)
    const now = timesOf(after, field)
    if (old.length === 0) return []
    const count = (all: readonly Percentiles[]): number =>
      all.reduce((sum, percentiles) => sum + percentiles.count, 0)
    const unrecovered = now.length === 0 && isOfEveryRecovery(field)
    const few = count(old) < timesLeast || (count(now) < timesLeast && !unrecovered)
    return (['p50Ms', 'p99Ms'] as const).map(percentile => {
      const measure = `${measureNames[field]} ${percentile.slice(0, 3)}`
      const times = (all: readonly Percentiles[]): number[] =>
        all.map(percentiles => percentiles[percentile])
      const judged = percentile === 'p50Ms' && !few
      return { scenario, measure, ...changeOf(times(old), times(now), judged) }
    })
  })
  const waits = (runs: readonly ChaosReport[]): number[] =>
    runs.flatMap(({ longestWait }) => longestWait?.ms ?? [])
  if (waits(before).length === 0) return figures
  // The longest wait is a single sample, so judge it only if there are several runs.
  const wait = changeOf(waits(before), waits(after), before.length >= several.runs)
  return [...figures, { scenario, measure: 'longest wait', ...wait }]
}

/**
 * The measurements from the runs that have any. There is no median if sets mostly did not recover.
 */
function timesOf(runs: readonly ChaosReport[], field: keyof SuiteMeasures): Percentiles[] {
  return runs.flatMap(run => {
    const times = measuresOf([run])[field]
    const ofSets = run.recoveries.filter(({ set }) => set !== 'arbiter').length
    const leastCount = isOfEveryRecovery(field) ? ofSets / 2 : 0
    return times.count > 0 && times.count >= leastCount ? [times] : []
  })
}

type Change = Omit<ComparedMetric, 'scenario' | 'measure'>

/**
 * @param old the baseline durations, one per run.
 * @param judged if false, the durations are shown but are too unreliable for a verdict.
 */
function changeOf(old: readonly number[], now: readonly number[], judged: boolean): Change {
  const before = percentiles(old).p50Ms
  if (now.length === 0) {
    return { before, after: null, ratio: null, change: judged ? 'worse' : 'never' }
  }
  const after = percentiles(now).p50Ms
  const times = { before, after, ratio: before === 0 ? null : after / before }
  if (!judged) return { ...times, change: 'unjudged' }
  if (isClearlyMore(now, old)) return { ...times, change: 'worse' }
  return { ...times, change: isClearlyMore(old, now) ? 'better' : 'same' }
}

function isClearlyMore(more: readonly number[], less: readonly number[]): boolean {
  const { times, ms } = Math.min(more.length, less.length) < several.runs ? single : several
  const high = percentiles(more).p50Ms
  const low = percentiles(less).p50Ms
  return high > low * times && high - low > ms && Math.min(...more) > Math.max(...less)
}
