/*
 * Finds the groups that have stopped because replicas rolled back, and reports what each copy
 * holds. `status`, `doctor`, the console and `ringset recover` all use this one analysis.
 */
import { counted } from '@ringset/base'
import { commonIndex, type LogLineage, relationOf } from '@ringset/raft'
import { type ReplicaEntry, type RoutingTable, resumptionOf } from '@ringset/routing-table'
import type { ArbiterStatus, NodeStatus, ReplicaStatus, RouterStatus } from './control-source.ts'
import type { RaftGroupView } from './views/cluster-views.ts'

type RouterFacts = Pick<RouterStatus, 'set' | 'raft' | 'fence' | 'history'> &
  Partial<Pick<RouterStatus, 'missingSlots' | 'appliedAtMs' | 'slots' | 'exportedMessages'>>
type ArbiterFacts = Pick<ArbiterStatus, 'raft' | 'stateLost' | 'history'>

/** The part of a node's status that describes its histories. */
export interface NodeHistories extends Pick<NodeStatus, 'nodeId' | 'bootId' | 'peerAddress'> {
  readonly routers: readonly RouterFacts[]
  readonly arbiters: readonly ArbiterFacts[]
}

/** The data held by one responsive replica. */
export interface Copy {
  readonly node: NodeHistories
  readonly raft: ReplicaStatus
  readonly lineage: LogLineage & NonNullable<ReplicaStatus['lineage']>
  readonly router?: RouterFacts
  readonly arbiter?: ArbiterFacts
}

/** A Raft group that cannot recover without an operator. */
export interface StoppedRaftGroup {
  /** The set id, or an empty string for the arbiter group. */
  readonly set: string
  /**
   * - `diverged`: its replicas have different histories.
   * - `outdated`: another group, or the routing table, knows a state that all replicas lack.
   * - `minority`: too few replicas have kept their data to form a majority.
   * - `unreachable`: too few replicas with their data respond. They may still return.
   */
  readonly cause: NonNullable<RaftGroupView['stopped']>['cause']
  readonly copies: readonly Copy[]
  /** The most complete copy of each history that is not abandoned. */
  readonly heads: readonly Copy[]
}

/**
 * The stopped groups, beginning with the arbiters.
 * @param givesUpSilent if true, treats unresponsive replicas as lost, and also includes sets that
 * are being retired.
 */
export function stoppedRaftGroups(
  nodes: readonly NodeHistories[],
  table: RoutingTable | undefined,
  givesUpSilent = false
): StoppedRaftGroup[] {
  if (table === undefined) return []
  const sets = table.sets.filter(({ state }) => givesUpSilent || state !== 'lost')
  return [{ id: '', state: '', routers: table.arbiters }, ...sets].flatMap(
    ({ id: set, state, routers }) => {
      const listed = routers.map(({ replicaId }) => replicaId)
      const copies = copiesOf(nodes, set).filter(({ raft }) => listed.includes(raft.replica))
      const refoundedAt = Math.max(...copies.map(({ lineage }) => lineage.refoundedAt))
      const current = copies.filter(({ lineage }) => lineage.refoundedAt === refoundedAt)
      const request = resumptionOf(table, set)
      const isChosen =
        request !== undefined &&
        request.index > refoundedAt &&
        copies.some(({ node }) => node.bootId === request.bootId)
      let cause = isChosen ? undefined : causeOf(copies, current, listed)
      if (givesUpSilent && isUnreachable(copies, routers)) cause ??= 'unreachable'
      if (state === 'lost') cause = 'unreachable'
      if (cause === undefined) return []
      const intact = current.filter(({ raft }) => !raft.damaged)
      const heads = intact.filter(copy => !intact.some(other => contains(other, copy)))
      return { set, cause, copies, heads }
    }
  )
}

/**
 * The replicas of a group that respond. @param set the set id, or an empty string for the arbiter
 * group.
 */
