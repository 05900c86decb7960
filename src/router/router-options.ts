import type { Archive } from './conversation/retention/leader/archive.ts'
import type { KernelOptions } from './kernel/options.ts'
import type { FenceFacts } from './kernel/state/fence/set-history.ts'
import type { EventOptions } from './modules/journal/leader/event-options.ts'
import type { NotificationOptions } from './modules/notifications/leader/notification-term.ts'
import type { SearchFiles } from './modules/search/leader/index/search-files.ts'

export interface RouterOptions extends KernelOptions {
  /** A gateway that has not renewed its lease for this long is declared dead. */
  readonly transferLeaseMs: number
  /** The event journal settings. The journal is disabled by default. */
  readonly events?: EventOptions | undefined
  /** The push notification settings. Push notifications are disabled by default. */
  readonly notifications?: NotificationOptions | undefined
  /** Where expired messages go. By default they are deleted. */
  readonly archive?: Archive | undefined
  /** Where the search index overflows to. By default it is limited to memory. */
  readonly searchFiles?: SearchFiles | undefined
}

/** The state of a router, for the control API. */
export interface RouterStatus {
  readonly setId: string
  readonly replicaId: number
  readonly leading: boolean
  readonly leader: number
  readonly term: number
  readonly commit: number
  readonly applied: number
  readonly quarantined: boolean
  readonly slots: number
  /** The number of slots that have moved away but still have rows here. */
  readonly leaving: number
  /** The latest table epoch that the Raft group has acted on. */
  readonly routeEpoch: number
  readonly users: number
  readonly sessions: number
  /** The number of messages appended to timelines since this process started. */
  readonly messages: number
  readonly connections: number
  readonly pendingCommands: number
  readonly lastEntryCommands: number
  /** Defined if the set has been rolled back, and refuses all requests. */
  readonly fence: FenceFacts | undefined
  readonly outboxes: readonly {
    readonly targetSet: string
    readonly items: number
    readonly ageMs: number
  }[]
}
