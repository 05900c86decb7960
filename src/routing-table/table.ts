/*
 * The routing table, which says which set serves each user and where its processes run. A *set* is
 * an independent partition of the cluster, with its own gateways, logic services and routers.
 *
 * Every process must route requests without asking a central service, while users move between
 * sets. So each process has a copy of this table. A key, such as a uid, hashes to a *slot*
 * (slot-of.ts), and the table assigns each slot to a set. Because the table reaches every node, it
 * also carries the cluster-wide settings, the API keys and the access rules.
 *
 * A copy may be stale. Each version of the table has an *epoch*, and each slot has the epoch at
 * which it got its owner. Requests carry this `slotEpoch`, and the routers check it. A stale table
 * therefore costs a retry, but cannot make the wrong set execute a command.
 *
 * Invariants:
 * - A table is immutable. New epochs are assigned where the arbiters apply their Raft log.
 * - The epoch never decreases, and two tables with the same epoch have the same content.
 * - Every slot has exactly one owner, even while it is moving.
 *
 * This file has the types. table-rules.ts validates a table, table-codec.ts encodes it, and
 * create-table-keeper.ts holds a process's copy. Rules named E-1 to E-8 are in
 * docs/internals/routing-table.md, and those named I-1 to I-10 in docs/architecture.md.
 */

import type { Creation } from './access/creations.ts'
import type { LeakedKey } from './access/leaked-keys.ts'
import type { ApiKey } from './api-keys.ts'

/** One version of the routing table. */
export interface RoutingTable {
  /**
   * 12 lowercase hex digits (48 bits), generated with the cluster. The epoch can decrease only if
   * this id changes.
   */
  readonly clusterId: string
  /** The table's version number, starting at 1. */
  readonly epoch: number
  /**
   * The feature level, which all nodes support. It starts at 1 and never decreases. See
   * feature-level.ts.
   */
  readonly level: number
  /**
   * The level of the cluster's first table; missing if that was before 6.0. A default that has
   * changed applies only to the clusters that began afterwards.
   */
  readonly firstLevel?: number | undefined
  /** The number of original slots: a power of two that never changes. See also `splits`. */
  readonly slotCount: number
  /** The owners of all slots, run-length encoded: ascending and without gaps. */
  readonly runs: readonly SlotRun[]
  /** The users and tenants whose slots must stay in one set, sorted by match and value. */
  readonly pins: readonly Pin[]
  /**
   * The tenants with slots of their own, sorted by prefix. Those in original slots never change.
   */
  readonly tenants: readonly Tenant[]
  /** What ends the tenant's id in a name: see tenants.ts. Once it is set, it never changes. */
  readonly tenantSeparator?: string | undefined
  /** The splits in creation order; missing if there are none. Splits are never removed. */
  readonly splits?: readonly TenantSplit[] | undefined
  /** The placements, sorted by tenant; missing if there are none. */
  readonly placements?: readonly Placement[] | undefined
  /** Slots that are moving to another set, ascending. `runs` still names their current owner. */
  readonly moves: readonly SlotMove[]
  /**
   * Rules that select a version of the logic service for some users. Sorted by version, which is
   * unique.
   */
  readonly grey: readonly CanaryRule[]
  /** Sorted by id. */
  readonly sets: readonly SetEntry[]
  readonly arbiters: readonly ReplicaEntry[]
  /** Defined if the cluster was restored from a backup. Never changes. */
  readonly origin?: TableOrigin | undefined
  /** The cluster-wide settings; missing until an operator changes one. */
  readonly settings?: Settings | undefined
  /** The server API keys, sorted by name. Missing if there are none. */
  readonly apiKeys?: readonly ApiKey[] | undefined
  /** The cluster's mode and ancestors; missing until it is restored or replaced. */
  readonly lineage?: Lineage | undefined
  /**
   * For each ancestor in `lineage`, the wall-clock time after which its sign-ins are invalid here.
   * This is the backup time. Version 2.2.0 stored the takeover time instead.
   */
  readonly replacedAtMs?: readonly number[] | undefined
  /** The drained zones, sorted by name; missing if there are none. */
  readonly drainedZones?: readonly DrainedZone[] | undefined
  /** The last recovery of lost sets; missing until a set is declared lost. */
  readonly recovery?: LastRecovery | undefined
  /** The last resumption of each resumed set, sorted by set; missing if there are none. */
  readonly resumptions?: readonly Resumption[] | undefined
  /** The sets' incarnations (see `incarnationOf`); missing if no set has an incarnation. */
  readonly incarnations?: readonly { readonly setId: string; readonly epoch: number }[] | undefined
  /** Who is locked out after a restore or a recovery; missing while all users are admitted. */
  readonly closure?: Closure | undefined
  /** Bulk sign-outs, which invalidate earlier sign-ins; missing if there are none. */
  readonly cutoffs?: readonly Cutoff[] | undefined
  /** The API keys that were revoked as leaked, sorted by id; missing if there are none. */
  readonly leakedKeys?: readonly LeakedKey[] | undefined
  /** The keys and sinks whose creator is known, oldest first; missing if there are none. */
  readonly creations?: readonly Creation[] | undefined
  /** The suspended tenants; missing if there are none. */
  readonly suspended?: readonly Pick<Tenant, 'id' | 'prefix'>[] | undefined
  /** The rejected handler versions, oldest first; missing if there are none. */
  readonly rejectedVersions?: readonly RejectedVersion[] | undefined
  /** The stable versions of handlers, sorted by tenant and name; missing if there are none. */
  readonly stableVersions?: readonly StableVersion[] | undefined
  /**
   * The prefixes of the namespaces that were declared before cluster version 6.0; missing if there
   * were none. Their former members keep their history by default: see `formerAccess`.
   */
  readonly olderNamespaces?: readonly string[] | undefined
}

