import { isDeepStrictEqual } from 'node:util'
import { counted, RingsetError } from '@ringset/base'
import {
  checkSettable,
  forbiddenBy,
  inputOf,
  refuseImplausible,
  typedValue
} from '@ringset/control/config'
import { type ClusterOptions, wholeNumber, withCluster, withControl } from '@ringset/operations/cli'
import {
  type Overrides,
  type SettingsChange,
  SettingsOperator,
  withoutSettings
} from '@ringset/operations/operators'
import {
  clean,
  confirmingDeletion,
  durationText,
  exitCodes,
  isInteractive,
  mustConfirm,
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

interface PlannedChange {
  readonly after: Overrides
  /** What changes, unless the command line itself says so. */
  readonly lines?: readonly string[]
  write(mayDelete: boolean): Promise<SettingsChange>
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
      return change(options, async operator => ({
        after: { ...(await operator.overrides()), ...values },
        write: async yes => {
          const report = await operator.set(values, options.comment, yes)
          if (!options.json) noteBareDurations(values)
          return report
        }
      }))
    })
  changing(
    'unset <field...>',
    'revert to the value in the configuration file',
    'ringset config unset log.level'
  ).action((fields: string[], options: ChangeOptions) =>
    change(options, async operator => ({
      after: withoutSettings(await operator.overrides(), fields),
      write: yes => operator.unset(fields, options.comment, yes)
    }))
  )
  withCluster(
    config.command('history').description('list the versions of the settings'),
    'ringset config history'
  ).action(history)
  changing('rollback', 'return to an earlier version of the settings', 'ringset config rollback 3')
    .argument('[version]', '0 for no settings (default: the previous one)', wholeNumber(0, 2 ** 32))
    .action((version: number | undefined, options: ChangeOptions) =>
      change(options, async operator => {
        const plan = await operator.planRollback(version)
        return {
          after: plan.after,
          lines: differences(plan.before, plan.after),
          write: yes => operator.rollback(plan.version, options.comment, yes)
        }
      })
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

/** Asks at a terminal before users lose a permission. A script is only warned. */
async function confirmForbidden(options: ChangeOptions, sentences: readonly string[]) {
  if (sentences.length === 0 || options.json) return
  if (isInteractive(options) && !options.yes) await mustConfirm(options, sentences.join(' '))
  else for (const text of sentences) note(clean(text))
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
  plan: (operator: SettingsOperator) => Promise<PlannedChange>
): Promise<void> {
  const { report, lines } = await withOperator(options, async operator => {
    const { after, lines = [], write } = await plan(operator)
    await confirmForbidden(options, forbiddenBy((await operator.get()).settings, after))
    return { report: await confirmingDeletion(options, write), lines }
  })
  const { version, changed, applied, pending, refused } = report
  if (refused.length > 0) process.exitCode = exitCodes.refused
  if (options.json) return printJson(report)
  const start = changed ? 'settings version' : 'no change: version'
  print(`${start} ${version} is in force on ${counted(applied.length, 'node')}`)
  for (const line of lines) printText(`  ${line}`)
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

function differences(before: Overrides, after: Overrides): string[] {
  const names = Object.keys({ ...before, ...after }).sort()
  return names
    .filter(name => !isDeepStrictEqual(before[name], after[name]))
    .map(name => {
      const former = name in before ? ` (was ${valueText(before[name])})` : ''
      return `${name} ${name in after ? `= ${valueText(after[name])}` : 'unset'}${former}`
    })
}
