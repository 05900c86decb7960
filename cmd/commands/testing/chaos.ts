import { join } from 'node:path'
import { counted, RingsetError, shellWord } from '@ringset/base'
import { loadConfig } from '@ringset/control/config'
import {
  type DataOptions,
  type JsonOptions,
  minutes,
  seconds,
  type TargetOptions,
  wholeNumber,
  withCluster,
  withExample,
  withFoundData,
  withJson,
  withRate,
  wordList
} from '@ringset/operations/cli'
import { changesText } from '@ringset/operations/launch'
import { Roll, restartTimeoutMs } from '@ringset/operations/roll'
import {
  clean,
  exitCodes,
  note,
  noteText,
  print,
  printJson,
  printText,
  StopSignals,
  tableLines
} from '@ringset/operations/terminal'
import {
  type AttachOptions,
  blockersOn,
  type ChaosOptions,
  type ChaosReport,
  claimsOf,
  compareReports,
  decisiveVerdict,
  findScenario,
  livenessClaim,
  type ProgramFault,
  programFaults,
  type RollWork,
  readReports,
  recordingOf,
  roundTripMaxMs,
  runChaos,
  runSuite,
  type Scenario,
  scenarioText,
  seedMax,
  serveIfSampleInstance,
  setsOn,
  shippedScenarios,
  shrinkDrill,
  suiteScenarios,
  topics,
  undoDrill,
  withDuration,
  withRandomFaults
} from '@ringset/verify/chaos'
import type { Command } from 'commander'
import { InvalidArgumentError, Option } from 'commander'
import {
  contractOf,
  eraseLine,
  printComparison,
  printReport,
  printSuite,
  showProgress
} from '../../output/chaos-output.ts'
import { PendingJunit } from './chaos-junit.ts'
import { messageHelp, printJourney } from './print-journey.ts'
import { configureSoak } from './soak.ts'

interface SeedOptions extends JsonOptions {
  readonly seed?: number
  readonly rate?: number
  readonly report?: string
  readonly safetyOnly?: true
}

interface RunOptions extends SeedOptions, TargetOptions {
  readonly duration?: number
  readonly roundTrip?: number
  readonly client?: string
  readonly handlers?: string
  readonly programFaults?: readonly ProgramFault[]
  readonly config?: string
  readonly keep?: true
  readonly shrink?: true
  readonly verbose?: true
  readonly attach?: true
  readonly acceptOutages?: true
  readonly acceptDamagedData?: true
}

interface SuiteCommandOptions extends SeedOptions {
  readonly minutes?: number
  readonly runs: number
  readonly only?: readonly string[]
}

const firstDrills = ['leader-kill', 'arbiter-down', 'add-set-under-load']
const runsMax = 1_000

const verdictCodes = {
  pass: exitCodes.done,
  fail: exitCodes.refused,
  inconclusive: exitCodes.inconclusive,
  interrupted: exitCodes.unreachable
} as const

/**
 * @command chaos: run failure drills and simulations
 * @order 230
 * @heading Test and look up
 * @json chaos list: the scenarios; for a cluster, each has `obstacle`: a string or null
 * @json chaos follow: `{summary, steps: [{at, kind, from, to?, text}], omitted}`; `kind` is
 * `client`, `hop`, `commit`, `fault` or `log`
 * @json chaos undo: `{scenario, undone: [{kind, id, home}]}`; `kind` is `node`, `gateway`, `slot`,
 * `user` or `group`; `home` is the set to which a slot was returned
 * @json chaos compare: `{figures: [{scenario, measure, before, after, ratio, change}], verdicts,
 * onlyBefore, onlyAfter, broken}`
 */
export function configureChaos(command: Command): void {
  command.description(
    'Runs failure drills on real processes: a temporary cluster, load from users and backends, faults, and a verdict.'
  )
  const list = command.command('list').description('list the built-in scenarios')
  list.option('--attach', 'show which can run on the cluster of --data or --connect')
  withCluster(list, 'ringset chaos list', 'ringset chaos list --attach --connect m1:7011')
  list.action(async (options: RunOptions) => {
    await serveIfSampleInstance()
    const isGiven = ['connect', 'data'].some(name => list.getOptionValueSource(name) === 'cli')
    return options.attach || isGiven
      ? listForCluster(options)
      : listScenarios(options.json === true)
  })
  configureRun(command.command('run'))
  configureSuite(command.command('suite'))
  configureSoak(command.command('soak'))
  configureFollow(command.command('follow'))
  configureUndo(command.command('undo'))
  const compare = command
    .command('compare')
    .description(
      'Compares two reports. Exit code 1: a time is clearly worse, or a scenario no longer passes. Exit code 2: the runs are not comparable.'
    )
    .argument('<before>', 'report folder of a drill or a suite')
    .argument('<after>', 'report folder to compare it with')
  withExample(withJson(compare), 'ringset chaos compare ./yesterday ./today')
  compare.action((before: string, after: string, { json }: JsonOptions) => {
    const comparison = compareReports(readReports(before), readReports(after))
    const worse = comparison.figures.some(({ change }) => change === 'worse')
    if (worse || comparison.broken.length > 0) process.exitCode = exitCodes.refused
    if (json) printJson(comparison)
    else printComparison(comparison)
  })
}