/**
 * The version of a handler that serves the users whom no canary rule (`CanaryRule`) selects. It is
 * stored in the table so that all gateways agree on it, even after a restart.
 */
export interface StableVersion {
  /** The tenant that the instances serve, or empty if they serve all users. */
  readonly tenant: string
  readonly name: string
  readonly version: string
}

/** A version that an operator has rolled back. It never becomes stable automatically. */
export interface RejectedVersion {
  /** The first word of the handlers' names; empty for all services. */
  readonly service: string
  readonly version: string
}

/**
 * The latest recovery from a loss of data. Its sessions continue in a new *era*, a much higher
 * range of msgids, so that the ids of lost messages are not used again.
 */
export interface LastRecovery {
  /**
   * The minimum era for recovered slots. It increases with each lost set, because the survivor of a
   * set may not know of an earlier recovery.
   */
  readonly era: number
  /** The epoch of the table in which the recovery began. */
  readonly epoch: number
}

/**
 * An operator's choice of the history with which a set continues: see docs/internals/lineage.md.
 */
export interface Resumption {
  readonly setId: string
  /** The replica that has the chosen history. */
  readonly replicaId: number
  /**
   * The boot id of that replica when the operator made the choice. A restart may have changed its
   * disk.
   */
  readonly bootId: number
  /** The log of the set continues after this index. All histories below it are abandoned. */
  readonly index: number
  /** The epoch of the first table with this resumption. */
  readonly epoch: number
}

/** A subset of the slots that existed at a given time. */
export interface SlotSet {
  /** The total number of slots at that time. */
  readonly total: number
  /** A hex-encoded bitmap, with four slots per digit. */
  readonly bits: string
}

/**
 * Locks users out after a restore or a recovery, until an operator opens access again. The older
 * data may lack bans and sign-outs, and would accept revoked credentials.
 */
export interface Closure {
  /** Missing if the whole cluster is closed, which also keeps out API keys and back ends. */
  readonly slots?: SlotSet | undefined
  /** The wall-clock time after which changes were lost. Missing if it is unknown. */
  readonly sinceMs?: number | undefined
  /** The table epoch at which the closure was last extended. */
  readonly epoch: number
}

