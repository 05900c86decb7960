/*
 * Disaster recovery for the arbiters, after they have lost their majority or their data
 * permanently.
 *
 * Raft cannot continue by itself then, but every node has a copy of the routing table. An operator
 * gives the newest copy to one arbiter, which restarts the group as its only voter
 * (`Arbiter.recover`). This file validates that command, and builds the first table of the
 * recovered group.
 *
 * Nodes adopt only higher epochs, and one epoch must never name two different tables. So the
 * recovered table continues far above every known epoch.
 */

import { RingsetError } from '@ringset/base'
import type { RaftStatus } from '@ringset/raft'
import {
  type ReplicaEntry,
  type RoutingTable,
  tableFault,
  tableLimits
} from '@ringset/routing-table'
import { isClosed } from '@ringset/routing-table/access'
import { encodeTable, peekTable } from '@ringset/routing-table/codec'

/**
 * The number of epochs that a recovery skips. The lost arbiters may have issued tables that no
 * reachable node has seen, and an epoch must never be reused for a different table (E-3).
 */
export const skippedEpochs = 1_000_000

/** An operator command to recover the arbiter group from one replica. */
export interface Recovery {
  /** The newest table found on any node. */
  readonly table: RoutingTable
  /** The other arbiters in `table` that stay in the group, as learners. */
  readonly kept: readonly number[]
  /** The highest term of these arbiters. */
  readonly term: number
  /** The highest index in the logs of these arbiters. */
  readonly lastIndex: number
}

/**
 * Returns the table of the history that the operator has chosen (`own`), with its epoch, feature
 * level and era raised to those of `newest`, because these must never decrease. If `newest` closes
 * the cluster, so does the result: the chosen history may lack revocations.
 * @param newest the table with the highest epoch, which may belong to the abandoned history.
 */
export function chosenTable(own: RoutingTable, newest: RoutingTable): RoutingTable {
  const hasLaterEra = (newest.recovery?.era ?? 0) > (own.recovery?.era ?? 0)
  return {
    ...own,
    epoch: Math.max(own.epoch, newest.epoch),
    level: Math.max(own.level, newest.level),
    closure: isClosed(newest) ? newest.closure : own.closure,
    recovery: hasLaterEra ? newest.recovery : own.recovery
  }
}

/** Hashes the operator-controlled parts of a table. Process restarts do not affect the hash. */
export function decisionsHash(table: RoutingTable): number {
  const sets = table.sets.map(set => {
    const routers = set.routers.map(router => ({ ...router, bootId: 0, state: 'down' as const }))
    return { ...set, transfers: [], logics: [], routers }
  })
  return peekTable(encodeTable({ ...table, epoch: tableLimits.epoch, sets })).contentHash
}

/** Builds the first table after a recovery. */
export function recoveredTable(
  newest: RoutingTable,
  arbiters: readonly ReplicaEntry[]
): RoutingTable {
  return { ...newest, epoch: newest.epoch + skippedEpochs, arbiters }
}

/**
 * Validates a recovery and builds its command for replica `own`. Throws WRONG_CLUSTER,
 * REPLICA_USED, REPLICA_UNKNOWN, USAGE.
 * @param known the local process's current table, if any.
 */
export function judgeRecovery(
  { table, kept }: Recovery,
  own: ReplicaEntry,
  known: RoutingTable = table
): { newest: RoutingTable; arbiters: ReplicaEntry[] } {
  if (known.clusterId !== table.clusterId) {
    const text = `node ${own.nodeId} belongs to cluster ${known.clusterId}, not ${table.clusterId}`
    throw new RingsetError('WRONG_CLUSTER', text)
  }
  const newest = known.epoch > table.epoch ? known : table
  const numbers = newest.arbiters.map(({ replicaId }) => replicaId)
  if (!numbers.includes(own.replicaId) && own.replicaId < Math.max(...numbers)) {
    throw new RingsetError(
      'REPLICA_USED',
      `arbiter number ${Math.max(...numbers)} has already been used`
    )
  }
  const others = newest.arbiters.filter(({ replicaId }) => {
    return replicaId !== own.replicaId && kept.includes(replicaId)
  })
  if (others.length !== kept.length) {
    throw new RingsetError(
      'REPLICA_UNKNOWN',
      'the arbiters to keep must be listed in the routing table and must not include this arbiter'
    )
  }
  const arbiters = [...others, own].sort((a, b) => a.replicaId - b.replicaId)
  const fault = tableFault(recoveredTable(newest, arbiters))
  if (fault !== undefined) throw new RingsetError('USAGE', `no routing table: ${fault}`)
  return { newest, arbiters }
}

/**
 * Whether a replica leads a majority that has its data, or is a voter that has heard from its
 * leader recently.
 */
export function hasLeader({ id, leader, quarantined, membership, progress }: RaftStatus): boolean {
  const { voters } = membership
  const lost = progress.filter(peer => peer.quarantined && voters.includes(peer.id))
  if (leader === id && 2 * lost.length >= voters.length) return false
  return leader !== 0 && !quarantined && voters.includes(id)
}
