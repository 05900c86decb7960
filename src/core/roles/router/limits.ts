import type { DeviceClass } from '#protocol/device-class.ts'
import { groupLimits } from '#protocol/packets/group-layouts.ts'
import type { Policies } from '#protocol/stricter-limits.ts'

/** The `retention` section of the configuration. */
export interface RetentionSettings extends Policies {
  readonly archiveRemoved?: boolean
  readonly quotas?: readonly { readonly tenant: string; readonly storedBytes: number }[]
  readonly usersMaySet: boolean
  readonly graceMs: number
  readonly deduplicationMs: number
}

/** Limits on a router; see docs/reference/limits.md. */
export interface RouterLimits {
  /** Maximum length of a message body, in bytes. */
  readonly bodyBytes: number
  /** Maximum number of connected devices of one user, by class: 1 to 32. */
  readonly devices: Readonly<Record<DeviceClass, number>>
  /** Time in which a user may edit or recall a message; 0 = no limit. */
  readonly editWindowMs: number
  /** How long `KeptKeys` keeps a key, and how many one sender may have in one session. */
  readonly idempotencyWindowMs: number
  readonly idempotencyKeys: number
  /** How many conversations or groups one user may start per hour; 0 = no limit. */
  readonly newConversationsPerHour: number
  readonly newGroupsPerHour: number
  /** How often one user may join one group within an hour; 0 = no limit. */
  readonly joinsPerHour: number
  /** Whether a user without a profile is refused in a new conversation, and in a group. */
  readonly refusesUnknownUsers: boolean
  /** Whether the users of a tenant see each other's presence without a first message. */
  readonly hasTeamPresence: boolean
  /** Whether users can reach only the users, groups and rooms of their own tenant. */
  readonly isolatesTenants: boolean
  /** Size of the stored messages of one user; 0 = no limit. */
  readonly storedBytesPerUser: number
  readonly retention: RetentionSettings
  /** Limits on one log entry. An entry that has reached `entryBytes` takes no more commands. */
  readonly entryCommands: number
  readonly entryBytes: number
  /**
   * Under load an entry is delayed until the previous one is this old, in milliseconds, if that
   * collects more commands.
   */
  readonly gatherMs: number
  /** Maximum count and total size of pending commands. Beyond them, requests get OVERLOADED. */
  readonly pendingCommands: number
  readonly pendingBytes: number
  /** Maximum number of reads that wait for their confirmation. */
  readonly pendingReads: number
  /**
   * Maximum size of the messages in a response to SYNC or HISTORY_READ, in bytes. One message is
   * always allowed.
   */
  readonly pageBytes: number
  readonly pageMessages: number
  /** Number of the newest changes of sessions that a heartbeat can find. */
  readonly indexedChanges: number
  /**
   * For a user with up to this many conversations, the list and a new device examine all of them.
   */
  readonly scannedSessions: number
  /**
   * A user with more conversations than this gets a persistent sort index. The value is at least 1.
   */
  readonly unorderedSessions: number
  /**
   * A group with more members becomes *large*: its roster is spread over more rows, so that a join
   * stays cheap (docs/internals/large-groups.md). Only tests choose a different value.
   */
  readonly largeGroupAbove: number
  /** Maximum groups plus online members in a leader's cache: see `AudienceCache`. */
  readonly cachedListeners: number
  /** Items and bytes of one channel batch, and batches in flight per target set. */
  readonly channelItems: number
  readonly channelBytes: number
  readonly channelWindow: number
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
  storedBytesPerUser: 0,
  retention: {
    maxAgeMs: 0,
    maxCount: 0,
    tenants: [],
    usersMaySet: true,
    graceMs: 3_600_000,
    deduplicationMs: 604_800_000
  },
  entryCommands: 1_024,
  entryBytes: 512 * 1024,
  gatherMs: 8,
  pendingCommands: 16_384,
  pendingBytes: 32 * 1024 * 1024,
  pendingReads: 8_192,
  pageBytes: 256 * 1024,
  pageMessages: 1_000,
  indexedChanges: 512 * 1024,
  scannedSessions: 32,
  unorderedSessions: 512,
  largeGroupAbove: groupLimits.listedMembers,
  cachedListeners: 200_000,
  channelItems: 512,
  channelBytes: 512 * 1024,
  channelWindow: 4,
  witnessWaitMs: 3_000
}
