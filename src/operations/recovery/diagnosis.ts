import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import type { ClusterControl, ClusterSample } from '@ringset/control/interface'
import {
  type AbandonedCopy,
  abandonedCopies,
  clusterStatus,
  isEmpty,
  leftBehind,
  listedSets,
  type StoppedRaftGroup,
  stoppedRaftGroups
} from '@ringset/control/status'
import type { RoutingTable } from '@ringset/routing-table'
import { canLeave } from '#operators/set-operator.ts'
import { type ArbiterRecoveryPlan, planArbiterRecovery } from './arbiter-recovery.ts'
import { namedNodes, planResume, type ResumePlan } from './resume-plan.ts'

/** The operator's choices. */
export interface Choices {
  /** The nodes whose histories are kept: see `namedNodes`. */
  readonly from?: readonly string[] | undefined
  /** The only groups to repair, given as set ids or `arbiters`. */
  readonly only?: readonly string[] | undefined
}

/** The damaged groups of a cluster, each with its repair. */
export interface Diagnosis {
  readonly sample: ClusterSample
  readonly table: RoutingTable
  /** Set if the arbiters agree on their history, but have lost their majority. */
  readonly arbiters: ArbiterRecoveryPlan | undefined
  /** Running arbiters that are still learners after an earlier repair. */
  readonly learners: readonly number[]
  /** The groups that resume in place, beginning with the arbiters. */
  readonly resumed: readonly ResumePlan[]
  /** The sets whose slots move to other sets. */
  readonly retired: readonly ResumePlan[]
  /** The sets that cannot take slots, because they are damaged too. */
  readonly avoided: readonly string[]
  /** What earlier repairs have left behind. It is exported once no group is damaged. */
  readonly abandoned: readonly AbandonedCopy[]
  /** The groups with replicas that earlier repairs have left behind, with or without messages. */
  readonly leftBehind: readonly string[]
}

/** How long to wait for elections. Any group that can elect a leader does so within this time. */
const settleMs = 5_000

/**
 * The name of a group in messages. @param set the set id, or an empty string for the arbiter group.
 */
export const groupName = (set: string): string => (set === '' ? 'the arbiters' : `set ${set}`)

/** Samples the cluster when each group has a leader and a majority, or has stopped. */
export async function settledSample(control: ClusterControl): Promise<ClusterSample> {
  const look = async (isLast: boolean) => {
    const sample = await control.sample({ isFresh: true, isBrief: true })
    const status = clusterStatus(sample)
    const sets = listedSets(status).filter(({ state }) => state !== 'lost')
    const isSettled = [status.arbiter, ...sets.map(({ router }) => router)].every(view => {
      const silent = view.replicas.filter(({ role }) => role === 'unreachable')
      return 2 * silent.length < view.replicas.length && (view.leader !== null || view.stopped)
    })
    return isLast || isSettled ? sample : undefined
  }
  return (await waitUntil(look, { timeoutMs: settleMs, intervalMs: 200 }))!
}

/**
 * Finds the damaged groups, and chooses their repairs. A set without a majority is retired if a
 * healthy set can take its slots, because they are then replicated again immediately. Otherwise it
 * resumes in place, like a set that has rolled back.
 *
 * Throws NO_TABLE, NO_SURVIVOR, and the errors of the planners.
 * @param mayRetire false if a survivor is known to conflict with other sets.
 */