/** Revokes the sign-ins and tokens that were issued before a time. */
export interface Cutoff {
  /** The prefix of the affected uids. An empty prefix matches all users. */
  readonly prefix: string
  /** If present, only the users in these slots are affected. */
  readonly slots?: SlotSet | undefined
  /** Credentials issued before this wall-clock time are refused. */
  readonly beforeMs: number
  /** If true, the credentials count as expired instead of revoked, so devices keep their data. */
  readonly isVoid: boolean
}

/**
 * A zone that an operator has taken out of use. Its nodes get work only if no other node can do it.
 */
export interface DrainedZone {
  readonly zone: string
  /** The ids of the zone's nodes, ascending. The table records a node's zone nowhere else. */
  readonly nodes: readonly string[]
}

/**
 * Which external systems a cluster may modify: see docs/operate/backup.md.
 * - `production`: it owns the archive and the file store, and calls sinks and push services.
 * - `trial`: it was restored and has not taken over. It only reads the stores.
 * - `replaced`: another cluster has taken over. It has the same restrictions as a trial.
 */
export type ClusterMode = 'production' | 'trial' | 'replaced'

/** A cluster's relationship to the clusters it was restored from or replaced by. */
export interface Lineage {
  readonly mode: ClusterMode
  /** The ids of the chain of clusters that this cluster was restored from, oldest first. */
  readonly ancestors: readonly string[]
  /** The table epoch of the cluster's last takeover. Missing if it has never taken over. */
  readonly takeoverEpoch?: number | undefined
}

/** The backup from which a cluster was restored. */
export interface TableOrigin {
  /** The id of the cluster that was backed up. */
  readonly clusterId: string
  /** Time of the backup, in milliseconds since 1970. */
  readonly backupAtMs: number
  /** All messages since the restore are in this era or a later one: see eras.ts. */
  readonly era: number
}

/** Values that override the configuration files of all nodes. */
export interface Settings {
  /** The version number, starting at 1. A rollback also creates a new version. */
  readonly version: number
  /** Sorted by name. */
  readonly values: readonly Setting[]
}

/** The state before the first change. */
export const noSettings: Settings = { version: 0, values: [] }

export interface Setting {
  /** A field of the configuration, such as `limits.bodyBytes`. */
  readonly name: string
  readonly json: string
}

/** `count` slots from `first` with the same owner and ownership epoch. */
export interface SlotRun {
  readonly first: number
  readonly count: number
  readonly setId: string
  /** Table epoch at which these slots' owner last changed. */
  readonly slotEpoch: number
}

/** A slot that is moving. Slot and epoch identify the move uniquely. */
export interface SlotMove {
  readonly slot: number
  /** The target set. */
  readonly to: string
  /** Table epoch at which the move started. */
  readonly epoch: number
}

/**
 * A tenant with its own slots: the keys that share a prefix. Tenants that were declared
 * before the first start have the last original slots, without gaps, in the order of the table. A
 * tenant that was added later has the slots of a `Split`.
 */
export interface Tenant extends SlotRange {
  readonly id: string
}

/**
 * Assigns new slots to the keys with a given prefix, one for each original slot, so that a tenant
 * can be added to a running cluster (see slot-of.ts). The split with index i has the slots from (i
 * + 1) × slotCount on. Its prefix may extend that of an earlier split.
 */
export interface Split {
  readonly prefix: string
  /** The epoch of the first table with this split. */
  readonly epoch: number
}

/** A split, and the tenant for which it was made. It remains after the tenant is removed. */
export interface TenantSplit extends Split {
  readonly tenant: string
  /**
   * The epoch at which the tenant was added or removed. Handles (`@ann`) are stored per tenant and
   * must be migrated after such a change. This becomes 0 when the migration is complete.
   */
  readonly changedEpoch: number
}