export function copiesOf(nodes: readonly NodeHistories[], set: string): Copy[] {
  return nodes.flatMap(node => {
    const roles =
      set === ''
        ? node.arbiters.map(arbiter => ({ raft: arbiter.raft, arbiter }))
        : node.routers.flatMap(router => (router.set === set ? { raft: router.raft, router } : []))
    return roles.flatMap(({ raft, ...role }) => {
      if (raft?.lineage === undefined) return []
      return {
        node,
        raft,
        lineage: { ...raft.lineage, branches: [...raft.lineage.branches] },
        ...role
      }
    })
  })
}

/**
 * Why a group has stopped; undefined if it has not.
 * @param current the copies that include the group's most recent re-creation.
 * @param listed the table's replicas. An older log may have voters that were removed since.
 */
function causeOf(
  copies: readonly Copy[],
  current: readonly Copy[],
  listed: readonly number[]
): StoppedRaftGroup['cause'] | undefined {
  if (current.some(({ lineage }) => lineage.rivals.length > 0)) return 'diverged'
  const [leader] = current
    .filter(({ raft }) => raft.role === 'leader')
    .sort((a, b) => b.raft.term - a.raft.term)
  const lost = copies.flatMap(({ raft, lineage }) => (lineage.needsHealing ? raft.replica : []))
  if (leader !== undefined) {
    const { raft, router, arbiter } = leader
    // Replicas may vote before they notice their data loss. Their leader can then commit nothing.
    const distrusted = raft.peers.flatMap(peer => (peer.quarantined ? peer.replica : []))
    if (lacksMajority(raft, id => lost.includes(id) && distrusted.includes(id))) return 'minority'
    return router?.fence || router?.history?.contradictsTable || arbiter?.stateLost
      ? 'outdated'
      : undefined
  }
  const [furthest] = current.toSorted((a, b) => b.raft.commit - a.raft.commit)
  if (furthest === undefined || furthest.raft.lastIndex === 0) return undefined
  const isLost = (id: number): boolean => lost.includes(id) || !listed.includes(id)
  return lacksMajority(furthest.raft, isLost) ? 'minority' : undefined
}

/** Whether the responsive replicas have no leader, and are too few to elect one. */
function isUnreachable(copies: readonly Copy[], listed: readonly ReplicaEntry[]): boolean {
  const sound = copies.filter(({ raft, lineage }) => !raft.damaged && !lineage.needsHealing)
  // If a replica has a leader, it may be the caller that is cut off from the other replicas.
  if (sound.some(({ raft }) => raft.leader !== 0 && raft.membership === 'voter')) return false
  const [furthest] = sound.toSorted((a, b) => b.raft.commit - a.raft.commit)
  if (!furthest?.raft.lastIndex) return 2 * sound.length <= listed.length
  return lacksMajority(furthest.raft, id => sound.every(({ raft }) => raft.replica !== id))
}

function lacksMajority(raft: ReplicaStatus, isLost: (replica: number) => boolean): boolean {
  return [raft.voters, raft.outgoing].some(
    voters => voters.length > 0 && 2 * voters.filter(isLost).length >= voters.length
  )
}

/**
 * Whether `a` has the same history as `b`, and is the better copy. Ties are broken so that exactly
 * one copy wins.
 */
export function contains(a: Copy, b: Copy): boolean {
  if (a === b || relationOf(a.lineage, b.lineage) !== 'compatible') return false
  const common = commonIndex(a.lineage, b.lineage)
  const request =
    Number(a.lineage.commit > common) - Number(b.lineage.commit > common) ||
    a.raft.lastTerm - b.raft.lastTerm ||
    a.raft.lastIndex - b.raft.lastIndex ||
    Number(a.raft.role === 'leader') - Number(b.raft.role === 'leader') ||
    a.raft.applied - b.raft.applied ||
    b.raft.replica - a.raft.replica
  return request > 0
}

