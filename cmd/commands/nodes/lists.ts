/* `ringset node list` and `ringset set list`: one table of `ringset status` each. */

import { clusterStatus } from '@ringset/control/status'
import { type ClusterOptions, sampleOf, withCluster, withControl } from '@ringset/operations/cli'
import { durationText, print, printJson, tableLines } from '@ringset/operations/terminal'
import type { Command } from 'commander'

/**
 * @command node list: list the nodes, with their state and roles
 * @order 10
 * @json node list: `{nodes}`, as in `status`
 */
export function configureNodeList(command: Command): void {
  withCluster(command, 'ringset node list').action(async (options: ClusterOptions) => {
    const { nodes } = clusterStatus(await withControl(options, sampleOf))
    if (options.json) return printJson({ nodes })
    const rows = nodes.map(({ id, state, zone, controlAddress, version, uptimeMs, roles }) => {
      const uptime = uptimeMs > 0 ? durationText(uptimeMs) : ''
      return [id, state, zone, controlAddress, version, uptime, roles.join(', ')]
    })
    tableLines(['node', 'state', 'zone', 'address', 'version', 'uptime', 'roles'], rows).forEach(
      print
    )
  })
}

/**
 * @command set list: list the sets, with their leaders and gateways
 * @order 10
 * @json set list: `{sets}`, as in `status`
 */
export function configureSetList(command: Command): void {
  withCluster(command, 'ringset set list').action(async (options: ClusterOptions) => {
    const { sets } = clusterStatus(await withControl(options, sampleOf))
    if (options.json) return printJson({ sets })
    const rows = sets.map(({ id, state, slots, router, transfers }) => {
      const replicas = router.replicas.map(replica => `${replica.id}:${replica.node}`)
      const gateways = transfers.map(gateway => gateway.id)
      return [id, state, slots, router.leader ?? 'none', replicas.join(' '), gateways.join(' ')]
    })
    tableLines(['set', 'state', 'slots', 'leader', 'replicas', 'gateways'], rows).forEach(print)
  })
}
