/* Starts a long run: `run.ts gate|checkers|explore|bench [PART OF A PATH...] [OPTION...]`. */

import { spawnSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { type CliOptions, parseCLI, startVitest } from 'vitest/node'
import { CountReporter } from '../support/count-reporter.ts'
import { filesOfRun } from '../support/long-runs.ts'
import { DurationReporter } from '../support/runner/duration-reporter.ts'
import { committedPath, readTable, shards } from '../support/runner/durations.ts'
import { Gate, openGateLog } from '../support/runner/gate.ts'

type Options = CliOptions & { reporter?: string | string[] }

const [kind = '', ...words] = process.argv.slice(2)
const usage = `usage: npm run test:long -- gate|checkers|explore|bench [PART OF A PATH...] [OPTION...]

  --shard=I/N  run the Ith of N parts of about equal duration
  --status     (gate) show what has passed and what remains, and run nothing
  --again      (gate) also run the files that have passed
  -t PATTERN   run only the tests with this name; the gate then records nothing

The gate continues where it stopped, as long as the code is the same. It also accepts
Vitest's --reporter, --outputFile, --maxWorkers and --silent; the other runs accept all.`

function refuse(reason: string): never {
  console.error(`${reason}\n\n${usage}`)
  process.exit(2)
}

/** The partition includes the files that have passed, so that it is the same in every run. */
function shardOf(files: string[], shard = '1/1'): string[] {
  const [, index = 0, count = 0] = /^(\d{1,3})\/(\d{1,3})$/.exec(shard)?.map(Number) ?? []
  if (index < 1 || index > count) refuse(`--shard needs a value such as 1/8, not "${shard}"`)
  if (count > files.length) refuse(`${files.length} files cannot be divided into ${count} parts`)
  return shards(files, readTable(committedPath).gate, count)[index - 1]!
}

if (words.includes('--help') || words.includes('-h')) {
  console.log(usage)
  process.exit(0)
}
if (!/^(gate|checkers|explore|bench)$/.test(kind)) refuse('name the run to start')
const gateOptions = kind === 'gate' ? ['--status', '--again'] : []
const { filter, options } = parseCLI([
  ...['vitest', 'run'],
  ...words.filter(word => !gateOptions.includes(word))
])
const { shard, reporter = 'default', ...vitestOptions }: Options = options
/** Other options, such as `--retry` and `--update`, would change what a pass means. */
const permitted = [
  '--',
  'run',
  'color',
  'outputFile',
  'maxWorkers',
  'silent',
  't',
  'testNamePattern'
]
const otherOption = Object.keys(vitestOptions).find(name => !permitted.includes(name))
if (kind === 'gate' && otherOption !== undefined) refuse(`the gate has no option --${otherOption}`)

const all = filesOfRun(kind)
const unmatched = filter.find(part => !all.some(file => file.includes(part)))
if (unmatched !== undefined) refuse(`no file of the ${kind} run matches ${unmatched}`)
const matching = all.filter(file => filter.length === 0 || filter.some(part => file.includes(part)))
const chosen = shardOf(matching, shard)

process.env.RINGSET_RUN = kind
if (kind === 'explore') process.env.RINGSET_SEED ??= `${randomInt(1_000_000_000)}`
const seed = process.env.RINGSET_SEED
const command = `${seed === undefined ? '' : `RINGSET_SEED=${seed} `}npm run test:long -- ${kind}`

async function run(files: string[], gate?: Gate): Promise<void> {
  // The gate has already read the sources, so it notices if they change during the build.
  if (spawnSync('npm', ['run', '--silent', 'build'], { stdio: 'inherit' }).status !== 0) {
    process.exit(1)
  }
  console.log(command)
  const recorders = gate === undefined ? [] : [gate, new DurationReporter('gate')]
  // The gate's verdict is its last line, unless `.ci/run` needs the counts.
  const isCounted = gate === undefined || process.env.RINGSET_TEST_COUNTS !== undefined
  const reporters = [
    ...[reporter].flat(),
    ...recorders,
    ...(isCounted ? [new CountReporter()] : [])
  ]
  const settings = { ...vitestOptions, reporters, run: true, allowOnly: false }
  const vitest = await startVitest('test', files, settings)
  // The tests of a file may depend on each other, so the command repeats the whole file.
  for (const module of vitest.state.getTestModules()) {
    if (!module.ok()) console.log(`To reproduce: ${command} ${module.relativeModuleId}`)
  }
  await vitest.exit()
}

const isStatus = words.includes('--status')
if (kind === 'gate' && (isStatus || vitestOptions.testNamePattern === undefined)) {
  const gate = new Gate(openGateLog(chosen), chosen)
  const files = words.includes('--again') ? chosen : gate.remaining()
  if (!isStatus && files.length > 0) {
    console.log(gate.report())
    await run(files, gate)
  }
  console.log(gate.report())
  if (!gate.hasPassed()) process.exitCode = 1
} else {
  await run(chosen)
  if (kind === 'gate') console.log('Only some tests were run, so this is not a result of the gate.')
}
