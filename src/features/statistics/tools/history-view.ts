import {
  type ClusterOptions,
  type StatusView,
  startTimeMs,
  wholeNumber,
  withApi
} from '@ringset/operations/cli'
import { exitCodes, note, noteJson, print, printJson } from '@ringset/operations/terminal'
import { Option } from 'commander'
import { statisticsLines } from './statistics-lines.ts'

interface StatusOptions extends ClusterOptions {
  readonly daily?: number
  readonly until?: string
  readonly set?: string
  readonly tenant?: string
  readonly csv?: true
}

const lastDay = (text: string): string => new Date(startTimeMs(text)).toJSON().slice(0, 10)

/** `ringset status --daily`. */
export const historyView: StatusView = {
  examples: [
    'ringset status --daily',
    'ringset status --daily 31 --until 2027-03-31 --csv > march.csv'
  ],
  addOptions(command) {
    command
      .addOption(
        new Option('--daily [days]', 'show users, messages and bytes for each day, up to 731')
          .preset('30')
          .argParser(wholeNumber(1, 731))
      )
      .option('--until <time>', 'with --daily: the last day in UTC (default: today)', lastDay)
      .option('--set <id>', 'with --daily: only this set')
      .option('--tenant <name>', 'with --daily: only this tenant')
      .addOption(new Option('--csv', 'with --daily: print CSV').conflicts('json'))
  },
  async show(command) {
    const options = command.opts<StatusOptions>()
    if (options.daily !== undefined) {
      await history(options)
      return true
    }
    const stray = (['until', 'set', 'tenant', 'csv'] as const).find(name => name in options)
    if (stray !== undefined) command.error(`error: --${stray} needs --daily`)
    return false
  }
}

async function history(options: StatusOptions): Promise<void> {
  const { daily: days, until, set, tenant } = options
  const request = { days, until, set, tenant, format: options.csv && 'csv' }
  const statistics = await withApi(options, api => api.getStatistics(request))
  if (options.json) printJson(statistics)
  else if (options.csv) for (const line of statistics.csv!.trimEnd().split('\r\n')) print(line)
  else for (const line of statisticsLines(statistics)) print(line)
  if (!statistics.isPartial) return
  process.exitCode = exitCodes.degraded
  const warning = 'a set is not responding, so its statistics are missing'
  if (options.json) noteJson({ warning })
  else note(warning)
}
