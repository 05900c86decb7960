import type { RaftStatus } from '../raft-api.ts'
import { entryKinds, type LogEntry, type ReplicaId } from '../types.ts'

/** An operator command to rebuild a group from one replica's log, abandoning all other logs. */
export interface Refounding {
  /** The replicas that stay in the group. A snapshot replaces their logs. */
  readonly learners: readonly ReplicaId[]
  /** The highest known term among those replicas. */
  readonly term: number
  /** The log continues after this index: see `refoundingIndex`. */
  readonly index: number
  /** Whether entries that are not known to be committed are applied. Otherwise they are dropped. */
  readonly keepsTail: boolean
  /** Returns the first entry for the state machine, after all kept entries were applied. */
  data(): Buffer
}

/**
 * Builds the write that makes a replica the only voter of its group. Its entries count as
 * committed.
 * @param branch the data of the entry that begins the new branch.
 */
export function refoundingWrite(request: Refounding, status: RaftStatus, branch: Buffer) {
  const { learners, index } = request
  const term = Math.max(status.term, request.term) + 1
  const membership = { voters: [status.id], outgoing: [], learners }
  const entries: LogEntry[] = [
    { index: index + 1, term, kind: entryKinds.noop, data: branch },
    { index: index + 2, term, kind: entryKinds.normal, data: request.data() }
  ]
  const hardState = { term, vote: status.id, commit: index + entries.length }
  return { skipTo: { index, term }, membership, entries, hardState, healed: true, sync: true }
}
