import type { ApiKey } from './api-keys.ts'

/**
 * The routing table. Immutable: a change is a new table with a higher epoch, created only where an
 * entry of the arbiter's log is applied (E-1).
 */
export interface RoutingTable {
  /**
   * 12 lowercase hex digits (48 bits), generated with the cluster. Only a change of this id permits
   * a lower epoch.
   */
  readonly clusterId: string
  /** 1, 2, 3 …; never decreases (I-6). */
  readonly epoch: number
  /** Feature level, from 1: every node knows it. It never decreases. See feature-level.ts. */
  readonly level: number
  /** The number of original slots: a power of two that never changes. See also `splits`. */
  readonly slotCount: number
  /** The runs of slots, ascending and without gaps. They cover all slots: see `slotTotal`. */
  readonly runs: readonly SlotRun[]
  /** Sorted by match and value. */
  readonly pins: readonly Pin[]
  /** The tenants, sorted by prefix. Those in the original slots never change. */
  readonly tenants: readonly Tenant[]
  /** The splits, in the order of their creation; missing before the first. None is ever removed. */
  readonly splits?: readonly TenantSplit[] | undefined
  /** The placements, sorted by tenant; missing if there are none. */
  readonly placements?: readonly Placement[] | undefined
  /** Slots that are moving to another set, ascending. `runs` still names their present owner. */
  readonly moves: readonly SlotMove[]
  /**
   * Rules that select a version of the logic service for some users. Sorted by version, which is
   * unique.
   */
  readonly grey: readonly GreyRule[]
  /** Sorted by id. */
  readonly sets: readonly SetEntry[]
  readonly arbiters: readonly ReplicaEntry[]
  /** Defined if the cluster was restored from a backup. Never changes. */
  readonly origin?: TableOrigin | undefined
  /** Missing until an operator changes a setting. */
  readonly settings?: Settings | undefined
  /** The keys of the server API, sorted by name. Missing if there are none. */
  readonly apiKeys?: readonly ApiKey[] | undefined
  /** Missing until the cluster is restored or replaced. */
  readonly lineage?: Lineage | undefined
  /**
   * For each ancestor in `lineage`, the time (wall clock) after which its sign-ins do not count
   * here: that of the backup. Version 2.2.0 has stored that of the takeover instead.
   */
  readonly replacedAtMs?: readonly number[] | undefined
  /** The drained zones, sorted by name; missing if there are none. */
  readonly drainedZones?: readonly DrainedZone[] | undefined
  /** The last recovery of lost sets; missing until a set is given up. */
  readonly recovery?: LastRecovery | undefined
  /** The last resumption of each set that has had one, sorted by set; missing if there is none. */
  readonly resumptions?: readonly Resumption[] | undefined
  /** Who is kept out after a restore or a recovery; missing while all users are admitted. */
  readonly closure?: Closure | undefined
  /** The times before which the sign-ins of many users do not count; missing if there are none. */
  readonly cutoffs?: readonly Cutoff[] | undefined
  /** The rejected versions of handlers, the oldest one first; missing if there are none. */
  readonly rejectedVersions?: readonly RejectedVersion[] | undefined
  /** The stable versions of handlers, sorted by tenant and name; missing if there are none. */
  readonly stableVersions?: readonly StableVersion[] | undefined
}

