import type { ClusterConfig } from '@ringset/control/config'
import type { TableView } from '@ringset/routing-table'
import type { Driver } from './driver.ts'
import type { HistoryRecorder } from './history-recorder.ts'

/** The load of users and logic clients. The scenario of a drill has the limits and defaults. */
export interface TrafficPlan {
  readonly users: number
  /** Number of tenants. Each has its own slot, and its users write only to each other. */
  readonly tenants: number
  /** Share of users with a second device. */
  readonly secondDevices: number
  /** If true, users connect over WebSocket instead of TCP. */
  readonly webSocket?: boolean
  readonly messagesPerSecond: number
  /** Share of messages with more than 1,000 bytes. */
  readonly largeMessages: number
  /** Devices per second that disconnect and reconnect. */
  readonly reconnectsPerSecond: number
  /** New devices of existing users per second; at most one for each user. */
  readonly newDevicesPerSecond: number
  /** New users per second, until their number has doubled. */
  readonly newUsersPerSecond: number
  /**
   * The number of groups, each of about 20 users, and the rate of group operations: messages, read
   * cursor updates and membership changes.
   */
  readonly groups?: number
  readonly groupOperationsPerSecond?: number
  /**
   * The number of logic clients that append, read the latest msgid and request sequence numbers.
   */
  readonly backends: number
  readonly backendOperationsPerSecond: number
}

/** Called before the cluster stores data for a user or a group, possibly several times. */
export type OnName = (kind: 'user' | 'group', name: string) => void

export interface WorkloadOptions {
  readonly config: ClusterConfig
  /** Secret of the cluster; undefined if unknown. */
  readonly secret: Buffer | undefined
  /** The credential for back ends. Without it, no back ends run. */
  readonly credential?: string | undefined
  /** Creates a connect token for a user. Default: made from the secret. */
  readonly token?: (uid: string) => string | (() => Promise<string>)
  /** Prefix of the names of users, backends and sequences. */
  readonly prefix?: string
  /** The entry points that users ask for gateway addresses. Default: they know all gateways. */
  readonly entry?: string | readonly string[] | undefined
  readonly onName?: OnName
  /** The first routing table; see `Workload.adopt`. */
  readonly table: TableView
  readonly history: HistoryRecorder
  readonly seed: number
  /** Paces the load, for a caller that pauses it. Default: its own. */
  readonly driver?: Driver
  readonly plan: TrafficPlan
  /** One uid per planned user. Defaults to the prefix plus `user-1` and so on. */
  readonly uids?: readonly string[]
}
