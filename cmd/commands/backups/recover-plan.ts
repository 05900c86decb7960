import { counted } from '@ringset/base'
import { type Copy, isEmpty, messagesOf, stoppedText } from '@ringset/control/status'
import { slotsText } from '@ringset/operations/operators'
import { type ArbiterRecoveryPlan, isDamaged, type RepairPlan } from '@ringset/operations/recovery'
import type { ResumePlan } from '@ringset/operations/repair-steps'
import { tableLines } from '@ringset/operations/terminal'

const notExported = 'Recalled, erased and disappearing messages are not exported.'

/** The plan of `ringset recover` for `--json`. */
export function planReport(plan: RepairPlan, exportFile: string | undefined, replay?: object) {
  const { arbiters, resumed, retired, dropped } = plan
  return {
    atRisk: risksOf(plan),
    abandoned: plan.abandoned,
    arbiters: arbiters && { source: arbiters.source, replicas: arbiters.arbiters },
    resumed: resumed.map(summaryOf),
    retired: retired.map(summaryOf),
    droppedMessages: dropped.length,
    exportedMessages: dropped.filter(({ mayExport }) => mayExport).length,
    exportFile,
    replay
  }
}

/** The plan of `ringset recover` as text. */
export function planLines(plan: RepairPlan, exportFile: string | undefined): string[] {
  const { arbiters, resumed, retired, undecided, abandoned } = plan
  const lines = [
    ...worstCaseLines(plan),
    ...(isDamaged(plan) ? [] : ['No group is damaged.']),
    ...plan.learners.map(id => `Arbiter ${id} becomes a voter.`),
    ...(arbiters ? arbiterLines(arbiters) : []),
    ...resumed.flatMap(one => [
      ...groupLines(one),
      ...(undecided.length > 0 ? [''] : lossLines(one))
    ]),
    ...retired.flatMap(one => [...groupLines(one), ...retiredLines(one)])
  ]
  const hasSets = retired.length > 0 || resumed.some(({ group }) => group.set !== '')
  const { droppedMessages, exportedMessages } = planReport(plan, exportFile)
  if (abandoned.length > 0) {
    const places = abandoned.map(({ set, node }) => `set ${set} on ${node}`).join(', ')
    return [
      ...lines,
      `The abandoned replicas of ${places} have ${counted(droppedMessages, 'message')} that the cluster lacks.`,
      ...bullets(
        exportedMessages > 0 && `This command exports ${exportedMessages} to ${exportFile}`,
        exportedMessages < droppedMessages && notExported,
        'Histories are never merged, so users do not get these messages back.'
      )
    ]
  }
  if (undecided.length > 0 || !hasSets) return lines
  return [
    ...lines,
    droppedMessages > 0
      ? `The repair drops ${counted(droppedMessages, 'conflicting message')}.`
      : 'The nodes that respond have no message to export.',
    ...bullets(
      exportedMessages > 0 && `It first exports ${exportedMessages} to ${exportFile}`,
      exportedMessages < droppedMessages && notExported,
      'Conversations continue after a break, and affected devices reload them.',
      'Scheduled messages wait until their authors confirm them.'
    )
  ]
}

/**
 * The sets that may lose acknowledged messages. Only messages after `afterMs` are at risk. It is
 * null if no such time is known.
 */
function risksOf({ resumed, retired, newestAtMs }: RepairPlan) {
  return [...resumed, ...retired].flatMap(
    ({ group: { set, cause }, chosen, isComplete, silent }) => {
      if (set === '' || isComplete) return []
      // A copy that has rolled back may have continued since, so its last entry is not a bound.
      const isPrefix =
        chosen && !chosen.raft.damaged && (cause === 'unreachable' || cause === 'minority')
      const afterMs = isPrefix ? (chosen.router?.appliedAtMs ?? newestAtMs.get(set)) : undefined
      return { set, afterMs: afterMs ?? null, isEmpty: !!chosen && isEmpty(chosen), silent }
    }
  )
}

function worstCaseLines(plan: RepairPlan): string[] {
  const risks = risksOf(plan)
  if (risks.length === 0) return []
  const silent = [...new Set(risks.flatMap(risk => risk.silent))].join(', ')
  return [
    'ACKNOWLEDGED MESSAGES MAY BE LOST. In the worst case:',
    ...bullets(
      ...risks.map(({ set, afterMs, isEmpty }) => {
        if (isEmpty)
          return `Set ${set} loses all its accounts, bans and messages, except for conversations that another set has too. Restore a backup to keep them.`
        return afterMs === null
          ? `Set ${set} loses all that it accepted outside the chosen history, since the time at which its data was copied or damaged.`
          : `Set ${set} loses all that it accepted after ${new Date(afterMs).toISOString()}.`
      }),
      silent !== '' &&
        `Only ${silent} can tell how much that is. If they are merely cut off from here, they may still be serving users: repair the network instead.`
    )
  ]
}

