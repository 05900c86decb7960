import { RingsetError } from '@ringset/core/base/errors.ts'
import { type ClusterOptions, withCluster, withExample } from '@ringset/operations/cli/options.ts'
import { sampleOf, withControl } from '@ringset/operations/cli/target.ts'
import { note, print, printJson, tableLines } from '@ringset/operations/cli/terminal.ts'
import {
  type ArbiterRecoveryPlan,
  planArbiterRecovery,
  recoverArbiters
} from '@ringset/operations/operators/arbiter-recovery.ts'
import type { ClusterControl } from '@ringset/server/services/control/cluster-control.ts'
import { clusterStatus } from '@ringset/server/services/control/cluster-status.ts'
import type { Command } from 'commander'
import { addMemberCommands } from '../../replica-changes.ts'

interface RecoverOptions extends ClusterOptions {
  readonly from?: string
  readonly acceptLoss?: true
}

export function configureArbiter(command: Command): void {
  withExample(command, 'ringset arbiter list', 'ringset arbiter add --node m4')
  const list = command.command('list').description('show the arbiters and their progress')
  withCluster(list, 'ringset arbiter list')
  list.action((options: ClusterOptions) => withControl(options, control => show(control, options)))
  addMemberCommands(command, 'arbiter')
  const recovery = command
    .command('recover')
    .description('continue after the permanent loss of a majority of the arbiters')
    .option('--from <node>', 'node of the arbiter that continues (default: has the most data)')
    .option('--accept-loss', 'recover; without it, only show what would happen')
  withCluster(recovery, 'ringset arbiter recover', 'ringset arbiter recover --accept-loss')
  recovery.action((options: RecoverOptions) =>
    withControl(options, control => recover(control, options))
  )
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

async function recover(control: ClusterControl, options: RecoverOptions): Promise<void> {
  const plan = planArbiterRecovery(await sampleOf(control), options.from)
  const { source, arbiters, silent, table } = plan
  if (!options.acceptLoss) {
    if (options.json) printJson({ source, arbiters, silent, epoch: table.epoch })
    else planLines(plan).forEach(print)
    const text = 'nothing was changed: the recovery of the arbiters needs --accept-loss'
    throw new RingsetError('LOSS_NOT_ACCEPTED', text)
  }
  const report = await recoverArbiters(control, plan)
  const { epoch, voters, learners } = report
  if (options.json) printJson({ source, arbiters, silent, ...report })
  else print(`the arbiters continue at epoch ${epoch}; voters ${voters.join(' ')}`)
  for (const replica of learners) note(`next: ringset arbiter promote ${replica}`)
  if (voters.length + learners.length < 3) note('next: add arbiters with `ringset arbiter add`')
}

function planLines({ source, arbiters, silent, table }: ArbiterRecoveryPlan): string[] {
  const rows = arbiters.map(({ replica, node, epoch, fate }) => {
    const log = epoch === null ? 'unreachable' : epoch === 0 ? 'no table' : `epoch ${epoch}`
    return [replica, node, log, fate]
  })
  const losses = [`- Changes of the routing table after epoch ${table.epoch}. No message is lost.`]
  if (source === 'sets') {
    losses.push(
      '- The names of removed sets, and the numbers of removed replicas: never use them again.'
    )
  }
  if (silent.length > 0) {
    losses.push(
      `- These nodes do not respond: ${silent.join(', ')}. Start those that still have their data, because they may have a newer table. Switch the other machines off.`
    )
  }
  return [
    `With --accept-loss the arbiters continue from the routing table of epoch ${table.epoch}.`,
    '',
    ...tableLines(['arbiter', 'node', 'log', ''], rows),
    '',
    'Possible loss:',
    ...losses
  ]
}