function configureFollow(command: Command): void {
  command
    .description(
      'Shows what happened to one message of a drill: its attempts, hops, commit and deliveries, between the faults and the log lines of that time.'
    )
    .argument('<report>', 'report folder of a drill')
    .argument('<message>', messageHelp)
  withExample(
    withJson(command),
    'ringset chaos follow ./report 412',
    "ringset chaos follow ./report 'p2p/user-5/user-8#17'"
  )
  command.action((folder: string, message: string, { json }: JsonOptions) => {
    const [report] = readReports(join(folder, 'report.json'))
    printJourney(recordingOf(folder, report!), message, json === true)
  })
}

function configureUndo(command: Command): void {
  command.description(
    'Undoes the changes that a killed drill with --attach has left in the cluster: starts nodes, undrains gateways, moves slots back, and erases its users.'
  )
  withExample(withJson(withFoundData(command)), 'ringset chaos undo')
  command.action(async ({ data, json }: DataOptions & JsonOptions) => {
    const left = await undoDrill(data)
    if (json) printJson({ scenario: left?.scenario ?? null, undone: left?.changes ?? [] })
    else if (left === undefined) print('There is nothing to undo.')
    else printText(clean(`Undid changes of ${left.scenario}: ${changesText(left.changes)}`))
  })
}

/**
 * @json chaos run: `{scenario, seed, verdict, safety, time, claims: [{text, checks, result}],
 * checks: [{name, ok, detail, examples, timeLimit}], acked, lost, duplicated, ack, delivery, live,
 * rate, users, impact, notTested, longestWait, recoveryMs, wrongOnlineMs, usersBackMs, sealedMs,
 * operations, faults, durationSeconds, kept?}`
 */
function configureRun(command: Command): void {
  command
    .description(
      'Runs a scenario on a temporary cluster and checks the results. Processes and folder are removed at the end, even after an interruption. With --attach, it injects faults into a running cluster and then repairs it.'
    )
    .argument('<scenario>', 'name of a built-in scenario (see chaos list), or a YAML file')
    .addOption(seedOption())
    .addOption(safetyOption())
    .option('--duration <s>', 'seconds of load; a shorter load has shorter faults', seconds)
    .addOption(
      new Option('--round-trip <ms>', 'distance between the sites of a scenario such as site-down')
        .argParser(wholeNumber(2, roundTripMaxMs))
        .conflicts('attach')
    )
    .option(
      '--report <dir>',
      'folder for report.html, report.json, junit.xml, history.jsonl and logs'
    )
    .option(
      '--client <command>',
      'run your program in the drill, and check its results',
      shellCommand
    )
    .option('--handlers <command>', 'run three instances of your handlers', shellCommand)
    .option(
      '--program-faults <kinds>',
      `for your programs: none, or some of ${programFaults.join(', ')}, separated by commas (default: all)`,
      faultKinds
    )
    .addOption(
      new Option(
        '--config <file>',
        'give the temporary cluster the nodes, timeouts and limits of this configuration'
      ).conflicts(['attach', 'roundTrip'])
    )
    .addOption(
      new Option('--keep', 'leave the temporary cluster running at the end').conflicts('attach')
    )
    .addOption(
      new Option(
        '--shrink',
        'after a failure, find the fewest faults that reproduce it, and print that scenario'
      ).conflicts(['attach', 'keep'])
    )
    .option('--verbose', 'also print the checks that passed')
    .option('--attach', 'use the running cluster of --data or --connect; this disturbs its users')
    .option('--accept-outages', 'with --attach: accept cluster outages')
    .option(
      '--accept-damaged-data',
      'with --attach: consent to damaged data directories, if the scenario includes them'
    )
  withCluster(
    withRate(command),
    'ringset chaos run leader-kill',
    'ringset chaos run leader-kill --seed 7 --report ./report',
    'ringset chaos run random --shrink',
    'ringset chaos run set-down --client "python3 client.py" --keep',
    'ringset chaos run zone-down --config deploy/cluster.yaml --safety-only',
    'ringset chaos run leader-kill --attach --data .ringset --accept-outages',
    'ringset chaos run observe --attach --connect m1:7011'
  )
  command.action((scenario: string, options: RunOptions) => {
    const junit = new PendingJunit(options.report, scenario)
    return junit.around(() => runScenario(scenario, options, junit))
  })
}

