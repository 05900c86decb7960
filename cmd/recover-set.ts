import { counted } from '@ringset/core/base/counted.ts'
import { RingsetError } from '@ringset/core/base/errors.ts'
import type { JsonOptions } from '@ringset/operations/cli/options.ts'
import { note, print, printJson, tableLines } from '@ringset/operations/cli/terminal.ts'
import type { PlannedMove } from '@ringset/operations/operators/move-sizes.ts'
import {
  isBeyond,
  type LogEnd,
  type RecoveryPlan
} from '@ringset/operations/operators/set-recovery.ts'
import { slotsText } from '@ringset/operations/operators/slot-list.ts'
import { leaveCluster, nodesToStop, type SetScene } from './leave-set.ts'

export interface RecoverOptions extends JsonOptions {
  readonly from?: number
  readonly acceptLoss?: true
}

export const undoneRemovals =
  'Bans, erasures, and changes of guests, roles and passwords that the data lacks are undone. So the users of these slots are kept out until you run `ringset open`, which repeats the revocations that survive elsewhere.'
const folders =
  'never start them again, but keep their folders: they may hold data that the other sets lack'

/**
 * Removes a set that has lost its majority, or is fenced. The other sets read its data from one
 * replica and from their copies. Throws LOSS_NOT_ACCEPTED after printing the possible loss, and the
 * errors of `planRecovery`.
 */
export async function recoverSet(
  scene: SetScene,
  id: string,
  options: RecoverOptions
): Promise<void> {
  const { from, acceptLoss, json } = options
  const { target, operator, slowOperator, work } = scene
  const startMs = performance.now()
  const known = (await operator.table()).sets.some(set => set.id === id)
  const leftOver = target.local?.config.sets.some(set => set.id === id) ?? false
  if (!known && leftOver && acceptLoss) {
    const again = `ringset set recover ${id} --accept-loss`
    return leaveCluster(scene, id, { startMs, again, carried: undefined, folders }, options)
  }
  work.onWait?.(`reading the state of the routers of ${id}`)
  const plan = await operator.planRecovery(id, from)
  const { survivor, others, missingSlots } = plan
  if (!acceptLoss) {
    const nodes = nodesToStop(scene, id)
    scene.endProgress()
    if (json) printJson({ ...plan, nodes })
    else for (const line of recoveryLines(plan, nodes)) print(line)
    const text = `nothing was changed: the recovery of set ${id} needs --accept-loss`
    throw new RingsetError('LOSS_NOT_ACCEPTED', text, { set: id, from: survivor.replica })
  }
  note(`set ${id} is lost; its data is read from ${placeText(survivor)}, ${endsText(survivor)}`)
  for (const text of missingTexts(plan)) note(text)
  const carried = await slowOperator.recover(plan, work)
  const again = `ringset set recover ${id} --from ${survivor.replica} --accept-loss`
  const facts = { survivor, others, missingSlots }
  await leaveCluster(scene, id, { startMs, again, carried, facts, folders }, options)
  if (!json) for (const text of missingTexts(plan)) print(text)
  note(undoneRemovals)
}

/** What a recovery of the set would do and lose. @param nodes the nodes that would be stopped. */
export function recoveryLines(plan: RecoveryPlan, nodes: readonly string[]): string[] {
  const { set, lost, fence, awaited, survivor, others, moves } = plan
  const ends = [survivor, ...others].sort((a, b) => a.replica - b.replica)
  const rows = ends.map(end => [
    end.replica,
    end.node,
    endsText(end),
    end === survivor ? 'is read' : ''
  ])
  const why = fence
    ? 'is fenced, because it runs on older data'
    : 'has no leader and cannot elect one'
  const first = lost
    ? `The recovery of set ${set} has already started. With --accept-loss it continues.`
    : `Set ${set} ${why}. With --accept-loss it is removed permanently. Its name cannot be reused.`
  return [
    first,
    '',
    ...tableLines(['replica', 'node', 'log', ''], rows),
    '',
    `${moves.length} slots move to other sets, which read them from ${placeText(survivor)}: ${targetsText(moves)}`,
    ...awaited.map(
      id =>
        `Set ${id} has no leader. Its copies are read too: the slots wait unless one of its replicas runs.`
    ),
    ...(nodes.length === 0 ? [] : [`Then these nodes are stopped: ${nodes.join(', ')}`]),
    '',
    'Possible data loss:',
    ...lossTexts(plan).map(text => `- ${text}`)
  ]
}

