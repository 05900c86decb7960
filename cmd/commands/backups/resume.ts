import { counted } from '@ringset/core/base/counted.ts'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { type ClusterOptions, withCluster } from '@ringset/operations/cli/options.ts'
import { withControl } from '@ringset/operations/cli/target.ts'
import { note, print, printJson, tableLines } from '@ringset/operations/cli/terminal.ts'
import { ResumeOperator, type ResumePlan } from '@ringset/operations/operators/resume-operator.ts'
import type { GroupPlan } from '@ringset/operations/operators/resume-plan.ts'
import { slotsText } from '@ringset/operations/operators/slot-list.ts'
import type { ClusterControl } from '@ringset/server/services/control/cluster-control.ts'
import {
  type Copy,
  messagesOf,
  nodesWith,
  stoppedText
} from '@ringset/server/services/control/histories.ts'
import type { Command } from 'commander'
import { undoneRemovals } from '../../recover-set.ts'

interface ResumeOptions extends ClusterOptions {
  readonly from?: string
  readonly yes?: true
  readonly acceptLoss?: true
}

export function configureResume(command: Command): void {
  command
    .option(
      '--from <nodes>',
      'nodes whose history continues, with commas; SET=NODE or arbiters=NODE for one group (default: the history that has all messages)'
    )
    .option('--yes', 'resume if no data is known to be lost; without it, only show the plan')
    .option('--accept-loss', 'resume although data is lost')
  withCluster(command, 'ringset resume', 'ringset resume --from m3 --accept-loss')
  command.action((options: ResumeOptions) =>
    withControl(options, control => resume(control, options))
  )
}

async function resume(control: ClusterControl, options: ResumeOptions): Promise<void> {
  const operator = new ResumeOperator(control)
  const from = options.from?.split(',') ?? []
  let plan = await operator.plan(from)
  const groups = plan.groups.map(summaryOf)
  const refusal = refusalOf(plan, options)
  if (!options.json) planLines(plan).forEach(print)
  else if (refusal !== undefined) printJson({ groups, isResumed: false })
  if (refusal !== undefined) throw refusal
  const [first, ...sets] = plan.groups
  if (first?.group.set === '') {
    for (const replica of await operator.resumeArbiters(first, plan.table)) {
      note(`when arbiter ${replica} runs again: ringset arbiter promote ${replica}`)
    }
    // The chosen arbiter may have another routing table than the one on which the plan was based.
    plan = await operator.plan(from)
    if (lossOf(plan.groups) !== lossOf(sets)) throw planChanged('the arbiters continue')
  }
  if (plan.groups.length > 0) await operator.resumeSets(plan)
  let lastText = ''
  const setIds = plan.groups.map(({ group }) => group.set)
  const isServing = await operator.untilServing(setIds, text => {
    if (text !== lastText) note(text)
    lastText = text
  })
  if (!isServing) throw planChanged('a set has stopped during the resumption')
  if (options.json) printJson({ groups, isResumed: groups.length > 0 })
  else if (groups.length > 0) print(`resumed: ${groups.map(({ set }) => nameOf(set)).join(', ')}`)
  else print('no running group waits to be resumed')
  if (!options.json && (await control.sample()).table?.closure) {
    print('Users are kept out until you run `ringset open`.')
  }
}

function refusalOf(
  { groups, table }: ResumePlan,
  options: ResumeOptions
): RingsetError | undefined {
  for (const { group, silent } of groups) {
    const { routers = [] } = table.sets.find(({ id }) => id === group.set) ?? {}
    const voters = routers.filter(({ role }) => role === 'voter')
    const down = voters.filter(({ nodeId }) => silent.includes(nodeId))
    if (down.length > 0 && 2 * down.length >= voters.length) {
      const text = `set ${group.set} needs a majority of its replicas: start ${silent.join(', ')}, with empty folders if theirs are lost`
      return new RingsetError('REPLICA_DOWN', text)
    }
    if (group.heads.length === 0) {
      return new RingsetError('NO_SURVIVOR', `all copies of ${nameOf(group.set)} are damaged`)
    }
  }
  const undecided = groups.flatMap(({ group, chosen }) => (chosen ? [] : nameOf(group.set)))
  if (undecided.length > 0) {
    return new RingsetError(
      'HISTORIES_DIVERGED',
      `nothing was changed: choose a history of ${undecided.join(', ')}`
    )
  }
  if (groups.length === 0 || options.acceptLoss) return undefined
  if (groups.some(({ isComplete }) => !isComplete)) {
    return new RingsetError(
      'LOSS_NOT_ACCEPTED',
      'nothing was changed: this plan needs --accept-loss'
    )
  }
  return options.yes
    ? undefined
    : new RingsetError('PLAN_UNCONFIRMED', 'nothing was changed: this plan needs --yes')
}