/**
 * @json chaos suite: `{format, verdict, rows: [{scenario, seed, verdict, failures, faults,
 * seconds, measures, runs: [{seed, verdict, failures, faults, seconds}]}], runs, notRun, stopped,
 * seconds}`, where `runs` is the requested number of runs of each scenario
 */
function configureSuite(command: Command): void {
  command
    .description(
      'Runs several scenarios, one at a time, and prints a table. Exit code 0 only if all that ran passed, and it was not interrupted.'
    )
    .option(
      '--minutes <m>',
      'total time; the most important scenarios run first, shortened to fit (default: all, at full length)',
      minutes
    )
    .option('--only <names>', 'scenarios to run, separated by commas', names)
    .option(
      '--runs <n>',
      'number of runs of each scenario, each with the next seed',
      wholeNumber(1, runsMax),
      1
    )
    .addOption(seedOption())
    .addOption(safetyOption())
    .option(
      '--report <dir>',
      'folder for suite.json, junit.xml and a report folder per scenario; with --runs, passed runs keep only report.json'
    )
  withExample(
    withJson(withRate(command)),
    'ringset chaos suite --minutes 15 --report ./today',
    'ringset chaos suite --only leader-kill,zone-down',
    'ringset chaos suite --runs 20 --seed 1 --report ./soak'
  )
  command.action((options: SuiteCommandOptions) => {
    const junit = new PendingJunit(options.report, 'suite')
    return junit.around(() => suite(options, junit))
  })
}

function seedOption(): Option {
  const about = 'seed for the choice of faults and conversations (default: random)'
  return new Option('--seed <n>', about).argParser(wholeNumber(0, seedMax))
}

function safetyOption(): Option {
  const about = 'let only the safety verdict decide the exit code, as on a shared CI machine'
  return new Option('--safety-only', about)
}

function shellCommand(text: string): string {
  if (text.trim() === '') throw new InvalidArgumentError('It must be a shell command.')
  return text
}

function faultKinds(text: string): ProgramFault[] {
  if (text === 'none') return []
  const given = names(text)
  const kinds = programFaults.filter(kind => given.includes(kind))
  if (kinds.length === given.length) return kinds
  throw new InvalidArgumentError(`It must be none, or one or more of ${programFaults.join(', ')}.`)
}

function names(text: string): string[] {
  return [...new Set(wordList(text))]
}

function listScenarios(json: boolean): void {
  const scenarios = shippedScenarios()
  if (json) {
    const claims = (scenario: Scenario) =>
      claimsOf(scenario).map(({ text, checks }) => ({ text, checks }))
    printJson(scenarios.map(scenario => ({ ...scenario, claims: claims(scenario) })))
    return
  }
  const textsOf = (scenario: Scenario): string[] => claimsOf(scenario).map(({ text }) => text)
  const common = textsOf(scenarios[0]!).filter(text =>
    scenarios.every(scenario => textsOf(scenario).includes(text))
  )
  for (const topic of topics) {
    const own = scenarios.filter(scenario => scenario.topic === topic)
    const rows = own.map(scenario => {
      const { name, seconds: length, untilDone, about } = scenario
      const claims = textsOf(scenario).filter(text => !common.includes(text))
      const text = claims.length === 0 ? about : `${about} Checks: ${claims.join(' ')}`
      return [name, `${untilDone ? 'up to ' : ''}${length} s`, text]
    })
    for (const line of tableLines([topic, 'load', 'drill'], rows)) print(line)
    print()
  }
  printText(`Every drill checks: ${common.join(' ')}`)
  printText(`Faults that last long enough also check: ${livenessClaim().text}`)
  print(`Begin with ${firstDrills.join(', ')}.`)
  const apart = scenarios.filter(({ byNameOnly }) => byNameOnly).map(({ name }) => name)
  printText(
    `Run one: ringset chaos run NAME. Run all except ${apart.join(', ')}: ringset chaos suite`
  )
}

