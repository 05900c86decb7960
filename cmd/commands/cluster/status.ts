import { pause } from '@ringset/core/base/wait.ts'
import { deploymentChecks } from '@ringset/operations/doctor/deployment-checks.ts'
import type { Level } from '@ringset/operations/doctor/finding.ts'
import { publicReach } from '@ringset/operations/doctor/public-checks.ts'
import { dataFolder } from '@ringset/server/config/data-folder.ts'
import type {
  ClusterControl,
  ClusterSample
} from '@ringset/server/services/control/cluster-control.ts'
import { clusterStatus } from '@ringset/server/services/control/cluster-status.ts'
import { problemsOf } from '@ringset/server/services/control/problems.ts'
import { type Command, Option } from 'commander'
import { exitCodes } from '../../failure.ts'
import { type ClusterOptions, wholeNumber, withCluster } from '../../options.ts'
import { pictureOf } from '../../output/rates.ts'
import { statisticsLines } from '../../output/statistics/statistics-lines.ts'
import { statusLines } from '../../output/status-lines.ts'
import { note, noteJson, print, printJson } from '../../output/terminal.ts'
import { sampleOf, withApi, withControl } from '../../target.ts'

/** Time for an election, or for a new leader to reach its followers. */
const settleMs = 1_000

interface StatusOptions extends ClusterOptions {
  readonly history?: number
  readonly until?: string
  readonly set?: string
  readonly tenant?: string
  readonly csv?: true
}

export function configureStatus(command: Command): void {
  command
    .addOption(
      new Option('--history [days]', 'show users, messages and bytes for each day, up to 731')
        .preset('30')
        .argParser(wholeNumber(1, 731))
    )
    .option('--until <date>', 'with --history: the last day in UTC (default: today)')
    .option('--set <id>', 'with --history: only this set')
    .option('--tenant <name>', 'with --history: only this tenant')
    .addOption(new Option('--csv', 'with --history: print CSV').conflicts('json'))
  withCluster(
    command,
    'ringset status',
    'ringset status --json',
    'ringset status --history',
    'ringset status --history 31 --until 2027-03-31 --csv > march.csv'
  )
  command.action((options: StatusOptions) => {
    if (options.history !== undefined) return history(options)
    const stray = (['until', 'set', 'tenant', 'csv'] as const).find(name => name in options)
    if (stray !== undefined) command.error(`error: --${stray} needs --history`)
    return status(options)
  })
}

async function history(options: StatusOptions): Promise<void> {
  const { history: days, until, set, tenant } = options
  const request = { days, until, set, tenant, format: options.csv && 'csv' }
  const statistics = await withApi(options, api => api.getStatistics(request))
  if (options.json) printJson(statistics)
  else if (options.csv) for (const line of statistics.csv!.trimEnd().split('\r\n')) print(line)
  else for (const line of statisticsLines(statistics)) print(line)
  if (!statistics.isPartial) return
  process.exitCode = exitCodes.degraded
  const warning = 'a set does not respond, so the figures that it stores are missing'
  if (options.json) noteJson({ warning })
  else note(warning)
}

async function status(options: ClusterOptions): Promise<void> {
  const sample = await withControl(options, settledSample)
  const inside = pictureOf(sample)
  const reach = await publicReach(sample)
  const outside = [...reach.findings, ...deploymentChecks(dataFolder(options.data), sample)]
  const texts = (wanted: Level) =>
    outside.flatMap(({ level, text }) => (level === wanted ? text : []))
  const problems = [...inside.attention!.problems, ...texts('fail')]
  const warnings = [...inside.attention!.warnings, ...texts('warn')]
  const service = (inside.service!.level !== 'down' && reach.service) || inside.service!
  // The exit code follows from `problems`, so users who are not served must be one.
  if (service.level !== 'served' && problems.length === 0) problems.push(service.text)
  const picture = { ...inside, service, attention: { problems, warnings } }
  if (problems.length > 0) process.exitCode = exitCodes.degraded
  if (options.json) printJson({ ...picture.status, service: picture.service, problems, warnings })
  else for (const line of statusLines(picture, false)) print(line)
}

/** While all nodes respond, a problem counts only if it lasts. */
async function settledSample(control: ClusterControl): Promise<ClusterSample> {
  const sample = await sampleOf(control)
  const silent = sample.nodes.some(({ status }) => status === undefined)
  if (silent || problemsOf(clusterStatus(sample)).length === 0) return sample
  await pause(settleMs)
  return sampleOf(control)
}
