import { Argument, type Command, Option } from 'commander'
import { grouped } from '../../../src/base/counted.ts'
import type { BenchReport, BenchRun } from '../../../src/verify/bench/bench.ts'
import { exitCodes } from '../../failure.ts'
import { type JsonOptions, seconds, wholeNumber, withExample, withJson } from '../../options.ts'
import { note, paint, print, printJson, tableLines } from '../../output/terminal.ts'
import { StopSignals } from '../../stop-signals.ts'

type BenchCommandOptions = JsonOptions & {
  readonly seconds: number
  readonly users: number
  readonly single: boolean
  readonly transport: 'tcp' | 'ws'
}

const suites = ['router', 'messages', 'idle'] as const
type Suite = (typeof suites)[number]

export function configureBench(command: Command): void {
  command
    .description(
      'Starts a temporary cluster on this machine and measures it.\n\n' +
        '  router    committed appends to one group of three replicas, 1, 8, 64 and 512 in flight\n' +
        '  messages  messages between users of two sets: throughput, and latency at a fixed rate\n' +
        '  idle      memory per idle connection'
    )
    .addArgument(new Argument('<suite>', 'what to measure').choices(suites))
    .addOption(
      new Option('--seconds <seconds>', 'duration of each measurement')
        .argParser(seconds)
        .default(10)
    )
    .addOption(
      new Option('--users <count>', 'number of users, for messages and idle')
        .argParser(wholeNumber(2, 20_000))
        .default(500)
    )
    .option('--single', 'for messages: one process with all roles instead of nine processes', false)
    .addOption(
      new Option('--transport <name>', 'for idle: how the users connect')
        .choices(['tcp', 'ws'])
        .default('tcp')
    )
  withExample(
    withJson(command),
    'ringset bench router',
    'ringset bench messages --seconds 20 --users 2000 --json',
    'ringset bench messages --single'
  )
  command.action(bench)
}

async function bench(suite: Suite, options: BenchCommandOptions): Promise<void> {
  const startedMs = performance.now()
  const onProgress = (text: string): void => {
    const at = `${Math.round((performance.now() - startedMs) / 1_000)} s`.padStart(6)
    note(paint(`${at}  ${text}`, 'dim', process.stderr.isTTY === true))
  }
  const signals = new StopSignals()
  signals.stop.addEventListener('abort', () => {
    note('stopping')
    void interrupt().finally(() => process.exit(exitCodes.unreachable))
  })
  signals.hurry.addEventListener('abort', () => process.exit(exitCodes.unreachable))
  const report = await run(suite, { ...options, onProgress }).finally(() => signals.release())
  if (options.json) printJson(toJson(report))
  else printReport(report)
}

async function interrupt(): Promise<void> {
  await (await import('../../../src/verify/bench/bench-cluster.ts')).closeBenchClusters()
}

async function run(
  suite: Suite,
  options: BenchCommandOptions & { onProgress(text: string): void }
): Promise<BenchReport> {
  switch (suite) {
    case 'router':
      return (await import('../../../src/verify/bench/router-bench.ts')).benchRouter(options)
    case 'messages':
      return (await import('../../../src/verify/bench/messages-bench.ts')).benchMessages(options)
    case 'idle':
      return (await import('../../../src/verify/bench/idle-bench.ts')).benchIdle(options)
  }
}

function toJson({ suite, acked, runs, environment }: BenchReport): unknown {
  return {
    suite,
    acked,
    results: runs.flatMap(({ rows, usage, driverCpuPercent, facts }) =>
      rows.length === 0
        ? [{ name: suite, ...facts }]
        : rows.map((row, i) => (i === 0 ? { ...row, usage, driverCpuPercent, ...facts } : row))
    ),
    environment
  }
}

function printReport({ suite, acked, runs, environment }: BenchReport): void {
  const { node, ringset, cpu, cores, memoryGiB, system } = environment
  print(paint(`bench ${suite}`, 'bold'))
  print(`counted: ${acked}`)
  print(`on: ringset ${ringset}, Node ${node}, ${cores} × ${cpu}, ${memoryGiB} GiB, ${system}`)
  print('the load generator and all processes share this machine')
  print()
  const rows = runs.flatMap(({ rows }) => rows)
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

function printUsage({ rows, usage, driverCpuPercent, facts }: BenchRun): void {
  print()
  if (rows[0] !== undefined) print(paint(rows[0].name.trim(), 'bold'))
  for (const [name, value] of Object.entries(facts ?? {})) print(`  ${words(name)}: ${value}`)
  for (const { roles, processes, cpuPercent, rssMiB } of usage?.usage ?? []) {
    const cpu = `${Math.round(cpuPercent)} % of a core`
    print(`  ${processes} × ${roles}: ${cpu}, ${Math.round(rssMiB)} MiB`)
  }
  if (driverCpuPercent !== undefined) {
    print(`  load generator: ${Math.round(driverCpuPercent)} % of a core`)
  }
}

function ms(value: number): string {
  return value.toFixed(value < 10 ? 2 : 1)
}

/** syncsPerOperation → syncs per operation, connectedMiB → connected MiB */
function words(name: string): string {
  return name
    .replace(/MiB$/, ' MiB')
    .replaceAll(/(?<=[a-z])[A-Z](?=[a-z])/g, letter => ` ${letter.toLowerCase()}`)
}