async function listForCluster(options: JsonOptions & TargetOptions): Promise<void> {
  const scenarios = shippedScenarios()
  const obstacles = await blockersOn(
    options,
    scenarios.map(scenario => withRandomFaults(scenario, 1))
  )
  if (options.json) {
    printJson(scenarios.map((scenario, i) => ({ ...scenario, obstacle: obstacles[i] ?? null })))
    return
  }
  const rows = scenarios.map(({ name }, i) => {
    const reason = obstacles[i]?.split('\n')[0]?.replace(`${name} `, '')
    return [name, reason === undefined ? 'yes' : `no: ${clean(reason)}`]
  })
  for (const line of tableLines(['scenario', 'can run on this cluster'], rows)) print(line)
  print()
  print('Run one: ringset chaos run NAME --attach')
}

async function runScenario(
  nameOrFile: string,
  options: RunOptions,
  junit: PendingJunit
): Promise<void> {
  const { seed = drawnSeed(), duration, report, json } = options
  if (options.programFaults !== undefined && (options.client ?? options.handlers) === undefined) {
    throw new RingsetError('USAGE', '--program-faults is only valid with --client or --handlers')
  }
  const config = options.config === undefined ? undefined : loadConfig(options.config)
  const found = findScenario(nameOrFile, options.attach || config ? 'running' : 'temporary')
  const named = withRoundTrip(found, options.roundTrip)
  const scenario = duration === undefined ? named : withDuration(named, duration)
  const attach = attachOptions(options)
  noteText(titleOf(scenario, seed))
  const { externalFaults } = scenario
  let kept: string | undefined
  const onKept = (directory: string): void => {
    kept = directory
  }
  const drill = {
    rate: options.rate,
    isSafetyOnly: options.safetyOnly,
    scenario: withRandomFaults(scenario, seed),
    seed,
    roll: rollNodes,
    attach,
    config,
    program: options.client,
    handlers: options.handlers,
    programFaults: options.programFaults
  }
  const run = (signal: AbortSignal) =>
    runChaos({
      ...drill,
      reportDirectory: report,
      onProgress: progress => {
        junit.reached(progress.phase)
        showProgress(progress)
      },
      onKept: options.keep && onKept,
      // With external faults, the signal finishes the drill, because only the operator knows when
      // they are over.
      ...(externalFaults ? { finish: signal, signal: new AbortController().signal } : { signal })
    })
  try {
    const { done, wasStopped } = await stoppable(
      async signal => ({ done: await run(signal), wasStopped: signal.aborted }),
      externalFaults ? 'checking the results' : undefined
    )
    junit.keep()
    process.exitCode = verdictCodes[decisiveVerdict(done, options.safetyOnly)]
    if (json) printJson({ ...contractOf(done), kept })
    else printReport(done, options.verbose === true)
    const shrinks = options.shrink && process.exitCode === verdictCodes.fail && !wasStopped
    if (done.verdict !== 'pass' && !shrinks) noteSchedule(scenario, seed)
    if (report !== undefined) noteText(`report: ${report}/report.html`)
    if (report !== undefined && done.verdict === 'fail') {
      noteText(
        `to see what happened to a message: ringset chaos follow ${shellWord(report)} MESSAGE`
      )
    }
    if (shrinks) await shrinkFailure(drill, done)
  } finally {
    if (kept !== undefined) {
      note(`the cluster is kept: ringset status --data ${shellWord(kept)}`)
      note(`to remove it: ringset down --data ${shellWord(kept)} && rm -r ${shellWord(kept)}`)
    }
  }
}

function titleOf({ name, about }: Scenario, seed: number): string {
  return `${name}, seed ${seed}${about && `: ${about}`}`
}

/** Prints the faults that a random drill has drawn, as a scenario file. */
function noteSchedule(scenario: Scenario, seed: number): void {
  if (scenario.randomFaults)
    noteScenario('The same schedule', withRandomFaults(scenario, seed), seed)
}

function noteScenario(title: string, scenario: Scenario, seed: number): void {
  note(`# ${title}: ringset chaos run ./THIS.yaml --seed ${seed}`)
  for (const line of scenarioText(scenario).split('\n')) note(line)
}

/** Repeats a failed drill with fewer faults, and prints the smallest scenario that fails. */
async function shrinkFailure(
  drill: Omit<ChaosOptions, 'signal' | 'onProgress'>,
  failed: ChaosReport
): Promise<void> {
  noteText('shrinking: each attempt is a complete drill; Ctrl-C prints the best result so far')
  const { scenario, check, runs, isComplete } = await stoppable(signal =>
    shrinkDrill(drill.scenario, failed, {
      signal,
      run: smaller => runChaos({ ...drill, scenario: smaller, onProgress: showProgress, signal }),
      onAttempt: ({ faults, seconds }, isReproduced) => {
        eraseLine()
        const result = isReproduced ? 'fails too' : 'does not reproduce it'
        noteText(`${counted(faults.length, 'fault')} in ${seconds} s: ${result}`)
      }
    })
  )
  const left = `${scenario.faults.length} of ${counted(drill.scenario.faults.length, 'fault')}`
  const rest = isComplete ? '' : '; the search was cut short'
  noteText(`${check} fails with ${left}, found in ${counted(runs, 'run')}${rest}`)
  noteScenario('The smallest failing scenario', scenario, drill.seed)
}

