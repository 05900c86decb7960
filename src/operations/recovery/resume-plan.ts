import type { ResumeCommand } from '@ringset/arbiter'
import { RingsetError } from '@ringset/base'
import {
  type Copy,
  contains,
  messagesLacking,
  messagesOf,
  type NodeHistories,
  type StoppedRaftGroup,
  stoppedRaftGroups
} from '@ringset/control/status'
import { refoundingIndex } from '@ringset/raft'
import {
  ownersOf,
  type ReplicaEntry,
  type RoutingTable,
  resumptionOf
} from '@ringset/routing-table'

/** What `ringset recover` does with a stopped group. */
export interface ResumePlan {
  readonly group: StoppedRaftGroup
  /** The copy whose history is kept; undefined if the operator must choose one. */
  readonly chosen: Copy | undefined
  /** The nodes of the unresponsive replicas. */
  readonly silent: readonly string[]
  /**
   * The unresponsive replicas. They are removed even if the others form a majority,
   * because the leader would overwrite a member that returns before anyone could export its data.
   */
  readonly removed: readonly number[]
  /** A lower bound on the number of acknowledged messages missing from the chosen history. */
  readonly lackingMessages: number
  /** The set's slots whose data is not in any chosen history. */
  readonly missingSlots: readonly number[]
  /** Slots that return to the set, because its history has their newest data. */
  readonly returningSlots: readonly number[]
  /** Whether the chosen copy contains all others, and everything that any witness knows. */
  readonly isComplete: boolean
}

/**
 * The nodes that the operator has named for a group, and those named for all groups. Throws
 * NODE_UNKNOWN.
 * @param from the nodes whose histories are kept. The forms `SET=NODE` and `arbiters=NODE` apply to
 * a single group.
 */
export function namedNodes(nodes: readonly NodeHistories[], from: readonly string[], set: string) {
  const named = from.map(choice => {
    const [id, group] = choice.split('=').reverse()
    const node = nodes.find(({ nodeId }) => nodeId === id)
    if (node === undefined)
      throw new RingsetError('NODE_UNKNOWN', `node ${id} is unknown or not responding`)
    return { node, group }
  })
  return [set || 'arbiters', undefined].map(group =>
    named.flatMap(it => (it.group === group ? it.node : []))
  )
}

/**
 * Chooses a history for each stopped group, and finds what it lacks. Throws NODE_UNKNOWN.
 * @param from see `namedNodes`. A node also stands for the other nodes on its machine.
 */
export function planResume(
  nodes: readonly NodeHistories[],
  table: RoutingTable,
  from: readonly string[] = [],
  groups: readonly StoppedRaftGroup[] = stoppedRaftGroups(nodes, table)
): ResumePlan[] {
  const decided = groups.map(group => {
    const [forGroup, forAll] = namedNodes(nodes, from, group.set).map(named => headOn(group, named))
    return forGroup ?? forAll ?? only(completeHeads(group))
  })
  // If no messages would be lost, the other groups choose copies on the same machines.
  const followed = decided.flatMap((copy, at) =>
    copy && groups[at]!.heads.length > 1 ? copy.node : []
  )
  const chosen = groups.map((group, at) => decided[at] ?? breakTie(group, followed))
  const holders = slotHolders(chosen)
  const owners = ownersOf(table.runs)
  const slots = [...owners.keys()].filter(slot => groups.some(({ set }) => set === owners[slot]))
  return groups.map((group, at) => {
    const { set, copies } = group
    const copy = chosen[at]
    const routers = table.sets.find(({ id }) => id === set)?.routers
    const isSilent = ({ replicaId }: ReplicaEntry) =>
      copies.every(it => it.raft.replica !== replicaId)
    const silent = (routers ?? table.arbiters).filter(isSilent)
    const missingSlots = slots.filter(slot => owners[slot] === set && !holders.has(slot))
    const returningSlots = slots.filter(
      slot => owners[slot] !== set && holders.get(slot)?.set === set
    )
    const lackingMessages = copy === undefined ? 0 : lackedBy(copy, group, nodes)
    const isComplete =
      copy !== undefined &&
      silent.length + missingSlots.length + lackingMessages === 0 &&
      copy.router?.fence === undefined &&
      (set === '' || group.cause !== 'outdated') &&
      copies.every(other => other === copy || contains(copy, other) || addsNothing(other, copy))
    return {
      group,
      chosen: copy,
      silent: silent.map(({ nodeId }) => nodeId),
      removed: silent.map(({ replicaId }) => replicaId),
      lackingMessages,
      missingSlots,
      returningSlots,
      isComplete
    }
  })
}

