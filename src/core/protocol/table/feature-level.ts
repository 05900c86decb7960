import { RingsetError } from '#base/errors.ts'
import type { RoutingTable } from './table.ts'

/** The level of version 1.1.0, whose data is the oldest that this program reads (ADR 210). */
export const oldestLevel = 3

/**
 * The feature level from which each feature may be used. A level stands for commands, rows, packets
 * and sections of the routing table that older programs cannot process. A released entry never
 * changes. docs/internals/extending.md describes how to add one.
 */
export const featureLevels = {
  // Version 2.0.0.
  /** Groups become large. */
  largeGroups: 4,
  /** The group setting `slowMode`. */
  slowMode: 4,
  /** A user's default for notifications, and `all` and `nothing` for a conversation. */
  notificationLevels: 4,
  /** Threads in a conversation of two. */
  pairThreads: 4,
  /** The fields of a message that only services send: `previewOf` and the later ones. */
  serviceFields: 4,
  /** The flag `received` of a request for history, which older routers ignore. */
  receivedHistory: 4,
  /** Gateways accept HTTP clients from other nodes, and not only MQTT clients. */
  sync: 4,
  /** The team link of a tenant is stored in the slots of that tenant. */
  tenantLinks: 4,

  // Version 2.1.0.
  /** The packets of handlers. */
  handlers: 5,
  /** Tenants are added to a running cluster, and placed in several sets. */
  splits: 5,
  /** The routing table has drained zones. */
  drains: 5,
  /** Leaders begin branches. */
  branches: 5,
  /** The home of a group answers THREAD, PINS and REACTIONS of users who have not joined. */
  visitors: 5,
  /** Leaders apply the quotas of collections. */
  recordQuotas: 5,
  /** The setting `directory.presence`. */
  teamPresence: 5,

  // Version 2.1.1.
  /** The group setting `reading`. */
  reading: 6,

  // Version 2.2.0.
  /** Outdated sets are fenced, and a recovery reads the copies of all sets. */
  fencing: 7,
  /** CONVERSATIONS reads given sessions, and routers accept the signals of users from services. */
  syncStates: 7,
  /** The routing table has the stable version of each handler. */
  stableVersions: 7,
  /** Commands and packets of moves name several slots, and all slots may move at once. */
  batches: 7,
  /** The fields `deferred`, `permit` and `reminder` of a message, and so the schedule. */
  deferredMessages: 7,
  /** Accounts of guests, which an older node would serve like those of members. */
  guests: 7,
  /** Conferences of telephones, whose legs an older node would drop from the record. */
  dialOuts: 7,
  /** The tokens of a restored cluster name it, and its table has the time of its takeover. */
  clusterTokens: 7,
  /** Routers count messages, new users and the bytes of files. */
  statistics: 7,

  // Version 3.0.0.
  /** The MQTT port accepts a PROXY header from `cluster.proxies`. */
  proxiedMqtt: 8,
  /** Routers count the stored data of tenants, and apply `retention.quotas`. */
  tenantBytes: 8
} as const

/** The highest feature level that this program knows. */
export const highestLevel: number = Math.max(...Object.values(featureLevels))

/** Whether all nodes can process what `level` has introduced. */
export function hasLevel(table: Pick<RoutingTable, 'level'> | undefined, level: number): boolean {
  return level <= (table?.level ?? oldestLevel)
}

/** The error that stops a node which knows `knownLevel`, if it cannot serve that `level`. */
export function levelFault(level: number, knownLevel: number): RingsetError | undefined {
  if (level < oldestLevel) {
    const text = `the cluster has feature level ${level}; this program needs level ${oldestLevel} (version 1.1.0) or higher`
    return new RingsetError('FORMAT_TOO_OLD', text, { level, oldestLevel })
  }
  if (level <= knownLevel) return undefined
  const text = `the cluster has feature level ${level}, but this program knows only level ${knownLevel}`
  return new RingsetError('VERSION_TOO_OLD', text, { level, knownLevel })
}
