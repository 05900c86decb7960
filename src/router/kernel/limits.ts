import type { DeviceClass, Policies } from '@ringset/protocol'
import { groupLimits } from '@ringset/protocol/packets'
import { openPolicy, type Policy } from '@ringset/routing-table/access'

/** The `retention` section of the configuration. */
export interface RetentionSettings extends Policies {
  readonly archiveRemoved?: boolean
  readonly quotas?: readonly { readonly tenant: string; readonly storedBytes: number }[]
  readonly usersMaySet: boolean
  readonly graceMs: number
  readonly deduplicationMs: number
}

/** Limits on a router. */
export interface RouterLimits {
  /** Maximum length of a message body, in bytes. */
  readonly bodyBytes: number
  /** Maximum number of connected devices of one user, by class: 1 to 32. */
  readonly devices: Readonly<Record<DeviceClass, number>>
  /** How long a user may edit or recall a message. 0 means no limit. */
  readonly editWindowMs: number
  /** How long `KeptKeys` keeps a key, and the maximum number of keys per sender and session. */
  readonly idempotencyWindowMs: number
  readonly idempotencyKeys: number
  /** How many conversations or groups one user may start per hour. 0 means no limit. */
  readonly newConversationsPerHour: number
  readonly newGroupsPerHour: number
  /** How often one user may join one group within an hour. 0 means no limit. */
  readonly joinsPerHour: number
  /** Whether users without a profile are barred from new conversations and from groups. */
  readonly refusesUnknownUsers: boolean
  /** Whether a tenant's users see each other's presence before they have exchanged a message. */
  readonly hasTeamPresence: boolean
  /** Whether users can reach only the users, groups and rooms of their own tenant. */
  readonly isolatesTenants: boolean
  /** The bots that serve all tenants. */
  readonly sharedBots: readonly string[]
  /** The administrators and viewers that the configuration lists. */
  readonly operators: readonly string[]
  /** The namespaces, which decide what former members may read. */
  readonly policy: Policy
  /** The maximum total size of one user's stored messages. 0 means no limit. */
  readonly storedBytesPerUser: number
  readonly retention: RetentionSettings
  /** Limits on one log entry. An entry that has reached `entryBytes` takes no more commands. */
  readonly entryCommands: number
  readonly entryBytes: number
  /**
   * The minimum interval between log entries under load. It applies only if waiting lets an entry
   * batch more commands.
   */
  readonly gatherMs: number
  /** Maximum count and total size of pending commands. Beyond them, requests get OVERLOADED. */
  readonly pendingCommands: number
  readonly pendingBytes: number
  /** The maximum number of reads waiting for leadership confirmation. */
  readonly pendingReads: number
  /**
   * Maximum size of the messages in a response to SYNC or HISTORY_READ, in bytes. One message is
   * always allowed.
   */
  readonly pageBytes: number
  readonly pageMessages: number
  /** The number of recent session changes that are indexed for heartbeats. */
  readonly indexedChanges: number
  /** If a user has at most this many conversations, list requests and new devices scan them all. */
  readonly scannedSessions: number
  /** The changed sessions that one response to SYNC reports. */
  readonly changedSessions: number
  /** The maximum clock skew between two nodes. `ringset doctor` fails if it is exceeded. */
  readonly clockMarginMs: number
  /** The conversations that one request for an inbox examines. The next request continues. */
  readonly inboxSteps: number
  /**
   * A user with more conversations than this gets a persistent sort index. The value is at least 1.
   */
  readonly unorderedSessions: number
  /**
   * A group with more members than this becomes *large*: its roster is spread over more rows, so
   * that a join stays cheap (docs/internals/large-groups.md). Only tests choose a different value.
   */
  readonly largeGroupAbove: number
  /** Maximum groups plus online members in a leader's cache: see `AudienceCache`. */
  readonly cachedListeners: number
  /** The maximum items and bytes per channel batch, and in-flight batches per target set. */
  readonly channelItems: number
  readonly channelBytes: number
  readonly channelWindow: number
  /**
   * The changes that the write log of a moving slot keeps. Beyond them, the copy starts over. With
   * 0, slots move without a write log.
   */
  readonly movedChanges: number
  /** The memory and the disk space for the segments of the search index. */
  readonly searchMemoryBytes: number
  readonly searchDiskBytes: number
  /**
   * The messages in a full segment of the search index, at most 65,536. A session with more than a
   * quarter of this is indexed once for all its readers. Only tests choose a different value.
   */
  readonly searchSegmentMessages: number
  /** The first leader after a start waits at most this long for its witnesses: see `Fence`. */
  readonly witnessWaitMs: number
}