/** Confines a tenant's slots to specific sets. */
export interface Placement {
  readonly tenant: string
  /** The ids of the sets, ascending. There is at least one. */
  readonly sets: readonly string[]
  /** Whether the sets are reserved for the tenant, and accept no other slots. */
  readonly isExclusive: boolean
}

/** A range of slots reserved for keys with `prefix`. No prefix may start with another. */
export interface SlotRange {
  readonly prefix: string
  readonly first: number
  readonly count: number
}

/**
 * Keeps the slot of a uid, or all slots of a tenant, in one set, overriding the consistent-hash
 * ring. The match `prefix` can be encoded but pins nothing: unless a prefix belongs to a tenant,
 * its users are spread over all slots.
 */
export interface Pin {
  readonly match: 'uid' | 'prefix' | 'tenant'
  readonly value: string
  readonly setId: string
}

/** Routes selected users, and only those users, to the logics of one version. */
export interface CanaryRule {
  /** The version as announced by the logic services. Compared exactly. */
  readonly version: string
  /**
   * The percentage of users that the rule selects, from 0 to 100 in steps of 0.01. Users are
   * selected by a hash of the uid that is independent of the slots.
   */
  readonly percent: number
  /** The uids that the rule selects, in ascending order. */
  readonly uids: readonly string[]
  /** The uid prefixes that the rule selects, in ascending order. */
  readonly prefixes: readonly string[]
}

export interface SetEntry {
  readonly id: string
  readonly zone: string
  /**
   * A `draining` set moves its slots away and accepts no new slots. A `lost` set has lost its
   * majority permanently. `routers` then contains only the replica whose data is read until the
   * last slot has moved away.
   */
  readonly state: 'active' | 'draining' | 'lost'
  /** Share of slots relative to the other sets: 0.01 to 100 in steps of 0.01. Default: 1. */
  readonly weight: number
  /** The set's gateways, which the code calls *transfers*. All three lists are sorted by id. */
  readonly transfers: readonly TransferEntry[]
  readonly logics: readonly ProcessEntry[]
  readonly routers: readonly RouterEntry[]
}

export interface ProcessEntry {
  readonly id: string
  readonly nodeId: string
  /** 0 until the process has announced itself. */
  readonly bootId: number
  /** The node's peer address as `host:port`, or empty if it is not known yet. */
  readonly address: string
  readonly state: 'up' | 'down' | 'draining'
  readonly version: string
  readonly weight: number
}

export interface TransferEntry extends ProcessEntry {
  /** `tcp://host:port` of each client port. */
  readonly clientAddresses: readonly string[]
}

export interface ReplicaEntry {
  /** The replica's id, from 1 to 255. It is unique within its group and never reused. */
  readonly replicaId: number
  readonly nodeId: string
  readonly address: string
}

export interface RouterEntry extends ReplicaEntry {
  readonly role: 'voter' | 'learner'
  readonly bootId: number
  readonly state: 'up' | 'down'
}

/**
 * Maps node ids to peer addresses, for the nodes that the cluster depends on. Replicas count even
 * while they are down. A gateway or logic stays in the table after its node was retired, so it
 * counts only while it is not down.
 */
export function nodesInUse({ arbiters, sets }: RoutingTable): Map<string, string> {
  const routers = sets.flatMap(set => set.routers)
  const all = sets.flatMap(set => [...set.routers, ...set.transfers, ...set.logics])
  // Later entries take precedence: a running process has announced the current address.
  const entries = [...arbiters, ...routers, ...all.filter(({ state }) => state !== 'down')]
  return new Map(entries.map(({ nodeId, address }) => [nodeId, address]))
}

/**
 * Whether the table shows at least half of a set's voters as failed. A router that has never run is
 * still starting, and does not count as failed.
 */
export function lacksMajority({ routers }: SetEntry): boolean {
  const voters = routers.filter(({ role }) => role === 'voter')
  const failed = voters.filter(({ state, bootId }) => state === 'down' && bootId !== 0)
  return failed.length > 0 && 2 * failed.length >= voters.length
}
