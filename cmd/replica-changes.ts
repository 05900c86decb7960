import { RingsetError } from '@ringset/base'
import { weakenedByRemoval } from '@ringset/control/health'
import {
  type ClusterOptions,
  inMaintenance,
  wholeNumber,
  withCluster,
  withControl
} from '@ringset/operations/cli'
import {
  arbiterGroup,
  type ChangeReport,
  type HandOverReport,
  type PlacedReplica,
  ReplicaOperator
} from '@ringset/operations/operators'
import { destructive, note, print, printJson } from '@ringset/operations/terminal'
import type { Command } from 'commander'

type ForcedOptions = ClusterOptions & { readonly force?: true; readonly acceptRisk?: true }

export const replicaNumber = wholeNumber(1, 255)
const forceText =
  'proceed even if a single zone failure would then cost the Raft group its majority'

/**
 * Adds `add`, `promote` and `remove` to `ringset set replica`, or to `ringset node arbiter`.
 * @json node arbiter add, node arbiter promote, node arbiter remove: as `set replica add`, where
 * `set` is `arbiter`
 * @json set replica add, set replica promote, set replica remove: `{set, replica, node, changed,
 * voters, learners, handOver}`
 */
export function addMemberCommands(parent: Command, role: 'router' | 'arbiter'): void {
  const isRouter = role === 'router'
  const subcommand = (name: string, about: string, example: string): Command => {
    const command = parent.command(isRouter ? `${name} <set>` : name).description(about)
    if (name !== 'add') command.argument('<replica>', 'number of the replica', replicaNumber)
    if (name !== 'remove') command.option('--force', forceText)
    return withCluster(
      command,
      `ringset ${isRouter ? 'set replica' : 'node arbiter'} ${name} ${isRouter ? 's1 ' : ''}${example}`
    )
  }
  const given = (command: Command) => ({
    set: isRouter ? command.args[0]! : arbiterGroup,
    replica: command.processedArgs.at(-1) as number,
    options: command.opts<ForcedOptions & { node: string }>()
  })
  const add = subcommand('add', "add a node's waiting replica as a learner", '--node m4')
  add.requiredOption('--node <id>', `node that has such a ${role} role with \`join: true\``)
  add.action(() => {
    const { set, options } = given(add)
    return changeMembers(options, group => group.add(set, options.node, options.force), reportAdded)
  })
  const promote = subcommand('promote', 'make a learner a voter', '4').action(() => {
    const { set, replica, options } = given(promote)
    return changeMembers(
      options,
      group => group.promote(set, replica, options.force),
      reportPromoted
    )
  })
  const about = 'remove a replica permanently; a leader first transfers leadership'
  const remove = subcommand('remove', about, '1')
  remove.option('--accept-risk', 'in a deployment: proceed even if this weakens a guarantee')
  destructive(remove, (...words) => `This removes ${role} replica ${words.join('/')} permanently.`)
  remove.action(async () => {
    const { set, replica, options } = given(remove)
    if (!options.acceptRisk) {
      const sample = await withControl(options, control => control.sample())
      const [weakened] = weakenedByRemoval(sample, set, replica)
      if (weakened)
        throw new RingsetError('PROMISE_WEAKENED', `this change weakens a guarantee: ${weakened}`)
    }
    return changeMembers(options, group => group.remove(set, replica), reportRemoved)
  })
}

/** Unlike a leader change, a membership change needs the maintenance lease. */
const changeMembers: typeof changeReplicas = (options, work, describe) =>
  withControl(options, control =>
    inMaintenance(control, 'a replica change', {}, () => changeReplicas(options, work, describe))
  )

/** Changes a group and prints the result. */
export async function changeReplicas<T>(
  options: ClusterOptions,
  work: (operator: ReplicaOperator) => Promise<T>,
  describe: (report: T) => void
): Promise<void> {
  const report = await withControl(options, control => work(new ReplicaOperator(control)))
  if (options.json) printJson(report)
  else describe(report)
}

export function reportHandOver({ set, from, to, term, gapMs }: HandOverReport): void {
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
  const { set, replica } = report
  if (set === 'arbiter') note(`next: ringset node arbiter promote ${replica}`)
  else note(`next: ringset set replica promote ${set} ${replica}`)
}

function reportPromoted(report: ChangeReport): void {
  const done = report.changed ? 'is now a voter' : 'is already a voter'
  print(`${report.set}: ${placeText(report)} ${done}; ${membersText(report)}`)
}

function reportRemoved(report: ChangeReport): void {
  if (report.handOver !== null) reportHandOver(report.handOver)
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
