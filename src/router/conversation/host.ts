import type { KernelHost } from '#kernel/leader/host.ts'
import type { Archive } from './retention/leader/archive.ts'
import type { BaseReaders } from './retention/leader/base-readers.ts'
import type { DeletionClock } from './retention/leader/deletion-clock.ts'
import type { RouterState } from './router-state.ts'

/**
 * What a router replica has whether it leads or not, with the conversation's tables and settings.
 */
export interface Host extends KernelHost {
  readonly machine: RouterState
  /** A gateway that has not renewed its lease for this long is declared dead. */
  readonly transferLeaseMs: number
  readonly archive: Archive | undefined
  /**
   * Whether archived messages are unreachable: no archive is configured, but the operator has not
   * abandoned the messages in a previous archive.
   */
  lacksArchive(): boolean
  readonly baseReaders: BaseReaders
  readonly clock: DeletionClock
}