function bullets(...texts: (string | false)[]): string[] {
  return [...texts.flatMap(text => (text ? `- ${text}` : [])), '']
}

function summaryOf({ group, chosen, ...loss }: ResumePlan) {
  const copies = group.copies.map(copy => ({
    replica: copy.raft.replica,
    node: copy.node.nodeId,
    lastIndex: copy.raft.lastIndex,
    messages: messagesOf(copy),
    state: copy === chosen ? 'continues' : stateOf(copy)
  }))
  const { set, cause } = group
  return { set, cause, copies, chosen: chosen?.node.nodeId ?? null, ...loss }
}

function stateOf({ raft, lineage, router }: Copy): string {
  if (raft.damaged) return 'damaged'
  if (router?.fence !== undefined) return 'fenced'
  if (lineage.rivals.length > 0) return 'halted'
  return lineage.needsHealing ? 'has lost data' : ''
}

function groupLines(plan: ResumePlan): string[] {
  const isSet = plan.group.set !== ''
  const rows = summaryOf(plan).copies.map(({ replica, node, lastIndex, messages, state }) => {
    return [replica, node, lastIndex, isSet ? messages : '', state]
  })
  return [
    stoppedText(plan.group),
    ...tableLines(['replica', 'node', 'last entry', isSet ? 'messages' : '', ''], rows)
  ]
}

function lossLines(plan: ResumePlan): string[] {
  const { group, silent, removed, lackingMessages, missingSlots, returningSlots } = plan
  if (plan.isComplete) return bullets('The chosen replica has everything that other nodes know of.')
  return bullets(
    lackingMessages > 0 &&
      `The chosen history lacks at least ${counted(lackingMessages, 'acknowledged message')}. Missing messages are kept only if another set has a copy that continues the chosen history.`,
    group.set === ''
      ? 'Changes of settings, keys and routing that the chosen history lacks are lost.'
      : 'Changes that the chosen history lacks are lost, such as new accounts and attachments.',
    missingText(missingSlots),
    returningSlots.length > 0 && `These slots return to the set: ${slotsText(returningSlots)}.`,
    removed.length > 0 &&
      `${removalText(silent)} Afterwards, \`ringset doctor\` says how to replace them.`
  )
}

function retiredLines({ chosen, silent, missingSlots }: ResumePlan): string[] {
  const { nodeId } = chosen!.node
  return bullets(
    `The data on ${nodeId} moves to other sets. The set is removed, and its name cannot be reused.`,
    `Messages and other changes that neither ${nodeId} nor another set has are lost.`,
    chosen!.raft.damaged && `${nodeId} is damaged: some of its data is missing.`,
    missingText(missingSlots),
    silent.length > 0 && removalText(silent)
  )
}

function arbiterLines({ source, arbiters, silent, table }: ArbiterRecoveryPlan): string[] {
  const rows = arbiters.map(({ replica, node, epoch, fate }) => {
    return [replica, node, epoch ?? 'unreachable', fate]
  })
  const removed = arbiters.flatMap(({ node, fate }) => (fate === 'removed' ? node : []))
  return [
    'the arbiters have lost their majority',
    ...tableLines(['arbiter', 'node', 'epoch', ''], rows),
    ...bullets(
      `Changes of settings, keys and routing after epoch ${table.epoch} are lost.`,
      silent.length > 0 && `These nodes may have a newer routing table: ${silent.join(', ')}.`,
      source === 'sets' &&
        'The names of removed sets and the numbers of removed replicas are forgotten: do not reuse them.',
      removed.length > 0 &&
        `${removalText(removed)} Afterwards, \`ringset doctor\` says how to replace them.`
    )
  ]
}

function removalText(nodes: readonly string[]): string {
  return `The replicas on ${nodes.join(', ')} are not responding and will be removed permanently. If they still have their data, start them instead: then nothing is lost. Otherwise switch their machines off first.`
}

function missingText(slots: readonly number[]): string | false {
  return (
    slots.length > 0 &&
    `The data is missing ${counted(slots.length, 'slot')}: ${slotsText(slots)}. All data of their users and groups is lost, except for copies in other sets. To keep it, restore a backup instead.`
  )
}
