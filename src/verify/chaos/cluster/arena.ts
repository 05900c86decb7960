import type { OpenChanges } from '@ringset/operations/launch/open-changes.ts'
import type { RunningCluster, WaitOptions } from '@ringset/operations/launch/running-cluster.ts'
import type { ClusterConfig } from '@ringset/server/config/schema/schema.ts'
import type { ClusterControl } from '@ringset/server/services/control/cluster-control.ts'
import type { ControlClient } from '@ringset/server/services/control/control-client.ts'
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
   * Waits until every node runs, every group has a leader and the routing table has every process.
   * Throws TIMEOUT or NODE_FAILED.
   */
  waitReady(options?: WaitOptions): Promise<unknown>
}

/** The cluster of a drill, and what the drill may do to it. */
export interface Arena {
  readonly cluster: DrillCluster
  /** Undefined if the drill cannot reach the processes. */
  readonly processes: RunningCluster | undefined
  /** Undefined if unknown. The drill has no service check then. */
  readonly secret: Buffer | undefined
  /** For back ends. */
  readonly credential: string
  /** Of the sink of a temporary cluster. */
  readonly receiver?: EventReceiver | undefined
  /** Only for a temporary cluster whose scenario has requests to handlers. */
  readonly endpoints?: SampleEndpoints | undefined
  /** Only for scenarios with power losses. */
  readonly disks?: NodeDisks | undefined
  /** Prefix of the names of users, backends and sequences. */
  readonly prefix: string
  /** The cluster continues after the drill, so every fault must be repaired. */
  readonly lasting: boolean
  /** Changes that are not undone yet. */
  readonly changes: OpenChanges
  /** A connect token for a user. */
  token(uid: string): string | (() => Promise<string>)
  /** Creates a key for the server API. Only a temporary cluster for a program has it. */
  api?(): Promise<{ readonly url: string; readonly key: string }>
  /** The cluster is no longer needed. Resolves when no operation in progress can take long. */
  giveUp(): Promise<void>
}
