import { setTimeout as sleep } from 'node:timers/promises'
import type { Command } from 'commander'
import type {
  ClusterControl,
  ClusterSample
} from '../../../src/services/control/cluster-control.ts'
import { clusterStatus } from '../../../src/services/control/cluster-status.ts'
import { problemsOf } from '../../../src/services/control/problems.ts'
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
  const picture = pictureOf(await withControl(options, settledSample))
  const { problems, warnings } = picture.attention!
  if (problems.length > 0) process.exitCode = exitCodes.degraded
  if (options.json) printJson({ ...picture.status, service: picture.service, problems, warnings })
  else for (const line of statusLines(picture, false)) print(line)
}

/** While all nodes respond, a problem counts only if it lasts. */
async function settledSample(control: ClusterControl): Promise<ClusterSample> {
  const sample = await sampleOf(control)
  const silent = sample.nodes.some(({ status }) => status === undefined)
  if (silent || problemsOf(clusterStatus(sample)).length === 0) return sample
  await sleep(settleMs)
  return sampleOf(control)
}
