import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setImmediate as breath } from 'node:timers/promises'
import { RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import {
  type JsonOptions,
  minutes,
  seconds,
  wholeNumber,
  withExample,
  withJson,
  wordList
} from '@ringset/operations/cli'
import { exitCodes, print, printJson } from '@ringset/operations/terminal'
import type { HistoryLine } from '@ringset/verify/check'
import {
  Coverage,
  drawSwarm,
  recordRun,
  type SimOptions,
  type SimVerdict,
  type Swarm,
  shrink,
  simulate,
  traceHeader
} from '@ringset/verify/sim'
import { type Command, InvalidArgumentError, Option } from 'commander'
import {
  printCoverage,
  printFailure,
  printSummary,
  printVerdict,
  type SimFailureReport,
  type SimSummary,
  showProgress,
  storyOf
} from '../../output/sim-output.ts'
import { messageHelp, printJourney } from './print-journey.ts'

export interface SimCommandOptions extends JsonOptions {
  readonly seed?: number
  readonly seeds?: readonly [number, number]
  readonly minutes?: number
  readonly seconds: number
  readonly faults?: readonly number[]
  readonly world?: Partial<Swarm>
  readonly trace?: true
  readonly saveHistory?: string
  readonly message?: string
  readonly verbose?: true
  readonly report?: string
  readonly shrink: boolean
}

const seedMax = 1_000_000_000
const freshSeeds = 20
const shrinkRunsMax = 80

/**
 * @command chaos sim: simulate clusters with faults in virtual time
 * @order 10
 * @json chaos sim: `{seeds, failures: [{seed, check, text, replay}], virtualSeconds, realSeconds,
 * events, marks, missing}`; with `--message`, as `chaos follow`
 */
export function configureSim(command: Command): void {
  command
    .description(
      'Simulates whole clusters with users in virtual time. The seed determines all schedules, ' +
        'crashes, partitions and disk faults.\nThe same seed always gives the same run. Without ' +
        '--seed or --seeds, new seeds are used. A failing seed is reduced: it is run again\nwith ' +
        'fewer faults and a simpler cluster as long as it still fails.'
    )
    .option('--seed <n>', 'one seed', wholeNumber(0, seedMax))
    .addOption(
      new Option('--seeds <a..b>', 'all seeds from a to b').argParser(range).conflicts('seed')
    )
    .addOption(
      new Option('--minutes <m>', 'run new seeds for this time; Ctrl-C stops earlier')
        .argParser(minutes)
        .conflicts(['seed', 'seeds'])
    )
    .option('--seconds <s>', 'virtual time with faults, per seed', seconds, 15)
    .option('--trace', 'print the world of the seed, and the events of the run')
    .addOption(
      new Option(
        '--message <message>',
        `show what happens to one message: ${messageHelp}; needs --seed`
      ).conflicts(['trace', 'saveHistory', 'report'])
    )
    .option(
      '--save-history <file>',
      'write the history of the run to a file, for ringset chaos check; needs --seed'
    )
    .option(
      '--faults <numbers>',
      'use only these faults of the seed, such as 3,17 or none',
      faultNumbers
    )
    .option(
      '--world <json>',
      'replace parameters that the seed determines, such as {"users":2}',
      world
    )
    .option('--verbose', 'also list the rare situations that were reached or missed')
    .option('--report <dir>', 'write each failing seed with its reduced trace to a file there')
    .option('--no-shrink', 'do not reduce a failing run')
  withExample(
    withJson(command),
    'ringset chaos sim --seeds 1..100',
    'ringset chaos sim --minutes 60 --report failures',
    'ringset chaos sim --seed 42 --trace',
    'ringset chaos sim --seed 42 --message 100'
  )
  command.action((options: SimCommandOptions) => sim(options))
}

async function sim(options: SimCommandOptions): Promise<void> {
  if (options.saveHistory !== undefined && options.seed === undefined) {
    throw new RingsetError('USAGE', '--save-history needs --seed: a history describes one run')
  }
  if (options.message !== undefined) return followMessage(options.message, options)
  let stopped = false
  process.once('SIGINT', () => {
    stopped = true
  })
  const startedMs = performance.now()
  const failures: SimFailureReport[] = []
  const total = { seeds: 0, virtualSeconds: 0, events: 0 }
  const marks = new Coverage()
  const summaryOf = (): SimSummary => ({
    ...total,
    failures,
    realSeconds: (performance.now() - startedMs) / 1_000,
    marks: marks.counts,
    missing: marks.missing
  })
  for (const seed of seedsOf(options)) {
    const verdict = run(seed, options)
    total.seeds++
    total.virtualSeconds += verdict.virtualMs / 1_000
    total.events += verdict.events
    marks.add(verdict.marks)
    if (options.json !== true) printVerdict(verdict)
    if (!verdict.ok) failures.push(report(verdict, options))
    showProgress(summaryOf())
    await breath()
    if (stopped) break
  }
  const summary = summaryOf()
  if (failures.length > 0) process.exitCode = exitCodes.refused
  else if (stopped) process.exitCode = exitCodes.unreachable
  if (options.json) printJson(summary)
  else printSummary(summary)
  if (options.verbose && !options.json) printCoverage(summary)
}

function followMessage(message: string, options: SimCommandOptions): void {
  if (options.seed === undefined) {
    throw new RingsetError('USAGE', '--message needs --seed: a message belongs to one run')
  }
  const { verdict, recording } = recordRun(simOptions(options.seed, options))
  if (!verdict.ok) process.exitCode = exitCodes.refused
  printJourney(recording, message, options.json === true)
  if (options.json !== true) printVerdict(verdict)
}

function headerOf({ seed, swarm, faultMs }: SimOptions): string[] {
  return traceHeader(seed, { ...drawSwarm(seed), ...swarm }, faultMs)
}

function run(seed: number, options: SimCommandOptions): SimVerdict {
  const { saveHistory: history } = options
  if (options.trace && !options.json)
    for (const line of headerOf(simOptions(seed, options))) print(line)
  return simulate({
    ...simOptions(seed, options),
    story: options.trace && !options.json ? line => print(line) : undefined,
    history: history === undefined ? undefined : lines => writeHistory(history, lines)
  })
}

function simOptions(seed: number, options: SimCommandOptions): SimOptions {
  const { faults, world: swarm } = options
  return { seed, faultMs: options.seconds * 1_000, swarm, faults }
}

function report(verdict: SimVerdict, options: SimCommandOptions): SimFailureReport {
  const whole = simOptions(verdict.seed, options)
  // Save the failure before shrinking too, since shrinking may be interrupted.
  keepFailure(options, failureOf(whole, verdict), [])
  const { options: smallest, verdict: last } = options.shrink
    ? shrink(whole, verdict, simulate, shrinkRunsMax)
    : { options: whole, verdict }
  const failure = failureOf(smallest, last)
  if (options.json && options.report === undefined) return failure
  const story = storyOf(smallest)
  keepFailure(options, failure, [...headerOf(smallest), ...story])
  if (options.json !== true) printFailure(failure, last, story)
  return failure
}

function failureOf(
  options: SimOptions,
  { seed, check = '', text = '' }: SimVerdict
): SimFailureReport {
  return { seed, check, text, replay: replayOf(options) }
}

function keepFailure(
  { report }: SimCommandOptions,
  { seed, check, text, replay }: SimFailureReport,
  story: readonly string[]
): void {
  if (report === undefined) return
  writeLines(join(report, `seed-${seed}.txt`), [`${check}: ${text}`, replay, '', ...story])
}

function replayOf({ seed, faultMs, faults, swarm }: SimOptions): string {
  const words = [`ringset chaos sim --seed ${seed} --seconds ${faultMs / 1_000}`]
  if (faults !== undefined) words.push(`--faults ${faults.join(',') || 'none'}`)
  if (swarm !== undefined) words.push(`--world '${JSON.stringify(swarm)}'`)
  return `${words.join(' ')} --no-shrink --trace`
}

function* seedsOf({ seed, seeds, minutes }: SimCommandOptions): Generator<number> {
  if (seed !== undefined) {
    yield seed
    return
  }
  const fresh = Math.floor(Math.random() * (seedMax / 2))
  const [first, last] = seeds ?? [fresh, minutes === undefined ? fresh + freshSeeds - 1 : seedMax]
  const untilMs =
    minutes === undefined ? Number.POSITIVE_INFINITY : performance.now() + minutes * 60_000
  for (let next = first; next <= last && performance.now() < untilMs; next++) yield next
}

function writeHistory(file: string, lines: readonly HistoryLine[]): void {
  writeLines(
    file,
    lines.map(line => JSON.stringify(line))
  )
}

function writeLines(file: string, lines: readonly string[]): void {
  try {
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, lines.map(line => `${line}\n`).join(''))
  } catch (cause) {
    throw new RingsetError('USAGE', `${file} cannot be written`, { file }, cause)
  }
}

function range(text: string): readonly [number, number] {
  const [, first, last] = /^(\d{1,9})\.\.(\d{1,9})$/.exec(text) ?? []
  if (first !== undefined && Number(first) <= Number(last)) return [Number(first), Number(last)]
  throw new InvalidArgumentError('It must be a range such as 1..100.')
}

function faultNumbers(text: string): readonly number[] {
  if (text === 'none') return []
  const numbers = wordList(text).map(Number)
  if (numbers.every(number => Number.isInteger(number) && number > 0)) return numbers
  throw new InvalidArgumentError('It must be a list of numbers such as 3,17, or none.')
}

/** Checks the names and types of the values, not their combination. */
function world(text: string): Partial<Swarm> {
  const known: object = drawSwarm(0)
  const given = parseJson(text)
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    throw new InvalidArgumentError('It must be a JSON object such as {"users":2}.')
  }
  const kinds = new Map(Object.entries(known).map(([name, value]) => [name, typeof value]))
  for (const [name, value] of Object.entries(given)) {
    if (kinds.get(name) === typeof value) continue
    const names = [...kinds.keys()].join(', ')
    throw new InvalidArgumentError(
      `"${name}" is unknown or has a value of the wrong type. Valid names are ${names}.`
    )
  }
  return given
}
