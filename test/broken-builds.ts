import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { type ChaosReport, findScenario } from '@ringset/verify/chaos'
import { buildBreakableProgram, mustHaveRun } from './broken-build/broken-build.ts'
import { type BrokenBuild, breaksSafety, brokenBuilds } from './broken-build/builds.ts'

/**
 * Runs drills against real processes from builds that each break one rule. An expected check must
 * fail for one of the seeds, and the same drill must pass with healthy nodes. Usage: `node
 * test/broken-builds.ts [NAME …]`, where NAME is a build or a drill. With `--healthy RUNS`, only
 * healthy nodes run, and each run must have the verdict `pass`. With `--jobs N`, N broken builds
 * are tested at a time. `--safety` selects the builds whose detection does not depend on the speed
 * of the machine. RINGSET_BROKEN_SEEDS is the number of seeds to try, RINGSET_BROKEN_SECONDS the
 * length of the built-in drills. See docs/internals/testing.md.
 */
const { values, positionals: names } = parseArgs({
  options: {
    healthy: { type: 'string', default: '0' },
    jobs: { type: 'string', default: '1' },
    safety: { type: 'boolean', default: false }
  },
  allowPositionals: true
})
const healthyRuns = wholeNumber('healthy', 0)
const jobs = wholeNumber('jobs', 1)
const budget = Number(process.env.RINGSET_BROKEN_SEEDS ?? 3)
const seconds = Number(process.env.RINGSET_BROKEN_SECONDS ?? 12)
/** If a set has halted, each final step of a drill waits for a minute. */
const patienceMs = 600_000
const root = fileURLToPath(new URL('..', import.meta.url))
const built = join(root, '.ringset-broken')
const folder = join(root, 'test/broken-build')
/** Aborted by Ctrl-C. The drill then cleans up its processes, and this script deletes its build. */
const stop = new AbortController()

function wholeNumber(option: 'healthy' | 'jobs', least: number): number {
  const value = Number(values[option])
  if (Number.isInteger(value) && value >= least) return value
  throw new Error(`--${option} needs a whole number from ${least}`)
}

interface Drill {
  /** Undefined if the drill could not run. */
  readonly report: ChaosReport | undefined
  /** The tail of its stderr. */
  readonly said: string
  readonly seconds: number
  /** Its report folder, which is kept only if `--healthy` expected it to pass, and it did not. */
  readonly directory: string
}

/** @param name the name of a broken build, or empty for the healthy one. */
async function drill(scenario: string, seed: number, name: string): Promise<Drill> {
  const startedMs = performance.now()
  const directory = mkdtempSync(join(tmpdir(), 'ringset-broken-'))
  const words = ['chaos', 'run', ...scenarioWords(scenario), '--seed', `${seed}`]
  let kept = false
  try {
    const child = spawn(
      process.execPath,
      [join(built, 'ringset.js'), ...words, '--report', directory, '--json'],
      {
        env: { ...process.env, RINGSET_BROKEN_BUILD: name },
        stdio: ['ignore', 'ignore', 'pipe'],
        timeout: patienceMs,
        signal: stop.signal,
        killSignal: 'SIGINT'
      }
    )
    let said = ''
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      said = `${said}${text}`.slice(-2_000)
    })
    // Ignore the abort error. We still wait for the process to exit.
    child.on('error', () => {})
    await new Promise(resolve => child.once('close', resolve))
    stop.signal.throwIfAborted()
    const file = join(directory, 'report.json')
    const report = existsSync(file)
      ? (JSON.parse(readFileSync(file, 'utf8')) as ChaosReport)
      : undefined
    if (report !== undefined) mustHaveRun(logsIn(join(directory, 'logs')), name)
    kept = healthyRuns > 0 && report?.verdict !== 'pass'
    return { report, said, seconds: (performance.now() - startedMs) / 1_000, directory }
  } finally {
    if (!kept) rmSync(directory, { recursive: true, force: true })
  }
}

/** A purpose-built scenario already has the necessary duration and rate. */
function scenarioWords(scenario: string): string[] {
  const own = join(folder, scenario)
  if (existsSync(own)) return [own, '--rate', `${findScenario(own).workload.messagesPerSecond}`]
  const { leastSeconds = 0 } = findScenario(scenario)
  return [scenario, '--duration', `${Math.max(seconds, leastSeconds)}`]
}

function logsIn(logs: string): string[] {
  return readdirSync(logs).map(file => readFileSync(join(logs, file), 'utf8'))
}

/**
 * The names of the failed checks, or the error that aborted the drill. Nodes that detect the defect
 * and stop cause NODE_FAILED.
 */
function failedChecks({ report, said }: Drill): string[] {
  if (report !== undefined) {
    return report.checks.filter(({ ok }) => ok === false).map(({ name }) => name)
  }
  const [, code = 'no report'] = /"code":"([A-Z_]+)"/.exec(said) ?? []
  return [code]
}

function row(cells: readonly [string, string, string, string, string]): void {
  const [name, scenario, seed, took, noticed] = cells
  const stats = `${seed.padStart(4)} ${took.padStart(7)}`
  console.log(`${name.padEnd(22)} ${scenario.padEnd(28)} ${stats}  ${noticed}`)
}

