import type { Command } from 'commander'
import { arbiterGroup } from '../../../src/operations/operators/replica-operator.ts'
import { type ClusterOptions, withCluster, withExample } from '../../options.ts'
import {
  changeReplicas,
  type ForcedOptions,
  forceText,
  replicaNumber,
  reportAdded,
  reportPromoted,
  reportRemoved,
  reportTransfer
} from '../../replica-changes.ts'

export function configureRouter(command: Command): void {
  withExample(command, 'ringset router hand-over s1', 'ringset router add s1 --node s1-d')
  configureHandOver(command)
  const add = command
    .command('add <set>')
    .description('add the waiting replica of a node as a learner (without a vote)')
    .requiredOption('--node <id>', 'node that has a router role of the set with `join: true`')
    .option('--force', forceText)
  withCluster(add, 'ringset router add s1 --node s1-d')
  add.action((set: string, options: ForcedOptions & { node: string }) =>
    changeReplicas(options, operator => operator.add(set, options.node, options.force), reportAdded)
  )
  const promote = command
    .command('promote <set>')
    .description('make a learner a voter')
    .argument('<replica>', 'number of the replica', replicaNumber)
    .option('--force', forceText)
  withCluster(promote, 'ringset router promote s1 4')
  promote.action((set: string, replica: number, options: ForcedOptions) =>
    changeReplicas(
      options,
      operator => operator.promote(set, replica, options.force),
      reportPromoted
    )
  )
  const remove = command
    .command('remove <set>')
    .description(
      'remove a replica from the group permanently; a leader first hands leadership over'
    )
    .argument('<replica>', 'number of the replica', replicaNumber)
  withCluster(remove, 'ringset router remove s1 1')
  remove.action((set: string, replica: number, options: ClusterOptions) =>
    changeReplicas(options, operator => operator.remove(set, replica), reportRemoved)
  )
}

function configureHandOver(command: Command): void {
  const handOver = command
    .command('hand-over [set]')
    .alias('transfer')
    .description('hand leadership of a router group, or of the arbiter group, to another replica')
    .option(
      '--to <replica>',
      'number of the new leader (default: chosen automatically)',
      replicaNumber
    )
    .option('--arbiters', 'use the arbiter group instead of a set')
  withCluster(handOver, 'ringset router hand-over s1 --to 2', 'ringset router hand-over --arbiters')
  handOver.action(
    (set: string | undefined, options: ClusterOptions & { to?: number; arbiters?: true }) => {
      if ((set === undefined) === (options.arbiters === undefined)) {
        handOver.error('name a set or use --arbiters')
      }
      const group = set ?? arbiterGroup
      return changeReplicas(
        options,
        operator => operator.handOver(group, options.to),
        reportTransfer
      )
    }
  )
}