/** The command for the arbiters. Every set in the plans must have a chosen copy. */
export function resumeCommandOf(plans: readonly ResumePlan[], table: RoutingTable): ResumeCommand {
  return plans.flatMap(({ group: { set: setId, copies }, chosen, returningSlots }) => {
    if (setId === '') return []
    const known = copies.flatMap(({ raft, router }) => [raft.lastIndex, router?.fence?.index ?? 0])
    const index = refoundingIndex(Math.max(...known, resumptionOf(table, setId)?.index ?? 0))
    const { raft, node } = chosen!
    return {
      setId,
      replicaId: raft.replica,
      bootId: node.bootId,
      index,
      slots: [...returningSlots]
    }
  })
}

/** The command for the chosen arbiter. The others that respond stay, as learners. */
export function arbiterCommandOf({ group, chosen, removed }: ResumePlan, table: RoutingTable) {
  return {
    table,
    kept: table.arbiters
      .map(({ replicaId }) => replicaId)
      .filter(id => id !== chosen!.raft.replica && !removed.includes(id)),
    term: Math.max(...group.copies.map(({ raft }) => raft.term)),
    lastIndex: Math.max(...group.copies.map(({ raft }) => raft.lastIndex))
  }
}

const only = <T>(items: readonly T[]): T | undefined => (items.length === 1 ? items[0] : undefined)

const hostOf = ({ peerAddress }: NodeHistories): string => peerAddress.replace(/:\d+$/, '')

/** The single history held by these nodes or, failing that, by their machines. */
function headOn(
  { copies, heads }: StoppedRaftGroup,
  nodes: readonly NodeHistories[]
): Copy | undefined {
  const own = copies.filter(({ node }) => nodes.includes(node))
  const near = copies.filter(({ node }) => nodes.some(other => hostOf(other) === hostOf(node)))
  const asked = own.length > 0 ? own : near
  if (asked.length === 0) return undefined
  const found = heads.filter(head => asked.every(copy => copy === head || contains(head, copy)))
  // A history that an earlier resumption has abandoned can be chosen only by its node's name.
  return found.length === 0 ? only(own.filter(({ raft }) => !raft.damaged)) : only(found)
}

/**
 * The histories that contain every message of all the others. A fenced history is known to be
 * stale.
 */
function completeHeads({ heads, copies }: StoppedRaftGroup): Copy[] {
  const complete = heads.filter(head => copies.every(other => messagesLacking(head, other) === 0))
  const unfenced = complete.filter(({ router }) => router?.fence === undefined)
  return unfenced.length > 0 ? unfenced : complete
}

function breakTie(group: StoppedRaftGroup, followed: readonly NodeHistories[]): Copy | undefined {
  const complete = completeHeads(group)
  const near = headOn(group, followed)
  if (near !== undefined && complete.includes(near)) return near
  return complete.find(head => group.heads.every(other => addsNothing(other, head)))
}

/** Whether a copy of another history has no user or operator changes that `chosen` lacks. */
function addsNothing(copy: Copy, chosen: Copy): boolean {
  if (copy.router !== undefined) return copy.router.fence?.accepted === 0
  const hash = copy.arbiter?.history?.decisionsHash
  return !!hash && hash === chosen.arbiter?.history?.decisionsHash
}

function lackedBy(
  chosen: Copy,
  { set, copies }: StoppedRaftGroup,
  nodes: readonly NodeHistories[]
): number {
  const witnessed = nodes
    .flatMap(({ arbiters }) => arbiters.flatMap(({ history }) => history?.witnessed ?? []))
    .flatMap(known => (known.set === set ? known.messages - messagesOf(chosen) : []))
  const ofOthers = copies.map(other => messagesLacking(chosen, other))
  return Math.max(chosen.router?.fence?.messages ?? 0, ...witnessed, ...ofOthers)
}

/** Maps each slot to the set whose chosen history owned it most recently. */
function slotHolders(chosen: readonly (Copy | undefined)[]) {
  const holders = new Map<number, { readonly set: string; readonly epoch: number }>()
  for (const { set, history } of chosen.flatMap(copy => copy?.router ?? [])) {
    for (const { slot, epoch } of history?.slots ?? []) {
      if (epoch > (holders.get(slot)?.epoch ?? 0)) holders.set(slot, { set, epoch })
    }
  }
  return holders
}