/** Whether the drill has the verdict `fail` with one of the seeds, and an expected check fails. */
async function judge(build: BrokenBuild, seeds: number): Promise<boolean> {
  const { name, scenario, noticedBy, alsoFails = [] } = build
  for (let seed = 1; seed <= seeds; seed++) {
    const done = await drill(scenario, seed, name)
    const { verdict = 'fail', checks = [] } = done.report ?? {}
    const failed = failedChecks(done)
    const isExpected =
      failed.some(check => noticedBy.includes(check)) &&
      alsoFails.every(check => failed.includes(check))
    const remark = verdict !== 'fail' ? ` (${verdict})` : isExpected ? '' : ' (unexpected)'
    const noticed = `${failed.join(', ') || 'nothing'}${remark}`
    row([name, scenario, `${seed}`, done.seconds.toFixed(0), noticed])
    const reason = checks.find(check => check.ok === false && noticedBy.includes(check.name))
    if (reason) console.log(`  ${reason.name}: ${reason.examples[0] ?? reason.detail}`)
    if (verdict === 'fail' && isExpected) return true
  }
  return false
}

/**
 * Returns the builds that were not detected. Concurrent drills can saturate the machine, which
 * makes them inconclusive, so a build that they miss is tested again alone.
 */
async function survivors(builds: readonly BrokenBuild[]): Promise<BrokenBuild[]> {
  const left = new Set(builds)
  const waiting = builds.values()
  const worker = async (): Promise<void> => {
    for (const build of waiting) if (await judge(build, 1)) left.delete(build)
  }
  const workers = jobs > 1 ? Array.from({ length: jobs }, worker) : []
  // After an error, wait for the other drills to clean up.
  await Promise.allSettled(workers)
  await Promise.all(workers)
  for (const build of left) if (await judge(build, budget)) left.delete(build)
  return [...left]
}

/** Returns the number of builds that were not detected, and of drills with a false alarm. */
async function runBroken(
  scenarios: readonly string[],
  builds: readonly BrokenBuild[]
): Promise<number> {
  const left = await survivors(builds)
  for (const { name, scenario } of left) row([name, scenario, '-', '-', 'SURVIVED'])
  console.log(`${builds.length - left.length} of ${builds.length} broken builds failed their drill`)
  let bad = left.length
  for (const scenario of scenarios) {
    const own = builds.filter(build => build.scenario === scenario)
    if (!(await passes(scenario, own))) bad++
  }
  return bad
}

/**
 * On a healthy build, every check that should detect a defect must pass. `unknown` is not enough,
 * because an undecided check would detect nothing. Other checks may fail on a busy machine.
 */
async function passes(scenario: string, builds: readonly BrokenBuild[]): Promise<boolean> {
  const done = await drill(scenario, 1, '')
  const { verdict = failedChecks(done)[0]!, checks = [] } = done.report ?? {}
  const open = checks.filter(({ ok }) => ok !== true)
  const alarms = open.filter(({ name }) =>
    builds.some(({ noticedBy, alsoFails = [] }) => [...noticedBy, ...alsoFails].includes(name))
  )
  const reasons = open.map(({ name, detail }) => `${name}: ${detail}`)
  row(['(none)', scenario, '1', done.seconds.toFixed(0), [verdict, ...reasons].join('; ')])
  return done.report !== undefined && alarms.length === 0
}

/** Returns the number of runs that did not pass. Each drill runs once before any runs again. */
async function runHealthy(scenarios: readonly string[]): Promise<number> {
  let bad = 0
  for (let seed = 1; seed <= healthyRuns; seed++) {
    for (const scenario of scenarios) {
      const done = await drill(scenario, seed, '')
      const { verdict = failedChecks(done)[0]!, checks = [], conditions } = done.report ?? {}
      const open = checks.filter(({ ok }) => ok !== true)
      const reasons = open.map(({ name, detail }) => `${name}: ${detail}`)
      if (conditions?.saturated) reasons.push('the machine was saturated')
      const result = [verdict, ...reasons].join('; ')
      row(['(none)', scenario, `${seed}`, done.seconds.toFixed(0), result])
      if (verdict === 'pass') continue
      bad++
      console.log(`  report: ${done.directory}`)
    }
  }
  console.log(`${scenarios.length * healthyRuns - bad} of ${scenarios.length * healthyRuns} passed`)
  return bad
}

for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => stop.abort())

const isNamed = ({ name, scenario }: BrokenBuild, by: string): boolean =>
  by === name || by === scenario
const unknown = names.filter(by => !brokenBuilds.some(build => isNamed(build, by)))
if (unknown.length > 0) throw new Error(`no such broken build: ${unknown.join(', ')}`)
const chosen = brokenBuilds
  .filter(build => names.length === 0 || names.some(by => isNamed(build, by)))
  .filter(build => !values.safety || breaksSafety(build))
if (chosen.length === 0) throw new Error('--safety excludes all of these broken builds')

try {
  await buildBreakableProgram(built)
  row(['broken rule', 'drill', 'seed', 'seconds', 'checks that failed'])
  const scenarios = [...new Set(chosen.map(build => build.scenario))]
  const bad = healthyRuns > 0 ? await runHealthy(scenarios) : await runBroken(scenarios, chosen)
  if (bad > 0) {
    console.log(`${bad} FAILED`)
    process.exitCode = 1
  }
} catch (error) {
  if (!stop.signal.aborted) throw error
  console.log('stopped')
  process.exitCode = 1
} finally {
  rmSync(built, { recursive: true, force: true })
}
