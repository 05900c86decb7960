import {
  type ChangeReport,
  type PlacedReplica,
  ReplicaOperator,
  type TransferReport
} from '../src/operations/operators/replica-operator.ts'
import { type ClusterOptions, wholeNumber } from './options.ts'
import { note, print, printJson } from './output/terminal.ts'
import { withControl } from './target.ts'

export type ForcedOptions = ClusterOptions & { readonly force?: true }

export const replicaNumber = wholeNumber(1, 255)
export const forceText = 'proceed even if the group would then lose its majority with one zone'

/**
 * The common part of `ringset router` and `ringset arbiter`: changes a group and prints the result.
 */
export async function changeReplicas<T>(
  options: ClusterOptions,
  work: (operator: ReplicaOperator) => Promise<T>,
  describe: (report: T) => void
): Promise<void> {
  const report = await withControl(options, control => work(new ReplicaOperator(control)))
  if (options.json) printJson(report)
  else describe(report)
}

export function reportTransfer({ set, from, to, term, gapMs }: TransferReport): void {
  if (from.replica === to.replica)
    print(`${placeText(to)} is already the leader of ${set} (term ${term})`)
  else {
    const gap = `${gapMs.toFixed(1)} ms without a leader`
    print(`${set}: from ${placeText(from)} to ${placeText(to)}, term ${term}, ${gap}`)
  }
}

export function reportAdded(report: ChangeReport): void {
  const done = report.changed ? 'is now a learner' : 'is already a learner'
  print(`${report.set}: ${placeText(report)} ${done}; ${membersText(report)}`)
  const command = report.set === 'arbiter' ? 'arbiter promote' : `router promote ${report.set}`
  note(`next: ringset ${command} ${report.replica}`)
}

export function reportPromoted(report: ChangeReport): void {
  const done = report.changed ? 'is now a voter' : 'is already a voter'
  print(`${report.set}: ${placeText(report)} ${done}; ${membersText(report)}`)
}

export function reportRemoved(report: ChangeReport): void {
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
