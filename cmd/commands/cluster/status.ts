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
import type { Command } from 'commander'
import { exitCodes } from '../../failure.ts'
import { type ClusterOptions, withCluster } from '../../options.ts'
import { pictureOf } from '../../output/rates.ts'
import { statusLines } from '../../output/status-lines.ts'
import { print, printJson } from '../../output/terminal.ts'
import { sampleOf, withControl } from '../../target.ts'

/** Time for an election, or for a new leader to reach its followers. */
const settleMs = 1_000

export function configureStatus(command: Command): void {
  withCluster(command, 'ringset status', 'ringset status --json')
  command.action((options: ClusterOptions) => status(options))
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
