import type { Command } from 'commander'
import { RingsetError } from '../../../src/base/errors.ts'
import { readSecrets } from '../../../src/config/secrets.ts'
import { consoleSecret } from '../../../src/net/clients/token.ts'
import { openCluster } from '../../../src/operations/launch/launch.ts'
import type { RunningCluster } from '../../../src/operations/launch/running-cluster.ts'
import { type ClusterStatus, clusterStatus } from '../../../src/services/control/cluster-status.ts'
import {
  type DataOptions,
  type JsonOptions,
  withData,
  withExample,
  withJson
} from '../../options.ts'
import { webAddresses } from '../../output/status-lines.ts'
import { print, printJson } from '../../output/terminal.ts'

export function configureConsole(command: Command): void {
  withExample(withJson(withData(command)), 'ringset console')
  command.action(async ({ data, json }: DataOptions & JsonOptions) => {
    const cluster = openCluster(data)
    const sample = await cluster.control.sample().finally(() => cluster.close())
    const links = consoleLinks(cluster, clusterStatus(sample))
    if (links.length === 0) throw new RingsetError('NO_ENTRY_POINT', 'no node serves the console')
    if (json) printJson({ links })
    else for (const link of links) print(link)
  })
}

/** In demo mode, they contain the secret of the console. */
export function consoleLinks(
  { config, dataDirectory }: RunningCluster,
  status: ClusterStatus
): string[] {
  if (!status.entries.some(entry => entry.console)) return []
  const isDemo = config.entry.signIn === 'demo'
  const fragment = isDemo ? `#secret=${consoleSecret(readSecrets(dataDirectory).secret)}` : ''
  return webAddresses(status).map(url => `${url.replace(/\/$/, '')}/console/${fragment}`)
}
