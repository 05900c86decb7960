import type { ClusterConfig } from '@ringset/control/config'
import type { ClusterControl, ControlClient } from '@ringset/control/interface'
import type { OpenChanges, RunningCluster, WaitOptions } from '@ringset/operations/launch'
import type { EventReceiver } from '../../traffic/features/event-receiver.ts'
import type { NodeDisks } from './node-disks.ts'
import type { SampleEndpoints } from './sample-endpoints.ts'

/** The part of a cluster that a drill needs. */
export interface DrillCluster {
  readonly config: ClusterConfig
  readonly control: ClusterControl
  /** Throws NODE_UNKNOWN. */
  node(id: string): ControlClient
  /**
   * Waits until every node is running, every group has a leader and the routing table lists every
   * process. Throws TIMEOUT or NODE_FAILED.
   */
  waitReady(options?: WaitOptions): Promise<unknown>
}

/** The cluster that a drill runs against, and the drill's means of controlling it. */
export interface Arena {
  readonly cluster: DrillCluster
  /** Undefined if the drill cannot reach the processes. */
  readonly processes: RunningCluster | undefined
  /** The cluster secret. If it is unknown, the drill skips the service check. */
  readonly secret: Buffer | undefined
  /** The credential for back ends. */
  readonly credential: string
  /** Receives the events from a temporary cluster's sink. */
  readonly receiver?: EventReceiver | undefined
  /** Only for a temporary cluster whose scenario has requests to handlers. */
  readonly endpoints?: SampleEndpoints | undefined
  /** Only for scenarios with power losses. */
  readonly disks?: NodeDisks | undefined
  /** Prefix of the names of users, backends and sequences. */
  readonly prefix: string
  /** Whether the cluster outlives the drill, in which case every fault must be repaired. */
  readonly lasting: boolean
  /** Changes that have not been undone yet. */
  readonly changes: OpenChanges
  /** A connect token for a user. */
  token(uid: string): string | (() => Promise<string>)
  /**
   * Creates a key for the server API. Available only on a temporary cluster that tests a user's
   * program.
   */
  api?(): Promise<{ readonly url: string; readonly key: string }>
  /**
   * Signals that the cluster is no longer needed. Resolves once no pending operation can block for
   * long.
   */
  giveUp(): Promise<void>
}
