import { RingsetError } from '@ringset/base'
import type { RoutingTable } from './table.ts'

/** The feature level of a finalized 3.0.0 cluster, the oldest whose data this program opens. */
export const oldestLevel = 8

/** The level of the previous release, and the lowest at which this program serves (ADR 407). */
export const servingLevel = 11

/**
 * The levels at which earlier releases changed the routing table. The log of the arbiters may begin
 * at any of them, and a replica that replays it must create the same tables, byte for byte.
 */
export const tableLevels = { '1.1.0': 3, '2.1.0': 5, '2.2.0': 7, '3.0.0': 8 } as const

/**
 * The feature level from which each feature may be used. A level stands for commands, rows, packets
 * and sections of the routing table that older programs cannot process. A released entry never
 * changes, and is removed once no command or stored format names it.
 * docs/internals/extending.md describes how to add one.
 */
export const featureLevels = {
  // Version 4.0.0.
  /** Sets drop the copies that conflict with the chosen history of a resumed set. */
  chosenHistory: 9,
  /** The log marks background writes of records, and a second arbiter skips epochs. */
  housekeeping: 9,
  /** Routers keep message idempotency keys for a set time, instead of only the last 255. */
  keptKeys: 9,
  /** The arbiters hold the maintenance lease. */
  maintenanceLease: 9,
  /** The routing table distinguishes a set from an earlier one with the same name. */
  setIncarnations: 9,
  /** Tenants can be suspended, and routers distinguish their bans from those of the operator. */
  tenantControl: 9,
  /** Routers and arbiters record each revocation, so that a recovery can replay it. */
  revocationLog: 9,

  // Version 4.1.0.
  /** Routers merge the revocation records of a name that has very many. */
  boundedRevocationLog: 10,
  /** A moving slot has a write log, so that all of it is copied before the seal. */
  streamedMoves: 10,
  /** What an API key creates names that key, and stops working if the key is declared leaked. */
  leakedKeys: 10,

  // Version 5.0.0.
  /** The replicas of a group compare hashes of their rows. */
  comparedReplicas: 11,
  /** Sets log a floor for their timestamps, below which a new device starts. */
  timeFloors: 11,
  /** A message can go to more than 255 other sets. */
  wideAppends: 11,
  /** A group records who created it, and has application data. */
  applicationGroups: 11,
  /** Routers log edits as revocations of the earlier text. */
  loggedEdits: 11,

  // Version 6.0.0.
  /** Every set stores a notice of each ban and erasure. */
  lockOutNotices: 12,
  /** The routing table says who created each key and sink, and whether it is suspended. */
  creations: 12,
  /** A person who is invited by address gets a uid that does not contain it. */
  opaqueUids: 12,
  /** A replica that cannot apply an entry asks the others, and a log entry marks a damaged row. */
  damageMarks: 12,
  /** The routing table records the level at which its cluster began. */
  firstLevel: 12,
  /** Routers keep the retry ids of server API clients for minutes, apart from idempotency keys. */
  retryIds: 12,
  /** A comparison records its replicas and disputes, and a leader can compare single key ranges. */
  disputes: 12,
  /** Groups and namespaces decide what former members keep. The table lists older namespaces. */
  formerMembers: 12,
  /** Nodes delete the leftovers of restores, and old console backups. */
  leftoverExpiry: 12,
  /** The directory indexes people under the current search terms. */
  searchTerms: 12,
  /** A group can be deleted. */
  groupDeletion: 12,
  /** Tenants need no slots of their own, and each set has a copy of their rules. */
  sharedTenants: 12,
  /** Groups have labels, and one change can cover labels, settings and members. */
  groupLabels: 12,
  /** An import marks the conversations to which it may upload without the usual check. */
  importTargets: 12,
  /** The Raft groups of a process send their small messages to a peer in one frame. */
  sharedRaftFrames: 12
} as const

/**
 * The highest feature level that this program knows. It is above `servingLevel` even without a new
 * format, because the arbiters tell this program from the previous release by its level.
 */
export const highestLevel: number = Math.max(servingLevel + 1, ...Object.values(featureLevels))

/** The release that introduced each level. */
const clusterVersions: Readonly<Record<number, string>> = {
  8: '3.0',
  9: '4.0',
  10: '4.1',
  11: '5.0',
  12: '6.0'
}

/**
 * Returns the cluster version for a feature level: the oldest version that can run at that level.
 * Operators see this name instead of the level number.
 */
export function clusterVersionOf(level: number): string {
  if (level > highestLevel) return `above ${clusterVersions[highestLevel]}`
  if (level > 0 && level < oldestLevel) return `below ${clusterVersions[oldestLevel]}`
  return clusterVersions[level] ?? 'unknown'
}

/** Whether all nodes support the features introduced at `level`. */
export function hasLevel(table: Pick<RoutingTable, 'level'> | undefined, level: number): boolean {
  return level <= (table?.level ?? oldestLevel)
}

/** Returns a fatal error if a node that supports up to `knownLevel` cannot run at `level`. */
export function levelFault(level: number, knownLevel: number): RingsetError | undefined {
  if (level < oldestLevel) {
    const text = 'the cluster version of this data is older than 3.0'
    return new RingsetError('FORMAT_TOO_OLD', text, { level, oldestLevel })
  }
  if (level <= knownLevel) return undefined
  const text = `the cluster version is ${clusterVersionOf(level)}, which this program does not support`
  return new RingsetError('VERSION_TOO_OLD', text, { level, knownLevel })
}

/** Throws FEATURE_DISABLED if a running cluster is too old for this program to operate it. */
export function mustBeCurrent({ level }: Pick<RoutingTable, 'level'>): void {
  if (level >= servingLevel) return
  const needed = clusterVersionOf(servingLevel)
  const text = `the cluster version is ${clusterVersionOf(level)}, and this command needs ${needed}`
  throw new RingsetError('FEATURE_DISABLED', text, {
    remedy: `If the nodes run ${needed}, run \`ringset upgrade --finalize\` with that version. Otherwise upgrade with a stop: run \`ringset upgrade --offline\`. For anything else, use the version that the nodes run.`
  })
}
