/* Starts a long run: `run.ts gate|checkers|explore|bench [PART OF A PATH...] [OPTION...]`. */

import { randomInt } from 'node:crypto'
import { type CliOptions, parseCLI, startVitest } from 'vitest/node'
import { CountReporter } from '../support/count-reporter.ts'
import { filesOfRun } from '../support/long-runs.ts'
import { DurationReporter } from '../support/runner/duration-reporter.ts'
import { committedPath, readTable, shards } from '../support/runner/durations.ts'
import { Gate, openGateLog } from '../support/runner/gate.ts'

type Options = CliOptions & { reporter?: string | string[] }

const [kind = '', ...words] = process.argv.slice(2)
const usage = `usage: npm run test:${kind} -- [PART OF A PATH...] [OPTION...]

  --shard=I/N  run the Ith of N parts of about equal duration
  --status     (gate) show what has passed and what remains, and run nothing
  --again      (gate) also run the files that have passed

The gate continues where it stopped, as long as the code is the same. Other options
are passed to Vitest. With -t, only some tests run, so the gate records nothing.`

function refuse(reason: string): never {
  console.error(`${reason}\n\n${usage}`)
  process.exit(2)
}

/** The partition includes the files that have passed, so that it is the same in every run. */
function shardOf(files: string[], shard = '1/1'): string[] {
  const [, index = 0, count = 0] = /^(\d{1,3})\/(\d{1,3})$/.exec(shard)?.map(Number) ?? []
  if (index < 1 || index > count) refuse(`--shard needs a value such as 1/8, not "${shard}"`)
  return shards(files, readTable(committedPath).gate, count)[index - 1]!
}

if (words.includes('--help') || words.includes('-h')) {
  console.log(usage)
  process.exit(0)
}
const gateOptions = kind === 'gate' ? ['--status', '--again'] : []
const { filter, options } = parseCLI([
  ...['vitest', 'run'],
  ...words.filter(word => !gateOptions.includes(word))
])
const { shard, reporter = 'default', ...vitestOptions }: Options = options
const matching = filesOfRun(kind).filter(
  file => filter.length === 0 || filter.some(part => file.includes(part))
)
if (matching.length === 0) refuse(`no file of test:${kind} matches ${filter.join(' or ')}`)
const chosen = shardOf(matching, shard)

process.env.RINGSET_RUN = kind
if (kind === 'explore') process.env.RINGSET_SEED ??= `${randomInt(1_000_000_000)}`
const seed = process.env.RINGSET_SEED
const command = `${seed === undefined ? '' : `RINGSET_SEED=${seed} `}npm run test:${kind}`

async function run(files: string[], gate?: Gate): Promise<void> {
  // Vitest would take an empty list for all files.
  if (files.length === 0) return
  console.log(command)
  const recorders = gate === undefined ? [] : [gate, new DurationReporter('gate')]
  const reporters = [...[reporter].flat(), ...recorders, new CountReporter()]
  const vitest = await startVitest('test', files, { ...vitestOptions, reporters, run: true })
  // The tests of a file may depend on each other, so the command repeats the whole file.
  for (const module of vitest.state.getTestModules()) {
    if (!module.ok()) console.log(`To reproduce: ${command} -- ${module.relativeModuleId}`)
  }
  await vitest.exit()
}

/** Other options, such as `-t`, `--retry` and `--update`, change what a pass means. */
const harmlessOptions = ['--', 'run', 'color', 'outputFile', 'maxWorkers', 'silent']
const otherOption = Object.keys(vitestOptions).find(name => !harmlessOptions.includes(name))

if (kind !== 'gate') {
  await run(chosen)
} else if (words.includes('--status')) {
  const gate = new Gate(openGateLog(chosen), chosen)
  console.log(gate.report())
  if (!gate.hasPassed()) process.exitCode = 1
} else if (otherOption !== undefined) {
  console.log(`With --${otherOption}, the gate does not record the results.`)
  await run(chosen)
} else {
  const gate = new Gate(openGateLog(chosen), chosen)
  const files = words.includes('--again') ? chosen : gate.remaining()
  if (files.length > 0) console.log(gate.report())
  await run(files, gate)
  console.log(gate.report())
  if (!gate.hasPassed()) process.exitCode = 1
}