function planChanged(done: string): RingsetError {
  return new RingsetError(
    'LOSS_NOT_ACCEPTED',
    `${done}, and the plan has changed: read the new one with \`ringset resume\``
  )
}

/** What the operator has agreed to, in a form that can be compared. */
function lossOf(plans: readonly GroupPlan[]): string {
  return JSON.stringify(
    plans.map(({ group, chosen, missingSlots }) => [
      group.set,
      chosen && nodesWith(group, chosen),
      missingSlots
    ])
  )
}

function summaryOf({ group, chosen, ...loss }: GroupPlan) {
  const copies = group.copies.map(copy => {
    const { replica, lastIndex } = copy.raft
    return {
      replica,
      node: copy.node.nodeId,
      lastIndex,
      messages: messagesOf(copy),
      state: stateOf(copy)
    }
  })
  const { set, cause } = group
  return {
    set,
    cause,
    text: stoppedText(group),
    copies,
    chosen: chosen?.node.nodeId ?? null,
    ...loss
  }
}

function planLines({ groups }: ResumePlan): string[] {
  const isDecided = groups.every(({ chosen }) => chosen !== undefined)
  const lines = groups.flatMap(plan => {
    const { set, text, copies, chosen } = summaryOf(plan)
    const rows = copies.map(({ replica, node, lastIndex, messages, state }) => {
      return [
        replica,
        node,
        lastIndex,
        set === '' ? '' : messages,
        node === chosen ? 'continues' : state
      ]
    })
    const table = tableLines(
      ['replica', 'node', 'last entry', set === '' ? '' : 'messages', ''],
      rows
    )
    return [text, ...table, ...(isDecided ? lossTexts(plan) : []).map(loss => `- ${loss}`), '']
  })
  const sets = groups.filter(({ group }) => group.set !== '')
  if (!isDecided || sets.length === 0) return lines
  return [
    ...lines,
    'The chosen histories replace all others. First copy the folders of all nodes for `ringset open --newer`: the merge can also undo recalls and removals of a chosen history.',
    'Conversations continue after a break, devices load them again, and scheduled messages wait for confirmation.',
    ...(sets.every(({ isComplete }) => isComplete) ? [] : [undoneRemovals])
  ]
}

function lossTexts(plan: GroupPlan): string[] {
  const { group, chosen, silent, lackingMessages, missingSlots, returningSlots } = plan
  if (plan.isComplete) return ['This copy has all that the others and the witnesses know.']
  const uncopied = chosen?.router?.fence?.uncopied ?? 0
  return [
    lackingMessages > 0 &&
      `It lacks at least ${counted(lackingMessages, 'acknowledged message')}. Those that another set has a copy of are kept; the rest are lost${uncopied > 0 ? ` (at least ${uncopied})` : ''}.`,
    group.set === ''
      ? 'Changes of settings, keys and routing that it lacks are lost.'
      : 'Other changes that it lacks are lost, such as read positions, accounts and files.',
    missingSlots.length > 0 &&
      `It lacks ${counted(missingSlots.length, 'slot')}: ${slotsText(missingSlots)}. Everything of their users and groups is lost, except for copies in other sets. To keep it, restore a backup instead.`,
    returningSlots.length > 0 && `These slots return to the set: ${slotsText(returningSlots)}.`,
    silent.length > 0 &&
      `These nodes do not respond, and may have more: ${silent.join(', ')}. Their data is replaced when they start, unless it has been resumed too.`
  ].filter(text => text !== false)
}

function stateOf({ raft, lineage, router }: Copy): string {
  if (raft.damaged) return 'damaged'
  if (router?.fence !== undefined) return 'fenced'
  if (lineage.rivals.length > 0) return 'halted'
  return lineage.needsHealing ? 'has lost data' : ''
}

const nameOf = (set: string): string => (set === '' ? 'the arbiters' : `set ${set}`)
