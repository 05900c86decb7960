import { grouped } from '@ringset/base'
import {
  type JsonOptions,
  seconds,
  wholeNumber,
  withExample,
  withJson,
  wordList
} from '@ringset/operations/cli'
import { processLayouts, setsMax } from '@ringset/operations/deploy'
import {
  coloured,
  exitCodes,
  note,
  paint,
  print,
  printJson,
  StopSignals,
  tableLines
} from '@ringset/operations/terminal'
import {
  type BenchOptions,
  type BenchReport,
  type BenchRun,
  benchMessages,
  benchPopulation,
  closeBenchClusters,
  type Phase,
  type PopulationOptions,
  phaseNames
} from '@ringset/verify/bench'
import { type Command, InvalidArgumentError, Option } from 'commander'

interface PopulationFlags extends Omit<PopulationOptions, 'shape'> {
  readonly users: number
  readonly conversations: number | undefined
  readonly conversationsEach: number | undefined
  readonly online: number
}

/** The limit on online users. A load generator needs one local port per connection. */
export const onlineMax = 25_000

/**
 * @command bench: run benchmarks on this machine
 * @order 240
 * @json bench messages: `{suite, acked, results: [{name, perSecond, p50Ms, p99Ms, …, parts,
 * perMessage, usage}], environment}`
 * @json bench population: as `bench messages`, with one result for each phase
 */
export function configureBench(command: Command): void {
  command.description('Starts a temporary cluster on this machine and measures it.')
  configureMessages(addSuite(command, 'messages', benchMessages))
  configurePopulation(addSuite(command, 'population', population))
}

function configureMessages(command: Command): void {
  command
    .description('Measures messages between users: throughput, latency, and the work for each.')
    .addOption(layoutOption('local').conflicts(['sets', 'processes', 'machines']))
    .option('--sets <n>', 'use the layout of `deploy init` instead', wholeNumber(1, setsMax))
    .addOption(
      new Option('--processes <layout>', 'process model of that layout (default: machine)').choices(
        processLayouts
      )
    )
    .option(
      '--machines <n>',
      'number of machines in that layout, all run locally (default: 1)',
      wholeNumber(1, 9)
    )
    .option('--users <count>', 'number of users', wholeNumber(3, onlineMax), 500)
    .option('--cached', '5,000 conversations, which fit into the caches, instead of 125,000', false)
    .option(
      '--contacts <count>',
      'use this many conversations per user instead',
      wholeNumber(2, 20_000)
    )
    .addOption(
      new Option('--group-size <count>', 'only count the work, in groups of this many members')
        .argParser(wholeNumber(2, 200))
        .conflicts('only')
    )
    .option('--rate <list>', 'messages per second (default: 1000)', numberList)
    .option('--in-flight <list>', 'in-flight messages at saturation (default: 64,512)', numberList)
    .option('--warm-up <seconds>', 'warm-up time before each measurement', seconds, 2)
    .option('--against <file>', 'ringset.js of another build: measure it alternately, with ratios')
    .option('--rounds <count>', 'measurements of each build', wholeNumber(1, 100), 1)
    .addOption(
      new Option('--only <name>', 'only times, or only counts of calls and bytes').choices([
        'times',
        'counts'
      ])
    )
  withExample(
    command,
    'ringset bench messages',
    'ringset bench messages --layout three-machines --contacts 10 --rate 50,200 --warm-up 40',
    'ringset bench messages --only counts --layout single --rate 100 --in-flight 512'
  )
}

function configurePopulation(command: Command): void {
  const each = 'instead of a skewed population: conversations of each user who is online'
  const phases = 'phases in their order, each with an optional duration, such as silence:60,steady'
  command
    .summary('Measures a realistic population: silence, load, overload, reconnects and failures.')
    .description(
      'Creates users and conversations, signs some of the users in, and measures these phases:\n\n' +
        '  silence        only heartbeats\n' +
        '  saturation     as many messages as the cluster carries\n' +
        '  steady         messages at a fixed rate\n' +
        '  reconnect      all devices lose their connections at once\n' +
        '  leader-change  each set changes its leader, with messages at a fixed rate\n' +
        '  restart        the node of a leader is killed and started again\n' +
        '  overload       messages at a multiple of saturation'
    )
    .addOption(layoutOption('single'))
    .option('--users <count>', 'number of users', wholeNumber(3, 10_000_000), 10_000)
    .option(
      '--conversations <count>',
      'number of conversations; few users have very many (default: 10 times the users)',
      wholeNumber(0, 100_000_000)
    )
    .addOption(
      new Option('--conversations-each <count>', each)
        .argParser(wholeNumber(0, 20_000))
        .conflicts(['users', 'conversations'])
    )
    .option('--online <count>', 'number of users online', wholeNumber(1, onlineMax), 1_000)
    .addOption(transportOption())
    .option('--program <file>', 'ringset.js of another build, for the nodes')
    .option('--data <dir>', 'keep the data in this folder, and use it again in later runs')
    .addOption(
      new Option('--phases <list>', phases).argParser(phaseList).default(
        phaseNames.map(name => ({ name })),
        'all'
      )
    )
    .option('--heartbeat <seconds>', 'fixed heartbeat interval (default: from 30 s up)', seconds)
    .option('--settle <seconds>', 'wait before silence, until receipts are stored', seconds, 35)
    .option('--rate <count>', 'messages per second at the fixed rate', wholeNumber(1, 1e6), 500)
    .option('--in-flight <count>', 'in-flight messages at saturation', wholeNumber(1, 1e5), 512)
    .option('--overload <factor>', 'multiple of saturation in overload', wholeNumber(1, 100), 5)
    .option('--timeout <seconds>', 'acknowledgement timeout during overload', seconds, 2)
  withExample(
    command,
    'ringset bench population',
    'ringset bench population --online 1500 --conversations-each 200 --heartbeat 10 --phases silence:20',
    'ringset bench population --users 200000 --online 15000 --data large --phases steady,restart'
  )
}