export const defaultRouterLimits: RouterLimits = {
  bodyBytes: 64 * 1024,
  devices: { mobile: 1, desktop: 1, web: 8, bot: 32 },
  editWindowMs: 0,
  idempotencyWindowMs: 86_400_000,
  idempotencyKeys: 100_000,
  newConversationsPerHour: 0,
  newGroupsPerHour: 0,
  joinsPerHour: 0,
  refusesUnknownUsers: false,
  hasTeamPresence: false,
  isolatesTenants: false,
  sharedBots: [],
  operators: [],
  policy: openPolicy,
  storedBytesPerUser: 0,
  retention: {
    maxAgeMs: 0,
    maxCount: 0,
    tenants: [],
    usersMaySet: true,
    graceMs: 3_600_000,
    deduplicationMs: 604_800_000
  },
  /** Commands in one log entry. At the limit: a new entry begins. */
  entryCommands: 1_024,
  /**
   * Size of one log entry. At the limit: a new entry begins; the last command may exceed the limit.
   */
  entryBytes: 512 * 1024,
  /**
   * Batching delay between log entries under CPU contention; single-replica groups have no delay.
   * At the limit: the entry is sent.
   */
  gatherMs: 8,
  /** Commands in progress. At the limit: `OVERLOADED`. */
  pendingCommands: 16_384,
  /**
   * Total size of pending commands, plus 2,048 bytes per message waiting for an entry. At the
   * limit: `OVERLOADED`; one user may not use more space than remains free.
   */
  pendingBytes: 32 * 1024 * 1024,
  /** Reads waiting for the leader's confirmation. At the limit: `OVERLOADED`. */
  pendingReads: 8_192,
  /**
   * Total size of messages in a response to SYNC, HISTORY_READ or CONVERSATIONS. At the limit: the
   * rest follows with the next request; at least one message is returned.
   */
  pageBytes: 256 * 1024,
  /** Messages per page. At the limit: the rest follows with the next request. */
  pageMessages: 1_000,
  /**
   * Session changes indexed for heartbeats. At the limit: a device that has missed an older change
   * compares all of its sessions.
   */
  indexedChanges: 512 * 1024,
  /**
   * Conversations per user that are scanned for each list request and new device. At the limit: the
   * leader caches their ordering, and new devices start from a timestamp.
   */
  scannedSessions: 32,
  changedSessions: 1_000,
  clockMarginMs: 60_000,
  inboxSteps: 5_000,
  /**
   * Conversations per user without a stored ordering. At the limit: each direct message also
   * updates the user's time index.
   */
  unorderedSessions: 512,
  largeGroupAbove: groupLimits.listedMembers,
  /**
   * Online members cached on a leader. At the limit: the least recently used idle group is evicted,
   * and its members are reloaded for its next message. Above twice the limit, busy groups are also
   * evicted once their digests are sent.
   */
  cachedListeners: 200_000,
  /** Items per channel batch. At the limit: the rest follows in the next batch. */
  channelItems: 512,
  /** Size of a channel batch. At the limit: the rest follows in the next batch. */
  channelBytes: 512 * 1024,
  /**
   * Channel batches in flight per target set. At the limit: the rest stays in the outbox on disk,
   * which is limited only by the disk. Between sites, up to 8 times as many small batches are in
   * flight.
   */
  channelWindow: 4,
  /**
   * Changes in the write log of a moving slot. At the limit: the slot is copied again, while it
   * stays in service.
   */
  movedChanges: 256 * 1024,
  /** Memory for the search index. At the limit: the least recently used parts move to files. */
  searchMemoryBytes: 32 * 1024 * 1024,
  /**
   * Disk space for the search index. At the limit: idle accounts leave the index; if none is idle,
   * searches scan the messages.
   */
  searchDiskBytes: 2 ** 30,
  /** Messages in a segment of the search index. At the limit: a new segment begins. */
  searchSegmentMessages: 16_384,
  /**
   * Time that a starting set waits for its witnesses. At the limit: the set starts serving, and is
   * fenced on first contact if its data is stale.
   */
  witnessWaitMs: 3_000
}
