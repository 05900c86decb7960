import { RingsetError } from '@ringset/base'
import { readSecrets } from '@ringset/control/config'
import { type ClusterStatus, clusterStatus } from '@ringset/control/status'
import { consoleSecret } from '@ringset/net'
import { type ClusterOptions, sampleOf, withCluster, withControl } from '@ringset/operations/cli'
import { isLaunched, openCluster, type RunningCluster } from '@ringset/operations/launch'
import { print, printJson } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { webAddresses } from '../../output/status-lines.ts'

/**
 * @command console: print the links to the web console
 * @order 50
 * @json console: `{links}`
 */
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