/** The loss of the slots that have moved into the set after the state of its survivor. */
function missingTexts({ survivor, missingSlots }: RecoveryPlan): string[] {
  if (missingSlots.length === 0) return []
  const { replica, applied, lastIndex } = survivor
  const unapplied = `Replica ${replica} has not applied its log after entry ${applied} yet, which may contain some of these slots.`
  return [
    `Replica ${replica} lacks ${counted(missingSlots.length, 'slot')} of the set: ${slotsText(missingSlots)}. Everything of their users and groups is lost, however old it is: accounts, notes, conversations and files. Only copies in other sets remain, and the data from an earlier stay of a slot in this set.`,
    ...(applied < lastIndex ? [unapplied] : []),
    'To keep the data of these slots, restore a backup instead: see docs/operate/backup.md.'
  ]
}

/**
 * The loss is counted up to the last position that a witness knows, so it is a lower bound.
 * @param lacksSlots the counts omit the past of such slots, and would understate the loss.
 */
function countedLoss(fence: NonNullable<RecoveryPlan['fence']>, lacksSlots: boolean): string[] {
  const { messages, uncopied, accepted } = fence
  const forked = `The set accepted up to ${counted(accepted, 'message')} after it was rolled back, possibly with numbers that it had used before. Devices that were connected to it since the older copy get a reset.`
  const further = `, and includes at least ${uncopied} that the set has acknowledged since the older copy`
  return [
    lacksSlots
      ? `The number of lost messages is unknown${uncopied > 0 ? further : ''}.`
      : `The set lacks at least ${counted(messages, 'acknowledged message')}. Lost: ${uncopied}, in conversations without a member in another set. Taken from the copies in other sets: ${messages - uncopied}.`,
    ...(accepted > 0 ? [forked] : []),
    'Its other changes since the older copy are lost, such as read positions and new accounts.',
    'Files that were sent since then can no longer be downloaded if their conversation is in this set, even if their messages are kept.'
  ]
}

function lossTexts(plan: RecoveryPlan): string[] {
  const { lost, fence, survivor, others, missingSlots } = plan
  const silent = others.filter(({ state }) => state === 'unreachable')
  const empty = survivor.lastIndex === 0
  const gone = [
    ...(empty
      ? ['All data of the set: no reachable replica holds any. The other sets keep their copies.']
      : []),
    ...missingTexts(plan),
    ...(fence ? countedLoss(fence, missingSlots.length > 0) : []),
    undoneRemovals,
    'Scheduled messages of its users are not sent until their authors confirm them.',
    `Acknowledged messages that neither replica ${survivor.replica} nor another set has are lost. Their senders do not send them again.`,
    'Senders retry unacknowledged messages. These may appear twice.',
    'The message numbers of conversations, and other sequence numbers, have a gap.'
  ]
  if (survivor.state === 'quarantined' && !empty) {
    gone.push(
      `Replica ${survivor.replica} is in quarantine: it may have lost data that it once had, and no other replica is left to check.`
    )
  }
  if (survivor.state === 'damaged') {
    gone.push(`Replica ${survivor.replica} is damaged: some of its data is missing.`)
  }
  for (const other of others) {
    if (lost || other.state !== 'damaged' || !isBeyond(other, survivor)) continue
    gone.push(
      `Data that only ${placeText(other)} has is lost. That replica is damaged but has newer entries. To read it instead, use --from ${other.replica}.`
    )
  }
  if (silent.length > 0) {
    const names = silent.map(placeText).join(', ')
    gone.push(
      `These nodes do not respond: ${names}. They must never start again with their old data folders: they could serve clients that have an old routing table. Switch their machines off first.`
    )
  }
  return gone
}

/** All slots of the set move, so the number per target is enough. */
function targetsText(moves: readonly PlannedMove[]): string {
  const counts = new Map<string, number>()
  for (const { to } of moves) counts.set(to, (counts.get(to) ?? 0) + 1)
  return [...counts].map(([to, count]) => `${count} to ${to}`).join(', ') || 'none'
}

const placeText = ({ replica, node }: LogEnd): string => `replica ${replica} on ${node}`

function endsText({ state, lastIndex, lastTerm }: LogEnd): string {
  if (state === 'unreachable') return 'unreachable'
  if (lastIndex === 0) return 'empty'
  const ends = `ends at entry ${lastIndex} of term ${lastTerm}`
  if (state === 'damaged') return `${ends}, damaged`
  return state === 'quarantined' ? `${ends}, in quarantine` : ends
}
