/**
 * `npm run compare` runs ringset, ejabberd with PostgreSQL, and NATS JetStream under the same load,
 * and prints the result as Markdown. docs/operate/performance.md explains the method.
 *
 * The speed of a machine drifts, so the contenders take turns in short rounds, in reverse order in
 * every other round, and only results of the same round are compared. Only one runs at a time,
 * always with new processes and empty data.
 */
import { statfsSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { grouped } from '@ringset/base'
import { wholeNumber } from '@ringset/operations/cli'
import { chooseProcesses } from '@ringset/operations/deploy'
import { StopSignals } from '@ringset/operations/terminal'
import { Command, Option } from 'commander'
import { runsOnShippedNode, shippedNode } from '../../cmd/packaging/shipped-node.ts'
import { describeEnvironment } from '../../src/verify/bench/bench.ts'
import { root } from '../tidy/files.ts'
import type { Contender } from './contender.ts'
import { ejabberd } from './ejabberd.ts'
import { nats } from './nats.ts'
import { recordingFile } from './pages.ts'
import { roundsMin } from './paired.ts'
import { type Comparison, report } from './report.ts'
import { ringset } from './ringset.ts'
import { type Load, type RunResult, run } from './run.ts'

/** The first row has the layout of `deploy init`. The second has one set, or else several. */
const defaultSets = chooseProcesses(3, {}).sets
const otherSets = defaultSets === 1 ? 3 : 1

const contenders = {
  ringset: () => ringset(root, defaultSets),
  'ringset-sets': () => ringset(root, otherSets),
  'nats-push': () => nats('republish', defaultSets),
  'nats-streams': () => nats('republish', otherSets),
  'nats-consumers': () => nats('consumers', defaultSets),
  ejabberd
}
type Name = keyof typeof contenders

interface Options extends Load {
  readonly only?: readonly Name[]
  readonly build?: readonly string[]
  readonly rounds: number
  readonly anyNode?: true
  readonly record?: true
}

/** TMPFS_MAGIC in statfs(2). */
const tmpfsType = 0x01021994

/** Throws one error that lists everything that is missing. */
function prepare({ only, build = [], anyNode, record, rounds, seconds }: Options): Contender[] {
  if (process.platform !== 'linux') throw new Error('The comparison needs Linux.')
  const problems = new Set<string>()
  if (!runsOnShippedNode && !anyNode) {
    problems.add(
      `ringset ships with Node ${shippedNode}, but this is ${process.version}. Install it from https://nodejs.org or with \`nvm install ${shippedNode}\`, or add --any-node.`
    )
  }
  if (statfsSync(tmpdir()).type === tmpfsType) {
    problems.add(
      `${tmpdir()} is in memory, where a sync costs nothing. Set TMPDIR to a folder on a disk, such as /var/tmp.`
    )
  }
  if (record && (only !== undefined || rounds < roundsMin || seconds === 0)) {
    problems.add(`--record needs all contenders, all phases, and at least ${roundsMin} rounds.`)
  }
  const chosen = only?.map(name => contenders[name]) ?? Object.values(contenders)
  const found = [...chosen, ...build.map(folder => () => ringset(folder, defaultSets))].flatMap(
    create => {
      try {
        return create()
      } catch (error) {
        problems.add((error as Error).message)
        return []
      }
    }
  )
  if (problems.size > 0) {
    const list = [...problems].map(text => `- ${text}\n`).join('')
    throw new Error(
      `The comparison cannot start:\n${list}To leave out a contender, see \`npm run compare -- --help\`.`
    )
  }
  return found.map((one, i) => {
    const folder = build[i - chosen.length]
    const isAmbiguous = folder && found.some(other => other !== one && other.name === one.name)
    return isAmbiguous ? { ...one, name: `${one.name} in ${folder}` } : one
  })
}

async function compare(options: Options): Promise<void> {
  const rows = prepare(options).map(contender => ({ ...contender, runs: [] as RunResult[] }))
  const { stop } = new StopSignals()
  for (let round = 0; round < options.rounds; round++) {
    for (const row of round % 2 === 0 ? rows : rows.toReversed()) {
      process.stderr.write(`Round ${round + 1} of ${options.rounds}, ${row.name}: `)
      const result = await run(row, options, stop)
      row.runs.push(result)
      const { contacts, random, steady } = result
      const saturated = [contacts, random].flatMap(phase => phase ?? [])
      const otherPercent = Math.max(...[steady, ...saturated].map(phase => phase.otherPercent))
      const rates = saturated.map(({ perSecond }) => `${grouped(perSecond)}/s, `).join('')
      console.error(`p99 ${steady.p99Ms} ms, ${rates}other work ${grouped(otherPercent)} % CPU`)
    }
  }
  const { users, rate, inFlight, seconds, steadySeconds } = options
  const { cores, cpu, node } = describeEnvironment()
  const comparison: Comparison = {
    load: { users, rate, inFlight, seconds, steadySeconds },
    machine: { cores, cpu, node },
    rows: rows.map(({ name, guarantee, runs }) => ({ name, guarantee, runs }))
  }
  if (options.record) writeFileSync(recordingFile, `${JSON.stringify(comparison, shortened)}\n`)
  console.log(report(comparison))
}

const shortened = (_: string, value: unknown): unknown =>
  typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(4)) : value

await new Command('npm run compare --')
  .description('Compares the build in dist/ with NATS JetStream and ejabberd, in about 35 minutes.')
  .addOption(
    new Option('--only <names...>', 'the contenders (default: all)').choices(
      Object.keys(contenders)
    )
  )
  .option('--build <folders...>', 'further built checkouts of ringset')
  .option(
    '--rounds <n>',
    `runs of each contender; an interval needs ${roundsMin}`,
    wholeNumber(1, 100),
    9
  )
  .option(
    '--seconds <n>',
    'measured time of each saturated phase; 0 omits them',
    wholeNumber(0, 3_600),
    3
  )
  .option('--steady-seconds <n>', 'measured time of the steady phase', wholeNumber(1, 3_600), 6)
  .option(
    '--warm-up <seconds>',
    'the same for all (default: what each needs)',
    wholeNumber(0, 3_600)
  )
  .option('--users <n>', 'connected users', wholeNumber(2, 10_000), 500)
  .option('--rate <n>', 'messages per second in the steady phase', wholeNumber(1, 100_000), 200)
  .option('--in-flight <n>', 'unfinished messages at saturation', wholeNumber(1, 10_000), 512)
  .option('--timeout <seconds>', 'until a message counts as lost', wholeNumber(1, 3_600), 60)
  .option('--any-node', `accept another Node than version ${shippedNode}, which ships`)
  .option('--record', 'save the result, from which `npm run docs` writes the documentation')
  .action(compare)
  .parseAsync()
  .catch(error => {
    console.error(error.message)
    // The servers are gone, but the load of a failed run still waits for its messages.
    process.exit(1)
  })
