import type { Command } from 'commander'
import {
  arbiterGroup,
  type ChangeReport,
  type PlacedReplica,
  ReplicaOperator,
  type TransferReport
} from '../../../src/operations/control/operators/replica-operator.ts'
import { type ClusterOptions, wholeNumber, withCluster, withExample } from '../../options.ts'
import { note, print, printJson } from '../../output/terminal.ts'
import { withControl } from '../../target.ts'

type ForcedOptions = ClusterOptions & { readonly force?: true }

const replicaNumber = wholeNumber(1, 255)
const forceText = 'proceed even if the group would then lose its majority with one zone'

export function configureRouter(command: Command): void {
  withExample(command, 'ringset router transfer s1', 'ringset router add s1 --node s1-d')
  configureTransfer(command)
  const add = command
    .command('add <set>')
    .description('add the waiting replica of a node as a learner (without a vote)')
    .requiredOption('--node <id>', 'node that has a router role of the set with `join: true`')
    .option('--force', forceText)
  withCluster(add, 'ringset router add s1 --node s1-d')
  add.action((set: string, options: ForcedOptions & { node: string }) =>
    run(options, operator => operator.add(set, options.node, options.force), reportAdded)
  )
  const promote = command
    .command('promote <set>')
    .description('make a learner a voter')
    .argument('<replica>', 'number of the replica', replicaNumber)
    .option('--force', forceText)
  withCluster(promote, 'ringset router promote s1 4')
  promote.action((set: string, replica: number, options: ForcedOptions) =>
    run(options, operator => operator.promote(set, replica, options.force), reportPromoted)
  )
  const remove = command
    .command('remove <set>')
    .description(
      'remove a replica from the group permanently; a leader first hands leadership over'
    )
    .argument('<replica>', 'number of the replica', replicaNumber)
  withCluster(remove, 'ringset router remove s1 1')
  remove.action((set: string, replica: number, options: ClusterOptions) =>
    run(options, operator => operator.remove(set, replica), reportRemoved)
  )
}

function configureTransfer(command: Command): void {
  const transfer = command
    .command('transfer [set]')
    .description('hand leadership of a router group, or of the arbiter group, to another replica')
    .option(
      '--to <replica>',
      'number of the new leader (default: chosen automatically)',
      replicaNumber
    )
    .option('--arbiters', 'use the arbiter group instead of a set')
  withCluster(transfer, 'ringset router transfer s1 --to 2', 'ringset router transfer --arbiters')
  transfer.action(
    (set: string | undefined, options: ClusterOptions & { to?: number; arbiters?: true }) => {
      if ((set === undefined) === (options.arbiters === undefined)) {
        transfer.error('name a set or use --arbiters')
      }
      const group = set ?? arbiterGroup
      return run(options, operator => operator.transfer(group, options.to), reportTransfer)
    }
  )
}

async function run<T>(
  options: ClusterOptions,
  work: (operator: ReplicaOperator) => Promise<T>,
  describe: (report: T) => void
): Promise<void> {
  const report = await withControl(options, control => work(new ReplicaOperator(control)))
  if (options.json) printJson(report)
  else describe(report)
}

function reportTransfer({ set, from, to, term, gapMs }: TransferReport): void {
  if (from.replica === to.replica)
    print(`${placeText(to)} is already the leader of ${set} (term ${term})`)
  else {
    const gap = `${gapMs.toFixed(1)} ms without a leader`
    print(`${set}: from ${placeText(from)} to ${placeText(to)}, term ${term}, ${gap}`)
  }
}

function reportAdded(report: ChangeReport): void {
  const done = report.changed ? 'is now a learner' : 'is already a learner'
  print(`${report.set}: ${placeText(report)} ${done}; ${membersText(report)}`)
  note(`next: ringset router promote ${report.set} ${report.replica}`)
}

function reportPromoted(report: ChangeReport): void {
  const done = report.changed ? 'is now a voter' : 'is already a voter'
  print(`${report.set}: ${placeText(report)} ${done}; ${membersText(report)}`)
}

function reportRemoved(report: ChangeReport): void {
  if (report.handOver !== null) reportTransfer(report.handOver)
  const done = report.changed ? 'was removed' : 'was already removed'
  print(`${report.set}: ${placeText(report)} ${done}; ${membersText(report)}`)
  note('remove its role from the configuration; its number cannot be reused')
}

function placeText({ replica, node }: PlacedReplica): string {
  return node === '' ? `replica ${replica}` : `replica ${replica} (${node})`
}

function membersText({ voters, learners }: ChangeReport): string {
  const rest = learners.length === 0 ? '' : `, learners ${learners.join(' ')}`
  return `voters ${voters.join(' ')}${rest}`
}
