import {
  type DataOptions,
  type JsonOptions,
  withExample,
  withFoundData,
  withJson
} from '@ringset/operations/cli'
import { openCluster } from '@ringset/operations/launch'
import { exitCodes, print, printJson, StopSignals } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { stopText } from '../../output/stop-text.ts'

/**
 * @command down: stop the local cluster
 * @order 20
 * @json down: `{cluster, stopped: [{id, pid, how, ms}]}`
 */
export function configureDown(command: Command): void {
  withExample(withJson(withFoundData(command)), 'ringset down')
  command.action((options: DataOptions & JsonOptions) => down(options))
}

async function down({ data, json }: DataOptions & JsonOptions): Promise<void> {
  using cluster = openCluster(data)
  // Catch Ctrl-C and a closed output pipe, so that they cannot leave half of the cluster running.
  using signals = new StopSignals({ exitsOnHurry: false })
  const stopped = await cluster.stopAll({
    hurry: signals.hurry,
    onStopped: report => {
      if (!json) print(stopText(report))
    }
  })
  if (stopped.some(({ how }) => how === 'stuck')) process.exitCode = exitCodes.refused
  if (json) printJson({ cluster: cluster.config.cluster.name, stopped })
}
