import { RingsetError } from '@ringset/base/errors.ts'
import { readSecrets } from '@ringset/control/config/secrets.ts'
import { clusterStatus } from '@ringset/control/interface/cluster-status.ts'
import type { ClusterStatus } from '@ringset/control/interface/views/cluster-views.ts'
import { consoleSecret } from '@ringset/net/clients/token.ts'
import { type ClusterOptions, withCluster } from '@ringset/operations/cli/options.ts'
import { sampleOf, withControl } from '@ringset/operations/cli/target.ts'
import { print, printJson } from '@ringset/operations/cli/terminal.ts'
import { isLaunched, openCluster } from '@ringset/operations/launch/launch.ts'
import type { RunningCluster } from '@ringset/operations/launch/running-cluster.ts'
import type { Command } from 'commander'
import { webAddresses } from '../../output/status-lines.ts'

export function configureConsole(command: Command): void {
  withCluster(command, 'ringset console')
  command.action(async (options: ClusterOptions) => {
    const { data, connect, json } = options
    const status = clusterStatus(await withControl(options, sampleOf))
    const local = connect === undefined && isLaunched(data) ? openCluster(data) : undefined
    local?.close()
    const links = consoleLinks(local, status)
    if (links.length === 0) throw new RingsetError('NO_ENTRY_POINT', 'no node serves the console')
    if (json) printJson({ links })
    else for (const link of links) print(link)
  })
}

/** The console's URLs. For an `up` cluster in demo mode, they contain the console secret. */
export function consoleLinks(local: RunningCluster | undefined, status: ClusterStatus): string[] {
  if (!status.entries.some(entry => entry.console)) return []
  const isDemo = local?.config.entry.signIn === 'demo'
  const fragment = isDemo ? `#secret=${consoleSecret(readSecrets(local.dataDirectory).secret)}` : ''
  return webAddresses(status).map(url => `${url.replace(/\/$/, '')}/console/${fragment}`)
}
