/*
 * What the routing table records about restores.
 *
 * A cluster that is restored from a backup gets a new id, and the original may still be running.
 * The two clusters must not both write to the external *stores* (the archive and the file store) or
 * call webhooks. So the table lists the cluster's *ancestors* and has a mode, and only `production`
 * may change other systems. A `trial` enters production by a *takeover*. The former cluster becomes
 * `replaced` when it finds another owner in a store.
 *
 * A *resumption* is the related record for one set: the history that an operator has chosen after
 * its disks were rolled back. The lineage of a Raft log is a different thing: see raft/lineage/.
 */

import { RingsetError } from '@ringset/base'
import { id48, list, oneOf, optional, struct, text, u8, uint } from '@ringset/base/encoding'
import { isClosed } from './access/access-rules.ts'
import type { ClusterMode, Resumption, RoutingTable } from './table.ts'

/**
 * The maximum number of ancestors. Each restore starts a new *era*, a higher range of ids. Event
 * ids have room for only about 900 eras, so they run out before this limit is reached.
 */
export const ancestorsMax = 1_024

export const lineageField = struct({
  mode: oneOf(['production', 'trial', 'replaced']),
  ancestors: list(text(12), ancestorsMax),
  takeoverEpoch: optional(uint())
})

export const replacedAtField = optional(list(uint(), ancestorsMax))

/** The fields of a `Resumption` that the operator chooses. */
export const chosenHistory = { setId: text(64), replicaId: u8(), bootId: id48(), index: uint() }

export const resumptionsField = optional(list(struct({ ...chosenHistory, epoch: uint() })))

/** Returns a set's last resumption, or undefined if it was never resumed. */
export function resumptionOf(
  table: RoutingTable | undefined,
  setId: string
): Resumption | undefined {
  return table?.resumptions?.find(resumption => resumption.setId === setId)
}

export const incarnationsField = optional(
  list(struct({ setId: chosenHistory.setId, epoch: uint() }))
)

/**
 * The epoch at which a set was added after a recovery of the arbiters; otherwise 0. Recovered
 * arbiters may not know that an earlier set had the same name, while other sets still store the
 * earlier set's marks and channel positions.
 */
export function incarnationOf(table: RoutingTable | undefined, setId: string): number {
  return table?.incarnations?.find(one => one.setId === setId)?.epoch ?? 0
}

/**
 * The epoch at which the channels between two sets were last restarted, because one of the sets was
 * resumed or has an incarnation; otherwise 0. Earlier positions are invalid.
 */
export function channelEpoch(table: RoutingTable | undefined, a: string, b: string): number {
  if (table?.resumptions === undefined && table?.incarnations === undefined) return 0
  const epochOf = (id: string) => resumptionOf(table, id)?.epoch ?? incarnationOf(table, id)
  return Math.max(epochOf(a), epochOf(b))
}

/**
 * The ids of all sets, in the order in which their copies may extend the sessions of a resumed set.
 * Sets that have kept serving come first, so that their users lose as little as possible.
 */
export function inRepairOrder(table: RoutingTable, isResumed: (id: string) => boolean): string[] {
  return table.sets.map(({ id }) => id).sort((a, b) => Number(isResumed(a)) - Number(isResumed(b)))
}

export function modeOf(table: Pick<RoutingTable, 'lineage'>): ClusterMode {
  return table.lineage?.mode ?? 'production'
}

/**
 * Whether the cluster may modify external systems. False while the table is unknown, and while the
 * cluster is closed: its sinks, webhooks and subscriptions may have been revoked.
 */
export function isProduction(
  table: Pick<RoutingTable, 'lineage' | 'closure'> | undefined
): boolean {
  return table !== undefined && modeOf(table) === 'production' && !isClosed(table)
}

/** The ids of the chain of clusters that this cluster was restored from, oldest first. */
export function ancestorsOf(table: Pick<RoutingTable, 'lineage'>): readonly string[] {
  return table.lineage?.ancestors ?? []
}

/** What operators are told about a cluster that is not in production. */
export const modeTexts = {
  trial: 'this cluster is a trial restore',
  replaced: 'another cluster has taken over from this one'
} as const

/**
 * Throws NO_TABLE, or NOT_IN_PRODUCTION unless the mode is `production`. Unlike `isProduction`, it
 * does not check whether the cluster is closed.
 */
export function mustBeProduction(table: Pick<RoutingTable, 'lineage'> | undefined): void {
  if (table === undefined) throw new RingsetError('NO_TABLE')
  const mode = modeOf(table)
  if (mode !== 'production') throw new RingsetError('NOT_IN_PRODUCTION', modeTexts[mode], { mode })
}

/** Returns the ids of a cluster and its ancestors. Two clusters that share any id are related. */
export function familyOf(table: Pick<RoutingTable, 'lineage' | 'clusterId'>): string[] {
  return [...ancestorsOf(table), table.clusterId]
}

/**
 * Puts the cluster into production. The epoch is recorded even if it is in production already, so
 * that `withReplacement` ignores reports from before this takeover.
 */
export function withTakeover(table: RoutingTable, takeoverEpoch: number): RoutingTable {
  return { ...table, lineage: { mode: 'production', ancestors: ancestorsOf(table), takeoverEpoch } }
}

/** Sets `replacedAtMs` to `atMs` for each ancestor that has no time yet. */
export function withAncestorsReplaced(table: RoutingTable, atMs: number): RoutingTable {
  const replacedAtMs = ancestorsOf(table).map((_, i) => table.replacedAtMs?.[i] ?? atMs)
  return replacedAtMs.length === 0 ? table : { ...table, replacedAtMs }
}

/**
 * Handles a node's report that another cluster owns a store. A takeover changes the stores before
 * the table, so the report counts only if the node knew of the last takeover before it read the
 * store.
 * @param knownEpoch the epoch of the node's table before that read.
 */
export function withReplacement(table: RoutingTable, knownEpoch: number): RoutingTable {
  const { lineage } = table
  if (modeOf(table) !== 'production' || knownEpoch < (lineage?.takeoverEpoch ?? 0)) return table
  return { ...table, lineage: { ...lineage, mode: 'replaced', ancestors: ancestorsOf(table) } }
}
