/*
 * Finds the replicas that a recovery has left behind with messages of their own. The recovery
 * removed them because they did not respond, so it could not export those messages. They may even
 * have been serving users on the other side of a network partition. No leader overwrites a removed
 * replica, so its data can still be read when its node returns.
 */

import type { RoutingTable } from '@ringset/routing-table/table.ts'
import { type Copy, copiesOf, messagesOf, type NodeHistories } from './histories.ts'

/** A removed replica with messages that the cluster may lack, and that nobody has exported. */
export interface AbandonedCopy {
  readonly set: string
  readonly node: string
  /** A lower bound on the messages that only it has accepted. Undefined if the set was retired. */
  readonly messages: number | undefined
}

/** The abandoned copies on the responsive nodes. */
export function abandonedCopies(
  nodes: readonly NodeHistories[],
  table: RoutingTable | undefined
): AbandonedCopy[] {
  if (table === undefined) return []
  const removed = nodes.flatMap(({ routers }) =>
    routers.flatMap(({ set, raft }) => (raft?.membership === 'removed' ? set : []))
  )
  return [...new Set(removed)].flatMap(set => {
    const copies = copiesOf(nodes, set)
    const isRetired = table.sets.every(({ id }) => id !== set)
    const [current] = copies
      .filter(({ raft }) => raft.membership === 'voter')
      .sort((a, b) => b.raft.applied - a.raft.applied)
    return copies.flatMap((copy): AbandonedCopy | [] => {
      const { raft, router, lineage, node } = copy
      if (raft.membership !== 'removed' || raft.damaged) return []
      if (messagesOf(copy) <= (router?.exportedMessages ?? 0)) return []
      // A set that was removed in the usual way has given all its slots away.
      if (isRetired) return router?.slots ? { set, node: node.nodeId, messages: undefined } : []
      if (current === undefined || lineage.refoundedAt >= current.lineage.refoundedAt) return []
      const messages = messagesOf(copy) - messagesAtFork(copy, current)
      return messages > 0 ? { set, node: node.nodeId, messages } : []
    })
  })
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
