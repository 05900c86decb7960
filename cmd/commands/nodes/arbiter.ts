import type { ClusterControl } from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'
import {
  type ClusterOptions,
  sampleOf,
  withCluster,
  withControl,
  withExample
} from '@ringset/operations/cli'
import { note, print, printJson, tableLines } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { addMemberCommands } from '../../replica-changes.ts'

/**
 * @command node arbiter: list, add, promote or remove arbiters
 * @order 90
 * @json node arbiter list: `{leader, term, commit, arbiters: [{id, node, address, role, voter,
 * match, applied, epoch}]}`
 */
export function configureArbiter(command: Command): void {
  withExample(command, 'ringset node arbiter list', 'ringset node arbiter add --node m4')
  const list = command.command('list').description('show the arbiters and their progress')
  withCluster(list, 'ringset node arbiter list')
  list.action((options: ClusterOptions) => withControl(options, control => show(control, options)))
  addMemberCommands(command, 'arbiter')
}

async function show(control: ClusterControl, { json }: ClusterOptions): Promise<void> {
  const sample = await sampleOf(control)
  const { leader, term, commit, replicas } = clusterStatus(sample).arbiter
  const arbiters = replicas.map(replica => {
    const entry = sample.table?.arbiters.find(({ replicaId }) => replicaId === replica.id)
    const status = sample.nodes.find(({ id }) => id === replica.node)?.status
    const address = entry?.address ?? status?.peerAddress ?? ''
    return { ...replica, address, epoch: status?.arbiters[0]?.epoch ?? 0 }
  })
  if (json) {
    printJson({ leader, term, commit, arbiters })
    return
  }
  const rows = arbiters.map(({ id, node, address, role, isolated, voter, match, epoch }) => {
    const outside = role === 'waiting' || role === 'removed'
    const behind = leader === null || outside ? '' : Math.max(0, commit - match)
    const state = isolated ? 'isolated' : role
    return [id, node, address, state, voter ? 'yes' : 'no', behind, epoch || '']
  })
  tableLines(['arbiter', 'node', 'address', 'state', 'votes', 'behind', 'epoch'], rows).forEach(
    print
  )
  if (leader === null) note('the arbiters have no leader, so the routing table cannot change')
}
