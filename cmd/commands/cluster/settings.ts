import { isDeepStrictEqual } from 'node:util'
import { counted, RingsetError } from '@ringset/base'
import { checkSettable, inputOf, refuseImplausible, typedValue } from '@ringset/control/config'
import { type ClusterOptions, wholeNumber, withCluster, withControl } from '@ringset/operations/cli'
import {
  type SettingsChange,
  SettingsOperator,
  type SettingsVersion
} from '@ringset/operations/operators'
import {
  clean,
  confirmingDeletion,
  durationText,
  exitCodes,
  note,
  paint,
  print,
  printJson,
  printText,
  tableLines,
  withYes
} from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { stringify } from 'yaml'

interface ChangeOptions extends ClusterOptions {
  readonly comment?: string
  readonly yes?: boolean
  readonly force?: boolean
}

/**
 * Adds the `ringset config` subcommands that manage cluster-wide settings.
 * @json config get: `{version, settings: [{name, value, fileValue, overridden}]}`
 * @json config set, config unset, config rollback: `{version, changed, applied, pending,
 * refused}`, and `deletion` for a change that deletes data
 * @json config history: `{versions: [{version, atMs, comment, values}]}`
 */
export function addSettingsCommands(config: Command): void {
  const changing = (usage: string, summary: string, ...examples: string[]): Command => {
    const command = config.command(usage).description(summary)
    withYes(command)
    return withCluster(
      command.option('--comment <text>', 'reason to record in the history'),
      ...examples
    )
  }
  withCluster(
    config.command('get [field]').description('show the settings that are in force'),
    'ringset config get',
    'ringset config get limits.bodyBytes'
  ).action(get)
  changing(
    'set <field> <value> [more...]',
    'change settings on all nodes, without a restart',
    'ringset config set limits.bodyBytes 16384',
    'ringset config set devices.mobile 2 devices.desktop 2'
  )
    .option('--force', 'accept a duration or size outside its usual range')
    .action((field: string, value: string, more: string[], options: ChangeOptions) => {
      const values = valuesOf([field, value, ...more])
      for (const [name, typed] of options.force ? [] : Object.entries(values))
        refuseImplausible(name, typed, 'To set this value anyway, add --force.')
      return change(options, async (operator, yes) => {
        const report = await operator.set(values, options.comment, yes)
        if (!options.json) noteBareDurations(values)
        if ('permissions.namespaces' in values && !options.json) await noteClosedDefault(operator)
        return report
      })
    })
  changing(
    'unset <field...>',
    'revert to the value in the configuration file',
    'ringset config unset log.level'
  ).action((fields: string[], options: ChangeOptions) =>
    change(options, (operator, yes) => operator.unset(fields, options.comment, yes))
  )
  withCluster(
    config.command('history').description('list the versions of the settings'),
    'ringset config history'
  ).action(history)
  changing('rollback', 'return to an earlier version of the settings', 'ringset config rollback 3')
    .argument('[version]', '0 for no settings (default: the previous one)', wholeNumber(0, 2 ** 32))
    .action((version: number | undefined, options: ChangeOptions) =>
      change(options, (operator, yes) => operator.rollback(version, options.comment, yes))
    )
}

function withOperator<T>(
  options: ClusterOptions,
  work: (operator: SettingsOperator) => Promise<T>
): Promise<T> {
  return withControl(options, control => work(new SettingsOperator(control)))
}

/** A day in seconds is also a plausible number of milliseconds, so no range can catch it. */
function noteBareDurations(values: Record<string, unknown>): void {
  for (const [name, value] of Object.entries(values)) {
    if (typeof value !== 'number' || value < 1_000 || inputOf(name).kind !== 'duration') continue
    note(`${name} is now ${durationText(value)}: a number without a unit means milliseconds`)
  }
}

