import { accessSync, constants } from 'node:fs'
import { resolve } from 'node:path'
import { parseQuantity, RingsetError, shellWord, timeUnits } from '@ringset/base'
import {
  dataFolder,
  defaultDataDirectory,
  foundDataDirectories,
  installed
} from '@ringset/control/config'
import { textOf } from '@ringset/control/machine'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { batchesAtOnce, slotsAtOnce } from '#operators/slot-operator.ts'
import { wordList } from './input/typed-values.ts'
import { withProgram } from './invocation.ts'
import { onlyReads } from './reading-commands.ts'
import { note, noteJson } from './terminal.ts'
import { columnsOf } from './wrap.ts'

export interface DataOptions {
  readonly data: string
}

export interface TargetOptions extends DataOptions {
  readonly connect?: string
  readonly credential?: string
}

export interface JsonOptions {
  readonly json?: true
}

/** Options for commands that talk to nodes; see `withCluster`. */
export interface ClusterOptions extends TargetOptions, JsonOptions {}

/** Adds `--data`, for commands that work on this machine's processes. */
export function withData(command: Command): Command {
  return command.addOption(
    new Option('--data <dir>', 'data directory of the cluster')
      .default(defaultDataDirectory)
      .env('RINGSET_DATA')
  )
}

/** Adds `--data`, for commands that also work on a deployment, which they locate automatically. */
export function withFoundData(command: Command): Command {
  return withData(command).hook('preAction', (_, acting) => {
    findData(acting)
    nameCluster(acting)
  })
}

/** Throws USAGE if a change could apply to two clusters, and DATA_INACCESSIBLE. */
function findData(command: Command): void {
  const { connect, repository, json } = command.opts()
  // Secrets of this machine's deployment are not meant for another cluster or repository.
  const readsBackup = command.registeredArguments.some(argument => argument.name() === 'backup')
  const isOther = connect !== undefined || (repository !== undefined && !readsBackup)
  if (command.getOptionValueSource('data') !== 'default') return
  const [found = defaultDataDirectory, other] = foundDataDirectories()
  if (found === installed.data && isOther) return
  if (other !== undefined && connect === undefined) {
    if (!onlyReads(command)) {
      const text = `there are two clusters here, in ${found} and ${other}, and nothing was changed`
      const remedy = `For the local cluster, run \`${lineWithData(found)}\`. For the deployment, run \`${lineWithData(other)}\`.`
      throw new RingsetError('USAGE', text, { remedy })
    }
    const warning = `this applies to the local cluster in ${found}, not to the deployment: for that, add --data ${shellWord(other)}`
    if (json) noteJson({ warning })
    else note(`warning: ${warning}`)
  }
  command.setOptionValueWithSource('data', found, 'implied')
  try {
    if (found === installed.data) accessSync(found, constants.R_OK)
  } catch {
    const text = `this machine has a deployment, and only root may read ${found}`
    throw new RingsetError('DATA_INACCESSIBLE', text, {
      path: found,
      remedy: 'To read it, use sudo.'
    })
  }
}

/** The command line as it was typed, with `--data` added. */
function lineWithData(data: string): string {
  const words = process.argv.slice(2)
  const at = words.includes('--') ? words.indexOf('--') : words.length
  return ['ringset', ...words.toSpliced(at, 0, '--data', data).map(shellWord)].join(' ')
}

/**
 * Says on stderr which cluster a change applies to, unless its command line does. A script gets
 * this line only if there are two clusters, because cron mails all that a job prints.
 */
function nameCluster(command: Command): void {
  const { data, connect, json } = command.opts()
  const isNamed = ['data', 'connect'].some(name => command.getOptionValueSource(name) === 'cli')
  if (isNamed || json || onlyReads(command)) return
  if (!process.stderr.isTTY && foundDataDirectories().length < 2) return
  const isRemote = command.getOptionValueSource('connect') === 'env'
  note(`cluster: ${isRemote ? connect : resolve(data)}`)
}

/** Adds `--secrets`, for secrets that are mounted, as in a container. */
export function withSecrets(command: Command): Command {
  const about = 'folder with `secret` and `pki/` (default: the data directory)'
  return command.addOption(new Option('--secrets <dir>', about).env('RINGSET_SECRETS'))
}

/**
 * Adds `--data` and its alternative, `--connect` with `--credential`, for commands that only talk
 * to nodes. Options take precedence over environment variables.
 */
export function withTarget(command: Command): Command {
  return withFoundData(command)
    .hook('preAction', (_, acting) => oneTarget(acting))
    .addOption(
      new Option('--connect <host:port>', 'control addresses of any nodes, separated by commas')
        .argParser(addresses)
        .env('RINGSET_CONNECT')
    )
    .addOption(
      new Option(
        '--credential <file>',
        'credential file for --connect (default: the one in --data)'
      ).env('RINGSET_CREDENTIAL')
    )
}

/** The target of a `withTarget` command, available even before its hooks have run. */
export function targetOf(command: Command): TargetOptions {
  findData(command)
  oneTarget(command)
  return command.opts<TargetOptions>()
}

/**
 * Makes a command-line option override the other target options' environment variables, which may
 * point to a different cluster.
 */
function oneTarget(command: Command): void {
  const source = (name: string) => command.getOptionValueSource(name)
  if (source('data') === 'cli' && source('connect') === 'env') {
    command.setOptionValue('connect', undefined)
  }
  const { data, connect } = command.opts<TargetOptions>()
  const deployed = connect === undefined && textOf(dataFolder(data).connectFile)?.trim()
  if (deployed) command.setOptionValueWithSource('connect', deployed, 'implied')
}

