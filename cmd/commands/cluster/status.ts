import type { Command } from 'commander'
import { RingsetError } from '../../../src/base/errors.ts'
import { type ClusterOptions, withCluster } from '../../options.ts'
import { pictureOf } from '../../output/rates.ts'
import { statusLines } from '../../output/status-lines.ts'
import { print, printJson } from '../../output/terminal.ts'
import { withControl } from '../../target.ts'

export function configureStatus(command: Command): void {
  withCluster(command, 'ringset status', 'ringset status --json')
  command.action((options: ClusterOptions) => status(options))
}

async function status(options: ClusterOptions): Promise<void> {
  const sample = await withControl(options, control => control.sample())
  const silent = sample.nodes.filter(node => node.status === undefined)
  if (silent.length === sample.nodes.length) {
    throw new RingsetError(silent[0]?.error ?? 'UNREACHABLE', 'no node of the cluster responds')
  }
  const picture = pictureOf(sample)
  if (options.json) printJson(picture.status)
  else for (const line of statusLines(picture, false)) print(line)
}