function withRoundTrip(scenario: Scenario, roundTripMs: number | undefined): Scenario {
  if (roundTripMs === undefined) return scenario
  if (scenario.roundTripMs !== undefined) return { ...scenario, roundTripMs }
  throw new RingsetError(
    'USAGE',
    `--round-trip requires a scenario with sites, but ${scenario.name} has none`
  )
}

/** Undefined without --attach. Throws USAGE for options that would have no effect. */
function attachOptions(options: RunOptions): AttachOptions | undefined {
  const { attach, data, connect, credential } = options
  const acceptOutages = options.acceptOutages === true
  const acceptDamage = options.acceptDamagedData === true
  if (attach) return { data, connect, credential, acceptOutages, acceptDamage }
  if (acceptOutages || acceptDamage) {
    throw new RingsetError(
      'USAGE',
      '--accept-outages and --accept-damaged-data are only valid with --attach'
    )
  }
  return undefined
}

async function suite(options: SuiteCommandOptions, junit: PendingJunit): Promise<void> {
  const { minutes: budget, runs, only, report, json, seed = drawnSeed() } = options
  const scenarios = only?.map(name => findScenario(name)) ?? suiteScenarios()
  const twice = scenarios.find(
    ({ name }, i) => scenarios.findIndex(scenario => scenario.name === name) < i
  )
  if (twice !== undefined) {
    throw new RingsetError('USAGE', `two scenarios have the name ${twice.name}`)
  }
  const count = scenarios.length * runs
  const done = await stoppable(signal =>
    runSuite({
      scenarios,
      runs,
      rate: options.rate,
      isSafetyOnly: options.safetyOnly,
      seed,
      budgetSeconds: budget === undefined ? undefined : budget * 60,
      reportDirectory: report,
      onScenario: (scenario, own, i) => noteText(`[${i + 1}/${count}] ${titleOf(scenario, own)}`),
      onRun: ({ seed: own, verdict, failures }, scenario) => {
        junit.keep()
        eraseLine()
        noteText(`  ${scenario.name}: ${[verdict, ...failures].join(', ')}`)
        if (verdict !== 'pass') noteSchedule(scenario, own)
      },
      onProgress: progress => {
        junit.reached(progress.phase)
        showProgress(progress)
      },
      roll: rollNodes,
      signal
    })
  )
  const interrupted = done.stopped && done.verdict !== 'fail'
  process.exitCode = interrupted ? exitCodes.unreachable : verdictCodes[done.verdict]
  if (json) printJson(done)
  else printSuite(done)
  if (report !== undefined) noteText(`report: ${report}/suite.json`)
}

function drawnSeed(): number {
  return Math.floor(Math.random() * seedMax)
}

const leftBehind =
  'stopped without cleanup. With --attach, faults and test users may be left in the cluster: run ringset chaos undo. Otherwise the nodes exit, and the next drill removes their folder.'

/**
 * The first Ctrl-C stops the work and waits for its cleanup. The second one terminates the process.
 */
async function stoppable<T>(
  work: (signal: AbortSignal) => Promise<T>,
  rest = 'removing faults and cleaning up'
): Promise<T> {
  using signals = new StopSignals({ exitsOnHurry: false })
  signals.stop.addEventListener('abort', () => {
    eraseLine()
    noteText(`stopping: ${rest}; press Ctrl-C again to exit immediately`)
  })
  signals.hurry.addEventListener('abort', () => {
    eraseLine()
    noteText(leftBehind)
    process.exit(exitCodes.unreachable)
  })
  try {
    return await work(signals.stop)
  } finally {
    eraseLine()
  }
}

/**
 * Restarts the nodes as `ringset node restart --set` does: all nodes of the sets that have a role
 * on `nodes`.
 */
const rollNodes: RollWork = async (cluster, nodes, signal, local) => {
  const { config, control } = cluster
  const sets = setsOn(nodes, config)
  const all = nodes.length === config.nodes.length
  const work = new Roll(
    { control, config, hasSettings: true },
    {
      local,
      timeoutMs: restartTimeoutMs,
      sets: all ? undefined : sets,
      signal,
      onProgress: () => {},
      onNode: () => {}
    }
  )
  await work.check()
  await work.run()
}