/** The version of a handler that serves the users whom no grey rule selects: see ADR 332. */
export interface StableVersion {
  /** The tenant of the instances; empty for those that serve all users. */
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

/** The recovery of lost sets: see ADR 321. */
export interface LastRecovery {
  /**
   * Recovered slots continue at least in this era. It rises with each lost set, because the
   * survivor of a set may not know of an earlier recovery.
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
  /** The run of its process that the operator has seen. A later one may have another disk. */
  readonly bootId: number
  /** The log of the set continues after this index. All histories below it are abandoned. */
  readonly index: number
  /** The epoch of the first table with this resumption. */
  readonly epoch: number
}

/** Some of the slots that existed at one time. */
export interface SlotSet {
  /** The number of all slots at that time. */
  readonly total: number
  /** A bitmap in hex digits, four slots in each. */
  readonly bits: string
}

/** Data has gone back in time, and its users are not admitted until an operator opens it. */
export interface Closure {
  /** Missing if the whole cluster is closed, which also keeps out API keys and back ends. */
  readonly slots?: SlotSet | undefined
  /** Wall clock: the data lacks the changes since this time. Missing if the time is unknown. */
  readonly sinceMs?: number | undefined
  /** The epoch of the table in which the closure last grew. */
  readonly epoch: number
}

/** Ends the sign-ins and tokens that were issued before a time. */
export interface Cutoff {
  /** The prefix of the affected uids. The empty one matches all. */
  readonly prefix: string
  /** If present, only the users in these slots are affected. */
  readonly slots?: SlotSet | undefined
  /** Wall clock. */
  readonly beforeMs: number
  /** The sign-ins were not revoked, but cannot be trusted. Their devices keep what they store. */
  readonly isVoid: boolean
}

/** A zone whose nodes get work only if no other node can do it: see ADR 296. */
export interface DrainedZone {
  readonly zone: string
  /** The ids of the zone's nodes, ascending. The table has the zone of no other node. */
  readonly nodes: readonly string[]
}

/**
 * What a cluster may do outside itself: see docs/operate/backup.md.
 * - `production`: it owns the archive and the file store, and calls sinks and push services.
 * - `trial`: it was restored and has not taken over. It only reads the stores.
 * - `replaced`: another cluster has taken over. It has the limits of a trial.
 */
export type ClusterMode = 'production' | 'trial' | 'replaced'

/** How a cluster is related to the others that were made from its data, or it from theirs. */
export interface Lineage {
  readonly mode: ClusterMode
  /** The ids of the clusters from which it descends by restores, the oldest first. */
  readonly ancestors: readonly string[]
  /** The epoch of the table with its last takeover. Missing before the first one. */
  readonly takeoverEpoch?: number | undefined
}

/** The backup from which a cluster was restored. */
export interface TableOrigin {
  /** Id of the cluster of the backup. */
  readonly clusterId: string
  /** Time of the backup, in milliseconds since 1970. */
  readonly backupAtMs: number
  /** All messages since the restore are in this era or a later one: see eras.ts. */
  readonly era: number
}

/** Values that override the configuration files of all nodes. */
export interface Settings {
  /** 1, 2, 3 …; a rollback also creates a new version. */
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
 * Keys with a common prefix and separate slots. Tenants that were declared before the first start
 * have the last original slots, without gaps, in the order of the table. A tenant that was added
 * later has the slots of a `Split`.
 */
export interface Tenant extends SlotRange {
  readonly id: string
}

/**
 * Gives the keys with a prefix new slots, one for each original slot (ADR 292). The split with
 * index i has the slots from (i + 1) × slotCount on. Its prefix may extend that of an earlier one.
 */
export interface Split {
  readonly prefix: string
  /** The epoch of the first table with this split. */
  readonly epoch: number
}

/** A split, and the tenant for which it was made. It remains after the removal of the tenant. */
export interface TenantSplit extends Split {
  readonly tenant: string
  /**
   * The epoch at which the tenant was added or removed, while the handles of its users may still be
   * stored as before that. Afterwards it is 0.
   */
  readonly changedEpoch: number
}

/** Keeps the slots of a tenant in some sets. */
export interface Placement {
  readonly tenant: string
  /** The ids of the sets, ascending. There is at least one. */
  readonly sets: readonly string[]
  /** Whether the sets are reserved for the tenant, and accept no other slots. */
  readonly isExclusive: boolean
}

/** The slots from `first` that only keys with `prefix` use. No prefix begins with another one. */
export interface SlotRange {
  readonly prefix: string
  readonly first: number
  readonly count: number
}

/**
 * Keeps the slot of a uid, or all slots of a tenant, in a set, regardless of the ring. `prefix`
 * exists only in the format: the users of a prefix without a tenant are spread over all slots.
 */
export interface Pin {
  readonly match: 'uid' | 'prefix' | 'tenant'
  readonly value: string
  readonly setId: string
}

/** Routes requests of some users, and only of these, to logic services of one version. */
export interface GreyRule {
  /** As announced by the logic services. Compared exactly. */
  readonly version: string
  /**
   * 0 to 100 in hundredths: percentage of all users, selected by a hash of the uid that is
   * independent of the slots.
   */
  readonly percent: number
  /** Uids, ascending. */
  readonly uids: readonly string[]
  /** Prefixes of uids, ascending. */
  readonly prefixes: readonly string[]
}

export interface SetEntry {
  readonly id: string
  readonly zone: string
  /**
   * `draining`: moves its slots away and accepts none. `lost`: has lost its majority permanently.
   * `routers` then contains only the replica whose data is read until the last slot has moved away.
   */
  readonly state: 'active' | 'draining' | 'lost'
  /** Share of slots relative to the other sets: 0.01 to 100 in hundredths. Default: 1. */
  readonly weight: number
  /** Each list sorted by id. */
  readonly transfers: readonly TransferEntry[]
  readonly logics: readonly ProcessEntry[]
  readonly routers: readonly RouterEntry[]
}

export interface ProcessEntry {
  readonly id: string
  readonly nodeId: string
  /** 0 until the process has announced itself. */
  readonly bootId: number
  /** `host:port` of the peer port of its node; empty while unknown. */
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
  /** 1–255, unique in its group, never reused. */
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
 * Node id → peer address of the nodes that the cluster depends on. Replicas count also while they
 * are down. A gateway or logic stays in the table after its node was retired, so it counts only
 * while it is not down.
 */
export function nodesInUse({ arbiters, sets }: RoutingTable): Map<string, string> {
  const routers = sets.flatMap(set => set.routers)
  const all = sets.flatMap(set => [...set.routers, ...set.transfers, ...set.logics])
  // Later entries take precedence: a running process has announced the present address.
  const entries = [...arbiters, ...routers, ...all.filter(({ state }) => state !== 'down')]
  return new Map(entries.map(({ nodeId, address }) => [nodeId, address]))
}

/** A router that has never run is starting, and does not count as failed. */
export function lacksMajority({ routers }: SetEntry): boolean {
  const voters = routers.filter(({ role }) => role === 'voter')
  const failed = voters.filter(({ state, bootId }) => state === 'down' && bootId !== 0)
  return failed.length > 0 && 2 * failed.length >= voters.length
}
