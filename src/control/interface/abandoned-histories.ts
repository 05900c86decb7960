/*
 * Finds the replicas that a recovery has left behind. The recovery removed them because they did
 * not respond, so it could not export their messages or replay their revocations. They may even
 * have been serving users on the other side of a network partition. No leader overwrites a removed
 * replica, so its data can still be read when its node returns.
 */

import type { RoutingTable } from '@ringset/routing-table'
import { type Copy, copiesOf, messagesOf, type NodeHistories } from './histories.ts'

/** A removed replica with messages that the cluster may lack, and that nobody has exported. */
export interface AbandonedCopy {
  readonly set: string
  readonly node: string
  /** A lower bound on the messages that only it has accepted. Undefined if the set was retired. */
  readonly messages: number | undefined
}

/** A removed replica of a history that a recovery has abandoned. */
export interface LeftBehind {
  /** The set id, or an empty string for the arbiter group. */
  readonly set: string
  readonly copy: Copy
  /** The most advanced replica of the group's present history. Undefined if the set was retired. */
  readonly current: Copy | undefined
}

/** The replicas that recoveries have left behind on the responsive nodes. */
export function leftBehind(
  nodes: readonly NodeHistories[],
  table: RoutingTable | undefined
): LeftBehind[] {
  if (table === undefined) return []
  const removed = nodes.flatMap(({ routers }) =>
    routers.flatMap(({ set, raft }) => (raft?.membership === 'removed' ? set : []))
  )
  return ['', ...new Set(removed)].flatMap(set => {
    const copies = copiesOf(nodes, set)
    const isRetired = set !== '' && table.sets.every(({ id }) => id !== set)
    const [current] = copies
      .filter(({ raft }) => raft.membership === 'voter')
      .sort((a, b) => b.raft.applied - a.raft.applied)
    return copies.flatMap((copy): LeftBehind | [] => {
      const { raft, router, lineage } = copy
      if (raft.membership !== 'removed' || raft.damaged) return []
      // A set that was removed in the usual way has given all its slots away.
      if (isRetired) return router?.slots ? { set, copy, current: undefined } : []
      const isOlder = current !== undefined && lineage.refoundedAt < current.lineage.refoundedAt
      return isOlder ? { set, copy, current } : []
    })
  })
}

/** The replicas of `leftBehind` that have messages to export. */
export function abandonedCopies(
  nodes: readonly NodeHistories[],
  table: RoutingTable | undefined
): AbandonedCopy[] {
  return leftBehind(nodes, table).flatMap(({ set, copy, current }): AbandonedCopy | [] => {
    if (set === '' || messagesOf(copy) <= (copy.router?.exportedMessages ?? 0)) return []
    const node = copy.node.nodeId
    if (current === undefined) return { set, node, messages: undefined }
    const messages = messagesOf(copy) - messagesAtFork(copy, current)
    return messages > 0 ? { set, node, messages } : []
  })
}

/**
 * Whether the cluster has removed all replicas of a node, as when it replaces a machine. Such a
 * node may start again with the configuration that it had then.
 */
export function isReplaced({ routers, arbiters }: NodeHistories): boolean {
  const replicas = [...routers, ...arbiters]
  return replicas.length > 0 && replicas.every(({ raft }) => raft?.membership === 'removed')
}

/**
 * The number of messages that two histories share. The first branch that only one of them has
 * begins at their fork. A serving replica does not report its lineage, so the branches are told
 * apart by their counts.
 */
function messagesAtFork(a: Copy, b: Copy): number {
  const countsOf = ({ router }: Copy) => router?.history?.counts ?? []
  const atFirstOwnBranch = (copy: Copy, other: Copy): number => {
    const shared = countsOf(copy).findLastIndex(({ index, messages }) =>
      countsOf(other).some(count => count.index === index && count.messages === messages)
    )
    return countsOf(copy)[shared + 1]?.messages ?? messagesOf(copy)
  }
  return Math.min(atFirstOwnBranch(a, b), atFirstOwnBranch(b, a))
}