/** The options that select this command's cluster again, each after a space, for a next step. */
export function targetWords(command: Command): string {
  return ['data', 'connect', 'credential']
    .filter(name => command.getOptionValueSource(name) === 'cli')
    .map(name => ` --${name} ${shellWord(command.getOptionValue(name))}`)
    .join('')
}

export function withJson(command: Command): Command {
  return command.option('--json', 'print machine-readable JSON')
}

/** Adds an example to the help text. */
export function withExample(command: Command, ...examples: readonly string[]): Command {
  const title = examples.length === 1 ? 'Example' : 'Examples'
  const lines = examples.map(example => continued(`  $ ${withProgram(example)}`))
  return command.addHelpText('after', `\n${title}:\n${lines.join('\n')}`)
}

/** Breaks a long command before options, in a way that a shell accepts. */
function continued(line: string): string {
  if (line.length <= columnsOf()) return line
  const [first = '', ...rest] = line.split(/ (?=-)/)
  const lines = [first]
  for (const part of rest) {
    const longer = `${lines.at(-1)} ${part}`
    if (longer.length + 2 <= columnsOf()) lines[lines.length - 1] = longer
    else lines.push(`      ${part}`)
  }
  return lines.join(' \\\n')
}

/** The options of commands that talk to nodes and can print JSON. */
export function withCluster(command: Command, ...examples: readonly string[]): Command {
  return withExample(withJson(withTarget(command)), ...examples)
}

/** Adds `--rate` for the traffic of test users. */
export function withRate(command: Command): Command {
  const about =
    'messages per second sent by the test users (default: chosen by a short calibration)'
  return command.option('--rate <n>', about, wholeNumber(1, 20_000))
}

/** Parses a whole number from `min` to `max`. */
export function wholeNumber(min: number, max: number): (text: string) => number {
  return text => {
    const value = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN
    if (value >= min && value <= max) return value
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`)
  }
}

/**
 * Accepts a string that matches the pattern. @param what describes a valid value. It follows "It
 * must be" in the error message.
 */
export function matching(pattern: RegExp, what: string): (text: string) => string {
  return text => {
    if (pattern.test(text)) return text
    throw new InvalidArgumentError(`It must be ${what}.`)
  }
}

type TimeUnit = keyof typeof timeUnits

/**
 * Parses a duration into `unit`, which is also the unit of a bare number. Returns NaN for invalid
 * input.
 */
function timeIn(unit: TimeUnit, text: string): number {
  if (/^\d{1,9}(\.\d{1,3})?$/.test(text)) return Number(text)
  return (parseQuantity(text, timeUnits) ?? Number.NaN) / timeUnits[unit]
}

/** Parses a time that is a whole number of `unit`, from `min` to `max`. */
export function wholeTime(unit: TimeUnit, min: number, max: number): (text: string) => number {
  return text => {
    const value = timeIn(unit, text)
    if (Number.isInteger(value) && value >= min && value <= max) return value
    throw new InvalidArgumentError(
      `It must be a whole number from ${min} to ${max} (${unit}), or an equivalent duration ` +
        'with a unit.'
    )
  }
}

/** Parses a positive duration with a mandatory unit into milliseconds. */
export function durationMs(text: string): number {
  const value = parseQuantity(text, timeUnits) ?? 0
  if (value >= 1 && value <= 1_000 * timeUnits.y) return value
  throw new InvalidArgumentError('It must be a duration with a unit, such as 12h or 90d.')
}

/** Upper limit of Node.js timers. */
const secondsMax = 2_000_000

/** Parses seconds, or a time with a unit. */
export function seconds(text: string): number {
  const value = timeIn('s', text)
  if (value > 0 && value <= secondsMax) return value
  throw new InvalidArgumentError(`It must be a number of seconds above 0, at most ${secondsMax}.`)
}

/** Parses minutes, or a time with a unit. */
export function minutes(text: string): number {
  const value = timeIn('m', text)
  if (value > 0) return value
  throw new InvalidArgumentError('It must be a number of minutes above 0.')
}

/** Parses a comma-separated list. The option may also be repeated. */
function addresses(text: string, before: string | undefined): string {
  const all = wordList(text)
  const ports = all.map(one => Number(/^[^\s/]+:(\d{1,5})$/.exec(one)?.[1]))
  if (ports.every(port => port >= 1 && port <= 65_535)) {
    return [...(before === undefined ? [] : [before]), ...all].join(',')
  }
  throw new InvalidArgumentError(
    'It must be host:port, or a comma-separated list of such addresses.'
  )
}

/** Parses a rate per second, fractions allowed. */
function perSecond(text: string): number {
  const value = /^\d{1,4}(\.\d{1,3})?$/.test(text) ? Number(text) : Number.NaN
  if (value > 0) return value
  throw new InvalidArgumentError('It must be a number above 0.')
}

/**
 * Adds `--at-once` and `--per-second`, for commands that move slots.
 * @param initial the displayed default for `--at-once`.
 */
export function withPace(
  command: Command,
  initial = `${batchesAtOnce} large slots, or more small ones`
): void {
  const about = `number of slots to move concurrently; lower is less disruptive but slower (default: ${initial})`
  command.option('--at-once <n>', about, wholeNumber(1, slotsAtOnce))
  const rate = 'maximum moves started per second, such as 3 or 0.5, for a busy cluster'
  command.option('--per-second <n>', rate, perSecond)
}