function population(flags: PopulationFlags): Promise<BenchReport> {
  const { users, conversations = 10 * users, conversationsEach, online } = flags
  const size = conversationsEach === undefined ? { users, conversations } : { conversationsEach }
  return benchPopulation({ ...flags, shape: { ...size, online } })
}

export function layoutOption(initial: string): Option {
  const about =
    'name of a file in cluster-configs, or path of a configuration to run on this machine'
  return new Option('--layout <name>', about).default(initial)
}

export function transportOption(): Option {
  return new Option('--transport <name>', 'how the users connect')
    .choices(['tcp', 'ws'])
    .default('tcp')
}

export function numberList(text: string): number[] {
  return wordList(text).map(wholeNumber(1, 100_000))
}

function phaseList(text: string): Phase[] {
  return wordList(text).map(item => {
    const [given, duration] = item.split(':')
    const name = phaseNames.find(name => name === given)
    if (name === undefined)
      throw new InvalidArgumentError(`Valid phases are ${phaseNames.join(', ')}.`)
    return { name, seconds: duration === undefined ? undefined : seconds(duration) }
  })
}

type Suite<Options> = (options: Options) => Promise<BenchReport>

export function addSuite<O extends BenchOptions>(
  parent: Command,
  name: string,
  suite: Suite<O>
): Command {
  return withJson(parent.command(name))
    .option('--seconds <seconds>', 'duration of each measurement', seconds, 10)
    .action((options: O & JsonOptions) => bench(suite, options))
}

async function bench<O extends BenchOptions>(
  suite: Suite<O>,
  options: O & JsonOptions
): Promise<void> {
  const startedMs = performance.now()
  const onProgress = (text: string): void => {
    const at = `${Math.round((performance.now() - startedMs) / 1_000)} s`.padStart(6)
    note(paint(`${at}  ${text}`, 'dim', coloured(process.stderr)))
  }
  let stopping: Promise<void> | undefined
  const signals = new StopSignals({ exitsOnHurry: false })
  signals.stop.addEventListener('abort', () => {
    note('stopping')
    stopping = closeBenchClusters().finally(() => process.exit(exitCodes.unreachable))
  })
  signals.hurry.addEventListener('abort', () => process.exit(exitCodes.unreachable))
  const report = await suite({ ...options, onProgress }).finally(async () => {
    // Suppress the errors that stopping the cluster causes.
    await stopping
    signals.release()
  })
  if (options.json) printJson(toJson(report))
  else printReport(report)
}

function toJson({ runs, ...report }: BenchReport): unknown {
  const results = runs.map(({ name, rows: [whole, ...parts], facts, perMessage, usage }) => {
    return { ...whole, name, ...facts, parts, perMessage, usage }
  })
  return { ...report, results }
}

function printReport({ suite, acked, runs, environment }: BenchReport): void {
  const { node, ringset, cpu, cores, memoryGiB, system } = environment
  print(paint(`bench ${suite}`, 'bold'))
  print(`counted: ${acked}`)
  print(`on: ringset ${ringset}, Node ${node}, ${cores} × ${cpu}, ${memoryGiB} GiB, ${system}`)
  print('the load generator and all processes share this machine')
  print()
  const rows = runs.flatMap(({ rows }) =>
    rows.map((row, i) => (i === 0 ? row : { ...row, name: `  ${row.name}` }))
  )
  if (rows.length > 0) {
    const head = ['', 'per second', 'p50 ms', 'p99 ms', 'p99.9 ms', 'max ms', 'failed']
    const cells = rows.map(row => [
      row.name,
      grouped(row.perSecond),
      ms(row.p50Ms),
      ms(row.p99Ms),
      ms(row.p999Ms),
      ms(row.maxMs),
      row.failed
    ])
    for (const line of tableLines(head, cells)) print(line)
  }
  for (const run of runs) printUsage(run)
}

function printUsage({ name, usage, facts, perMessage }: BenchRun): void {
  if (Object.keys(facts).length === 0) return
  print()
  print(paint(name, 'bold'))
  for (const [fact, value] of Object.entries(facts)) {
    print(`  ${words(fact)}: ${typeof value === 'number' ? value.toLocaleString('en-US') : value}`)
  }
  if (perMessage !== undefined) print('  per message, summed over all processes:')
  for (const [cost, value] of Object.entries(perMessage ?? {}))
    print(`    ${words(cost)}: ${value}`)
  if (usage === undefined) return
  const line = (what: string, cpuPercent: number, rssMiB: number): void =>
    print(`  ${what}: ${cpuPercent.toFixed(1)} % of a core, ${grouped(rssMiB)} MiB`)
  for (const { roles, processes, cpuPercent, rssMiB, anonymousMiB } of usage.roles) {
    line(`${processes} × ${roles}`, cpuPercent, rssMiB)
    if (anonymousMiB > 0) print(`    without mapped files: ${grouped(anonymousMiB)} MiB`)
  }
  print(`  busiest second of the cluster: ${usage.busiestSecondCpuPercent.toFixed(1)} % of a core`)
  line('load generator', usage.generatorCpuPercent, usage.generatorRssMiB)
}

function ms(value: number): string {
  return value.toFixed(value < 10 ? 2 : 1)
}

/** Splits a camel-case name into words: `syncsPerOperation` becomes "syncs per operation". */
function words(name: string): string {
  return name
    .replace(/MiB$/, ' MiB')
    .replaceAll(/(?<=[a-z])[A-Z](?=[a-z])/g, letter => ` ${letter.toLowerCase()}`)
}
