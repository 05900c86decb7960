import { type Percentiles, percentiles, type RecoveryTimes, recoveryTimes } from './recovery.ts'
import type { ChaosReport } from './report.ts'

/** The part of a report that contains the measured times. */
export type SeenTimes = Pick<ChaosReport, 'messages' | 'recoveries' | 'wrongOnline' | 'usersBack'>

/** One run of a scenario in a suite. */
export interface SuiteRun {
  readonly scenario: string
  readonly seed: number
  /** The verdict, or `failed` if the drill could not run. `failures` then gives the reason. */
  readonly verdict: ChaosReport['verdict'] | 'failed'
  /** Names of checks that did not pass, or the reason why the drill could not run. */
  readonly failures: readonly string[]
  readonly faults: number
  /** The run's duration, including startup, settling and checks. */
  readonly seconds: number
  /** Undefined if the drill could not run. */
  readonly seen: SeenTimes | undefined
}

/** All runs of one scenario in a suite. */
export interface SuiteRow {
  readonly scenario: string
  /** Seed of the first run. */
  readonly seed: number
  /** The worst verdict of all runs. */
  readonly verdict: SuiteRun['verdict']
  /** The distinct failure reasons across all runs. */
  readonly failures: readonly string[]
  /** Sums over all runs. */
  readonly faults: number
  readonly seconds: number
  readonly measures: SuiteMeasures
  readonly runs: readonly Pick<SuiteRun, 'seed' | 'verdict' | 'failures' | 'faults' | 'seconds'>[]
}

/** Timings in milliseconds, aggregated over all faults, sets and runs. */
export interface SuiteMeasures extends RecoveryTimes {
  /** The time from when a message was due until its acknowledgement, over all messages. */
  readonly ack: Percentiles
  /** The time from when a message was due until its delivery, over all messages. */
  readonly delivery: Percentiles
  readonly wrongOnline: Percentiles
  readonly usersBack: Percentiles
}

/** The verdicts, ordered from best to worst. */
const verdicts = ['pass', 'inconclusive', 'interrupted', 'fail', 'failed'] as const

/** @param runs the runs to consider. There must be at least one. */
export function worstVerdict(runs: readonly Pick<SuiteRun, 'verdict'>[]): SuiteRun['verdict'] {
  return verdicts.findLast(verdict => runs.some(run => run.verdict === verdict))!
}

/** @param runs all runs of one scenario. */
export function rowOf(runs: readonly [SuiteRun, ...SuiteRun[]]): SuiteRow {
  const { scenario, seed } = runs[0]
  const sum = (field: 'faults' | 'seconds'): number =>
    runs.reduce((all, run) => all + run[field], 0)
  return {
    scenario,
    seed,
    verdict: worstVerdict(runs),
    failures: [...new Set(runs.flatMap(({ failures }) => failures))],
    faults: sum('faults'),
    seconds: sum('seconds'),
    measures: measuresOf(runs.flatMap(({ seen }) => (seen === undefined ? [] : [seen]))),
    runs: runs.map(({ seed: own, verdict, failures, faults, seconds }) => {
      return { seed: own, verdict, failures, faults, seconds }
    })
  }
}

export function measuresOf(runs: readonly SeenTimes[]): SuiteMeasures {
  return {
    ack: together(runs.map(({ messages }) => messages.ack)),
    delivery: together(runs.map(({ messages }) => messages.delivery)),
    ...recoveryTimes(runs.flatMap(({ recoveries }) => recoveries)),
    wrongOnline: percentiles(runs.flatMap(({ wrongOnline }) => wrongOnline.map(({ ms }) => ms))),
    usersBack: percentiles(runs.flatMap(({ usersBack }) => usersBack.flatMap(({ ms }) => ms)))
  }
}

/**
 * Combines the percentiles of several runs. Individual latencies are not stored, so this returns
 * the median of the medians, and the maximum of the other percentiles.
 */
function together(all: readonly Percentiles[]): Percentiles {
  const some = all.filter(({ count }) => count > 0)
  return {
    count: some.reduce((sum, { count }) => sum + count, 0),
    p50Ms: percentiles(some.map(({ p50Ms }) => p50Ms)).p50Ms,
    p99Ms: Math.max(0, ...some.map(({ p99Ms }) => p99Ms)),
    maxMs: Math.max(0, ...some.map(({ maxMs }) => maxMs))
  }
}
