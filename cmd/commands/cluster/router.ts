import { type ClusterOptions, withCluster, withExample } from '@ringset/operations/cli'
import { arbiterGroup } from '@ringset/operations/operators'
import type { Command } from 'commander'
import {
  addMemberCommands,
  changeReplicas,
  replicaNumber,
  reportHandOver
} from '../../replica-changes.ts'
import { configureCompare } from './compare-replicas.ts'

/**
 * @command set replica: add, promote or remove replicas of a set, or change its leader
 * @order 20
 */
export function configureRouter(command: Command): void {
  withExample(command, 'ringset set replica hand-over s1', 'ringset set replica add s1 --node s1-d')
  configureHandOver(command)
  addMemberCommands(command, 'router')
  configureCompare(command)
}

/** @json set replica hand-over: `{set, from: {replica, node}, to: {replica, node}, term, gapMs}` */
function configureHandOver(command: Command): void {
  const handOver = command
    .command('hand-over [set]')
    .alias('transfer')
    .description(
      'transfer leadership of a router group, or of the arbiter group, to another replica'
    )
    .option(
      '--replica <replica>',
      'number of the new leader (default: chosen automatically)',
      replicaNumber
    )
    .option('--arbiters', 'use the arbiter group instead of a set')
  withCluster(
    handOver,
    'ringset set replica hand-over s1 --replica 2',
    'ringset set replica hand-over --arbiters'
  )
  handOver.action(
    (set: string | undefined, options: ClusterOptions & { replica?: number; arbiters?: true }) => {
      if ((set === undefined) === (options.arbiters === undefined)) {
        handOver.error('specify a set or use --arbiters')
      }
      const group = set ?? arbiterGroup
      return changeReplicas(
        options,
        operator => operator.handOver(group, options.replica),
        reportHandOver
      )
    }
  )
}
