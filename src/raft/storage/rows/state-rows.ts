import { isDeepStrictEqual } from 'node:util'
import type { SnapshotMeta } from '../../types.ts'

/** The records that exist once per group or database, stored as MessagePack. */

export interface Progress {
  readonly applied: number
  /** Generation of the live rows. */
  readonly generation: number
}

/** The position before the first entry of the log. */
export interface LogStart {
  readonly index: number
  readonly term: number
  readonly chain: number
}

export interface Install {
  readonly snapshotId: number
  readonly meta: SnapshotMeta
  readonly generation: number
  readonly chunks: number
}

export interface Quarantine {
  readonly reason: string
  /** Whether the log and rows are only what remained after damage. */
  readonly remains: boolean
}

export interface Identity {
  readonly node: string
  /** A random id that changes when data is lost. Peers must then not rely on earlier messages. */
  readonly incarnation: number
}

export function sameMeta(a: SnapshotMeta, b: SnapshotMeta): boolean {
  return isDeepStrictEqual(a, b)
}