/** The first namespace changes what users may do everywhere else. */
async function noteClosedDefault(operator: SettingsOperator): Promise<void> {
  const { settings } = await operator.get()
  const value = (field: string): unknown => settings.find(({ name }) => name === field)?.value
  if (value('permissions.default') !== 'auto') return
  if (isDeepStrictEqual(value('permissions.namespaces'), [])) return
  note(
    'outside the namespaces, users can now only read: set `permissions.default` to allow more. ' +
      'Groups that users have already created under these prefixes keep their members'
  )
}

/** Parses the settings on the command line. */
function valuesOf(words: readonly string[]): Record<string, unknown> {
  if (words.length % 2 === 1) throw new RingsetError('USAGE', `${words.at(-1)} has no value`)
  const values = new Map<string, unknown>()
  for (let i = 0; i < words.length; i += 2) {
    values.set(words[i]!, typedValue(words[i]!, words[i + 1]!))
  }
  return Object.fromEntries(values)
}

/** Formats a value as `config set` accepts it, with spaces that allow line wrapping. */
const valueText = (value: unknown): string =>
  value === null
    ? 'none'
    : clean(stringify(value, { collectionStyle: 'flow', lineWidth: 0 }).trim())

async function get(field: string | undefined, options: ClusterOptions): Promise<void> {
  const { version, settings: all } = await withOperator(options, operator => operator.get())
  const settings = all.filter(
    ({ name }) => field === undefined || name === field || name.startsWith(`${field}.`)
  )
  if (field !== undefined && settings.length === 0) checkSettable(field)
  if (options.json) return printJson({ version, settings })
  const single = settings.find(({ name }) => name === field)
  if (single !== undefined) return print(valueText(single.value))
  const rows = settings.map(({ name, value, fileValue, overridden }) => {
    const text = valueText(value)
    return overridden ? [name, paint(text, 'cyan'), valueText(fileValue)] : [name, text, '']
  })
  print(`settings version ${version}`)
  for (const line of tableLines(['field', 'value', 'instead of'], rows)) print(line)
}

async function change(
  options: ClusterOptions,
  work: (operator: SettingsOperator, yes: boolean) => Promise<SettingsChange>
): Promise<void> {
  const report = await withOperator(options, operator =>
    confirmingDeletion(options, yes => work(operator, yes))
  )
  const { version, changed, applied, pending, refused } = report
  if (refused.length > 0) process.exitCode = exitCodes.refused
  if (options.json) return printJson(report)
  const start = changed ? 'settings version' : 'no change: version'
  print(`${start} ${version} is in force on ${counted(applied.length, 'node')}`)
  if (report.deletion !== undefined) {
    printText(
      `${report.deletion}. Until the deletion begins, \`ringset config rollback\` prevents it.`
    )
  }
  if (pending.length > 0) {
    note(
      `not confirmed by ${pending.join(', ')}: a node applies the change when it rejoins the ` +
        'cluster'
    )
  }
  if (refused.length > 0) {
    note(`refused by ${refused.join(', ')}: \`settings_refused\` in the log gives the reason`)
  }
}

async function history(options: ClusterOptions): Promise<void> {
  const versions = await withOperator(options, operator => operator.history())
  if (options.json) return printJson({ versions })
  if (versions.length === 0) return print('the history of the settings is empty')
  for (const [i, { version, atMs, comment, values }] of versions.entries()) {
    const time = `${new Date(atMs).toISOString().slice(0, 19)}Z`
    print(`${paint(`version ${version}`, 'bold')}  ${time}  ${clean(comment)}`.trimEnd())
    for (const line of differences(versions[i + 1]?.values ?? {}, values)) printText(`  ${line}`)
  }
}

function differences(before: SettingsVersion['values'], after: typeof before): string[] {
  const names = Object.keys({ ...before, ...after }).sort()
  return names
    .filter(name => !isDeepStrictEqual(before[name], after[name]))
    .map(name => {
      const former = name in before ? ` (was ${valueText(before[name])})` : ''
      return `${name} ${name in after ? `= ${valueText(after[name])}` : 'unset'}${former}`
    })
}
