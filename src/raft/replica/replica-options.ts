import type { Clock, Log, Metrics, Random } from '../../base/ports.ts'
import type { RaftConfig } from '../raft-api.ts'
import type { Membership, RaftMessage } from '../types.ts'
import type { StateMachine } from './state-machine.ts'
import type { GroupStore } from './store.ts'
import type { TrimLimits } from './trim.ts'

export interface ReplicaOptions {
  readonly config: RaftConfig
  readonly tickMs: number
  readonly store: GroupStore
  readonly machine: StateMachine
  /** Members of a group that has never run here. */
  readonly bootstrap: Membership
  readonly clock: Clock
  readonly random: Random
  readonly log: Log
  readonly metrics: Metrics
  readonly trim: TrimLimits
  /** Approximate size of a snapshot's chunks; default 128 KiB. */
  readonly snapshotChunkBytes?: number
  /** Whether this replica should avoid leadership at present; called in every tick. */
  reluctant?(): boolean
  /** Whether files of its database are damaged; called in every tick. */
  damaged?(): boolean
  /** Disk space that may be used, in bytes, without the reserve; unlimited by default. */
  spareBytes?(): number
  send(message: RaftMessage): void
  /**
   * There is work that did not start with a call of the role (a disk write finished): flush soon.
   */
  wake(): void
  /** The replica began or ceased to lead and serve requests (see `leading`). */
  onLeadership?(leading: boolean): void
}