/** The number of messages accepted in the history of `other` that are missing from `copy`. */
export function messagesLacking(copy: Copy, other: Copy): number {
  if (relationOf(copy.lineage, other.lineage) === 'compatible') return 0
  // In at least one of the two logs, a branch begins at the fork.
  const common = commonIndex(copy.lineage, other.lineage)
  const afterFork = (of: Copy): number =>
    of.router?.history?.counts.find(({ index }) => index > common)?.messages ?? messagesOf(of)
  return messagesOf(other) - Math.min(afterFork(copy), afterFork(other))
}

/** Whether a replica has lost data and is still waiting for a leader to send it again. */
export function awaitsHealing(raft: ReplicaStatus | undefined): boolean {
  return Boolean(raft?.damaged || raft?.quarantined || raft?.lineage?.needsHealing)
}

/** Whether a copy has nothing from before its group stopped, and so is not a survivor. */
export function isEmpty({ raft, router }: Copy): boolean {
  return raft.lastIndex === 0 || router?.history?.beganEmpty === true
}

/** The number of messages that the set has accepted in the history of a copy. */
export function messagesOf({ router }: Copy): number {
  return router?.history?.messages ?? 0
}

/**
 * Lists the nodes that share the history of `head`. A copy from before the fork belongs to several
 * histories.
 */
export function nodesWith({ copies }: StoppedRaftGroup, head: Copy): string {
  return copies
    .flatMap(copy => (copy === head || contains(head, copy) ? copy.node.nodeId : []))
    .join(', ')
}

/** Describes a set whose responsive replicas are all empty. */
export const emptyText = 'its replicas have started with empty data directories'

/** Explains why a group has stopped and what data each copy holds. */
export function stoppedText(group: StoppedRaftGroup): string {
  const { set, cause, copies, heads } = group
  const name = set === '' ? 'the arbiters have stopped' : `set ${set} is fenced`
  if (cause === 'unreachable')
    return `${set === '' ? 'the arbiter group' : `set ${set}`} has lost its majority`
  if (cause === 'minority') {
    const lost = copies.flatMap(({ node, lineage }) => (lineage.needsHealing ? node.nodeId : []))
    const best = heads[0] === undefined ? '' : `, and ${survivorText(heads[0], copies)}`
    return `${set === '' ? 'the arbiters' : `set ${set}`} cannot elect a leader: ${lost.join(', ') || 'its replicas'} lost data${best}`
  }
  if (cause === 'outdated') {
    if (set === '') return `${name}: nodes have a newer routing table than their log`
    if (heads.length > 0 && heads.every(isEmpty)) return `${name}: ${emptyText}`
    const fence = copies.find(({ router }) => router?.fence)?.router?.fence
    if (fence !== undefined) return fenceText(set, fence)
    return `${name}: its log and the routing table are from different histories`
  }
  if (heads.length < 2) return `${name}: a replica with a different history is not responding`
  const texts = heads.map(head => {
    const own = Math.max(...heads.map(other => messagesLacking(other, head)))
    const has =
      set === '' ? `up to entry ${head.raft.commit}` : `with ${counted(own, 'message')} of its own`
    return `one on ${nodesWith(group, head)} ${has}`
  })
  return `${name}: the replicas have ${heads.length} histories, ${texts.join(', and ')}`
}

/**
 * Describes the surviving copy. Replicas that rolled back to before a resumption may have accepted
 * messages since.
 */
function survivorText(head: Copy, copies: readonly Copy[]): string {
  const lacking = Math.max(...copies.map(other => messagesLacking(head, other)))
  return lacking === 0
    ? `${head.node.nodeId} has the most`
    : `${head.node.nodeId} has the resumed history, which lacks ${counted(lacking, 'message')} of theirs`
}

/** Describes a set that a witness has fenced. */
export function fenceText(set: string, { witness }: { readonly witness: string }): string {
  const knows = witness === '' ? 'the arbiters know' : `set ${witness} knows`
  return `set ${set} is fenced: it is running on stale data directories, and ${knows} a later state`
}