export function diagnose(
  sample: ClusterSample,
  { from = [], only }: Choices,
  mayRetire = true
): Diagnosis {
  const { table } = sample
  if (table === undefined)
    throw new RingsetError('NO_TABLE', 'no reachable node has a routing table')
  const reports = sample.nodes.flatMap(({ status }) => status ?? [])
  const isSelected = (set: string): boolean => only?.includes(set || 'arbiters') ?? true
  const named = (set: string) => namedNodes(reports, from, set).flat()
  const stopped = stoppedRaftGroups(reports, table, true)
  const avoided = stopped.map(({ set }) => set)
  const groups = stopped.filter(({ set }) => isSelected(set))
  const lostArbiters = groups.find(({ set, cause }) => set === '' && cause === 'unreachable')
  const canMove = ({ set }: StoppedRaftGroup): boolean => canLeave(table, set, avoided)
  const begun = groups.filter(({ set }) =>
    table.sets.some(it => it.id === set && it.state === 'lost')
  )
  const sets = groups.filter(group => group.set !== '' && !begun.includes(group))
  const retires = mayRetire && sets.every(group => hasOneHistory(group) && canMove(group))
  // A retirement that has begun must be completed, if necessary after the repair of its targets.
  const retired = [...begun.filter(canMove), ...(retires ? sets : [])].map(group => {
    // Unlike an in-place resume, a slot move can read from a damaged replica.
    const damaged = group.copies
      .filter(({ raft }) => raft.damaged)
      .sort((a, b) => b.raft.lastIndex - a.raft.lastIndex)
    const intact = group.heads.find(head => !isEmpty(head))
    const head = damaged.find(({ node }) => named(group.set).includes(node)) ?? intact ?? damaged[0]
    return head === undefined ? group : { ...group, heads: [head] }
  })
  const inPlace = [
    ...groups.filter(it => it.set === '' && it !== lostArbiters),
    ...(retires ? [] : sets)
  ]
  for (const { set, heads, copies } of [...inPlace, ...retired]) {
    if (heads.some(head => !isEmpty(head))) continue
    if (copies.some(({ raft, node }) => !raft.damaged && named(set).includes(node))) continue
    const text = `no replica of ${groupName(set)} responds with intact data`
    const damaged = copies.some(({ raft }) => raft.damaged)
      ? ' A damaged replica can be read once a healthy set can take its slots.'
      : ''
    const giveUp = heads[0]
      ? `run \`ringset recover --history-of ${set || 'arbiters'}=${heads[0].node.nodeId}\``
      : 'start one node with an empty data directory, and select it with --history-of'
    const remedy = `Start a node that has its data.${damaged} If the data is lost, restore a backup: run \`ringset restore latest\`, or give it the folder of a backup. To continue without it, and lose ${set ? 'the accounts, bans and messages of the set' : 'what only the arbiters knew'}, ${giveUp}.`
    throw new RingsetError('NO_SURVIVOR', text, { set, remedy })
  }
  const arbiterNode = named('').find(({ arbiters }) => arbiters.length > 0)?.nodeId
  return {
    sample,
    table,
    arbiters: lostArbiters && planArbiterRecovery(sample, arbiterNode),
    learners: isSelected('') ? unpromotedArbiters(sample) : [],
    resumed: planResume(reports, table, from, inPlace),
    retired: retired.map(group => {
      const chosen = group.heads[0]!
      const { missingSlots = [] } = chosen.router!
      return {
        ...planResume(reports, table, [], [group])[0]!,
        chosen,
        missingSlots,
        isComplete: false
      }
    }),
    avoided,
    abandoned:
      stopped.length > 0 ? [] : abandonedCopies(reports, table).filter(it => isSelected(it.set)),
    leftBehind: [...new Set(leftBehind(reports, table).map(it => it.set))].filter(isSelected)
  }
}

function hasOneHistory({ cause, copies, heads }: StoppedRaftGroup): boolean {
  const isStale = cause === 'diverged' || copies.some(({ router }) => router?.fence)
  return !isStale && (heads.length === 0 || (cause === 'unreachable' && heads.length === 1))
}

function unpromotedArbiters({ nodes }: ClusterSample): number[] {
  const all = nodes.flatMap(({ status }) => status?.arbiters[0]?.raft ?? [])
  const leader = all.find(({ role }) => role === 'leader')
  if (!leader?.lineage?.refoundedAt) return []
  return leader.learners.filter(id => all.some(({ replica }) => replica === id))
}

/**
 * Maps each damaged group with a chosen history to the node whose data is kept. The key '' stands
 * for the arbiter group.
 */
export function survivorsOf({ arbiters, resumed, retired }: Diagnosis): Map<string, string> {
  const survivors = new Map<string, string>()
  for (const { fate, node } of arbiters?.arbiters ?? []) {
    if (fate === 'continues') survivors.set('', node)
  }
  for (const { group, chosen } of [...resumed, ...retired])
    if (chosen) survivors.set(group.set, chosen.node.nodeId)
  return survivors
}

/** Whether any group needs a repair. */
export function isDamaged({ arbiters, resumed, retired }: Diagnosis): boolean {
  return arbiters !== undefined || resumed.length + retired.length > 0
}

/**
 * Returns the groups that are closed because their repair may lose revocations. '' stands for the
 * arbiter group.
 */
export function closedGroupsOf({ resumed, retired }: Diagnosis): string[] {
  const sets = resumed.filter(({ group }) => group.set !== '')
  const arbiters = resumed.find(({ group }) => group.set === '')
  // The other history of a fork is not among the heads if its replicas are down.
  const isFork = arbiters?.group.cause === 'diverged' || (arbiters?.group.heads.length ?? 0) > 1
  return [
    ...(isFork && !arbiters?.isComplete ? [''] : []),
    // All these sets are closed, because slots can pass between them.
    ...(sets.some(({ isComplete }) => !isComplete) ? sets.map(({ group }) => group.set) : []),
    ...retired.map(({ group }) => group.set)
  ]
}
