import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import type { ChaosOptions } from './chaos-options.ts'
import { withRandomFaults } from './faults/random-faults.ts'
import { decisiveVerdict } from './report/checks/verdicts.ts'
import { junitFile, junitOfSuite } from './report/junit.ts'
import type { ChaosReport } from './report/report.ts'
import { rowOf, type SuiteRow, type SuiteRun } from './report/suite-rows.ts'
import { runChaos } from './run.ts'
import type { Scenario } from './scenario.ts'
import { shortened } from './scenario-length.ts'

/** Content of `suite.json`. */
export interface SuiteReport {
  readonly format: 1
  /** `inconclusive`: no run failed, but some were undecided or the suite was interrupted. */
  readonly verdict: ChaosReport['verdict']
  readonly rows: readonly SuiteRow[]
  /** Requested runs per scenario. */
  readonly runs: number
  /** Scenarios for which some or all runs are missing. */
  readonly notRun: readonly string[]
  /** Whether the suite stopped early. If false, any missing runs are due to the time budget. */
  readonly stopped: boolean
  readonly seconds: number
}

export interface SuiteOptions extends Omit<ChaosOptions, 'scenario'> {
  readonly scenarios: readonly Scenario[]
  /** Number of runs per scenario. Their seeds count up from `seed`. */
  readonly runs: number
  /** Time budget for all runs. If undefined, each scenario runs for its full duration. */
  readonly budgetSeconds?: number | undefined
  /** @param index the run's index in the whole suite. */
  readonly onScenario: (scenario: Scenario, seed: number, index: number) => void
  readonly onRun: (run: SuiteRun, scenario: Scenario) => void
}

type Drill = (options: ChaosOptions) => Promise<ChaosReport>

/** Seeds are 0 to `seedMax`. */
export const seedMax = 1_000_000_000
/** The usual overhead per run, for startup, connecting, recovery, settling and checks. */
const overheadSeconds = 20
const leastSeconds = 8

/**
 * Runs scenarios one after the other. Each scenario runs once before any runs again, so that an
 * interrupted suite still has results for all of them. Writes `suite.json` after every run. If the
 * signal is aborted, it cleans up and resolves with the completed runs, or rejects with CANCELLED
 * if there are none.
 */
export async function runSuite(
  options: SuiteOptions,
  drill: Drill = runChaos
): Promise<SuiteReport> {
  const { scenarios, runs, seed, budgetSeconds, onScenario, onRun } = options
  const startMs = performance.now()
  const elapsed = (): number => (performance.now() - startMs) / 1_000
  const done: SuiteRun[] = []
  const total = scenarios.length * runs
  for (let i = 0; i < total; i++) {
    const whole = scenarios[i % scenarios.length]!
    const leftSeconds = (budgetSeconds ?? Number.POSITIVE_INFINITY) - elapsed()
    const needed = overheadSeconds + Math.max(leastSeconds, whole.leastSeconds ?? 0)
    if (i > 0 && leftSeconds < needed) continue
    const share = leftSeconds / (total - i) - overheadSeconds
    const scenario = shortened(whole, Math.max(leastSeconds, share))
    const own = (seed + Math.floor(i / scenarios.length)) % (seedMax + 1)
    onScenario(scenario, own, i)
    const drawn = withRandomFaults(scenario, own)
    const run = await runOne({ ...options, scenario: drawn, seed: own }, runs > 1, drill).catch(
      error => {
        // The error of an interrupted drill does not matter.
        if (!options.signal.aborted || done.length === 0) throw error
      }
    )
    if (run === undefined) break
    done.push(run)
    onRun(run, scenario)
    write(options, reportOf(options, done, elapsed()))
  }
  const report = reportOf(options, done, elapsed(), true)
  write(options, report)
  return report
}

function reportOf(
  { scenarios, runs, signal }: Pick<SuiteOptions, 'scenarios' | 'runs' | 'signal'>,
  done: readonly SuiteRun[],
  seconds: number,
  isOver = false
): SuiteReport {
  const rows: SuiteRow[] = []
  const notRun: string[] = []
  for (const { name } of scenarios) {
    const [first, ...others] = done.filter(({ scenario }) => scenario === name)
    if (first !== undefined) rows.push(rowOf([first, ...others]))
    if (first === undefined || others.length + 1 < runs) notRun.push(name)
  }
  const stopped = (signal.aborted || !isOver) && notRun.length > 0
  const open = stopped || rows.some(row => row.verdict === 'inconclusive')
  const failed = rows.some(row => row.verdict === 'fail' || row.verdict === 'failed')
  const verdict = failed ? 'fail' : open ? 'inconclusive' : 'pass'
  return { format: 1, verdict, runs, rows, notRun, stopped, seconds: Math.round(seconds) }
}

function write({ reportDirectory }: SuiteOptions, report: SuiteReport): void {
  if (reportDirectory === undefined) return
  mkdirSync(reportDirectory, { recursive: true })
  writeFileSync(join(reportDirectory, 'suite.json'), `${JSON.stringify(report, null, 2)}\n`)
  writeFileSync(
    join(reportDirectory, junitFile),
    junitOfSuite(report.rows, report.notRun, report.stopped)
  )
}

/**
 * Runs one scenario. A scenario that cannot run counts as failed and does not end the suite.
 * @param several whether the scenario has several runs. If so, passing runs keep only
 *   `report.json`.
 */
async function runOne(options: ChaosOptions, several: boolean, drill: Drill): Promise<SuiteRun> {
  const { scenario, seed } = options
  const reportDirectory = folderOf(options, several)
  const startMs = performance.now()
  const seconds = (): number => Math.round((performance.now() - startMs) / 1_000)
  const run = { scenario: scenario.name, seed }
  try {
    const report = await drill({ ...options, reportDirectory })
    const verdict = decisiveVerdict(report, options.isSafetyOnly)
    if (verdict === 'interrupted') throw new RingsetError('CANCELLED', 'the drill was stopped')
    const checks = verdict === 'pass' ? [] : report.checks
    if (several && verdict === 'pass' && reportDirectory !== undefined) {
      keepOnlyReport(reportDirectory)
    }
    return {
      ...run,
      verdict,
      failures: checks.filter(({ ok }) => ok !== true).map(({ name }) => name),
      faults: report.injectedFaults,
      seconds: seconds(),
      seen: report
    }
  } catch (error) {
    if (!(error instanceof RingsetError) || options.signal.aborted) throw error
    const failures = [`${error.code}: ${error.message}`]
    const rest = { failures, faults: 0, seconds: seconds(), seen: undefined }
    return { ...run, ...rest, verdict: 'failed' }
  }
}

function keepOnlyReport(directory: string): void {
  for (const name of readdirSync(directory)) {
    if (name !== 'report.json') rmSync(join(directory, name), { recursive: true, force: true })
  }
}

function folderOf(
  { reportDirectory, scenario, seed }: ChaosOptions,
  several: boolean
): string | undefined {
  if (reportDirectory === undefined) return undefined
  return join(reportDirectory, scenario.name + (several ? `-${seed}` : ''))
}
