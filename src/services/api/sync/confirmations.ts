import { createHash, randomBytes } from 'node:crypto'
import type { ConnectedCluster } from '@ringset/sdk/internal/client'
import type { StoredSession } from '../../foundation/devices/stored-session.ts'
import type { Revision, SyncPosition } from './position.ts'

/*
 * A position has only the cursors that one answer has moved, so it is valid only together with the
 * state of the stored session on which that answer was based. The *revision* of a session names
 * this state: it is a hash over all positions that were confirmed (ADR 126).
 */

/** The position that a call presents. It is `unknown` if this stored session has not signed it. */
export type Presented = SyncPosition | 'nothing' | 'unknown'

const firstRevision: Revision = { count: 0, digest: '' }
const hashBytes = 9

export function revisionOf(stored: StoredSession): Revision {
  return stored.history.revision ?? firstRevision
}

/**
 * Applies a position's cursors to the stored session, if the position is the next in sequence or
 * repeats the previous position. Otherwise returns false and changes nothing. That happens if the
 * client or the session has rolled back, or if a copy of the client has acknowledged other events.
 */
export function confirm(stored: StoredSession, position: SyncPosition, clusterId: number): boolean {
  const before = position.basis?.revision ?? firstRevision
  const after = revisionAfter(position)
  // A stored session may have no revision yet.
  const { digest } = stored.history.revision ?? before
  if (digest !== before.digest && digest !== after.digest) return false
  stored.setHistory({ clusterId, revision: after })
  stored.advance([...position.cursors].map(([session, msgid]) => ({ session, msgid })))
  return true
}

/**
 * Brings a stored session to a call's position. Returns false if the session cannot continue
 * exactly there. The client then needs the `reset` event.
 * @param cluster the response to a CONNECT with the mark of that position.
 */
export function resume(
  stored: StoredSession,
  presented: Presented,
  cluster: ConnectedCluster
): boolean {
  const { clusterId, isRolledBack = false, serverTimeMs } = cluster
  const isRestored = stored.isRestored(cluster)
  if (typeof presented === 'string') {
    // After a restore, the session keeps the id of the original cluster until the client has
    // acknowledged the reset.
    stored.setHistory({ revision: revisionOf(stored), ...(!isRestored && { clusterId }) })
    return presented === 'nothing' && !isRestored
  }
  const { basis } = presented
  const isOtherHistory = isRolledBack || (basis ? basis.clusterId !== clusterId : isRestored)
  if (!isOtherHistory && confirm(stored, presented, clusterId)) return true
  // If the position is based on the session stored in the backup, the backup has everything that
  // the client had acknowledged. The client gets a reset, but no backlog is skipped.
  const isOfOriginal = basis !== undefined && basis.clusterId === stored.history.clusterId
  if (isOfOriginal && !isRolledBack && confirm(stored, presented, basis.clusterId)) return false
  const { count } = revisionOf(stored)
  if (!isOtherHistory && revisionAfter(presented).count < count) return false
  // The session has no acknowledgement for events that the client has processed. These events were
  // stored before the mark of the position, so the messages up to its time are skipped.
  const markMs = Math.min(basis?.mark?.atMs ?? 0, serverTimeMs)
  stored.setHistory({
    skipToMs: Math.max(markMs, stored.history.skipToMs ?? 0),
    // The revision gets a random hash, so that every other copy of the client gets a reset too, and
    // learns that events are skipped.
    revision: { count: count + 1, digest: randomBytes(hashBytes).toString('base64url') }
  })
  return false
}

/**
 * Sets up a new session for a client that has a position, but whose previous session was lost in a
 * restore or recovery. The new session reads each conversation from the start, and skips the old
 * messages.
 * @param seenMs the timestamp of that position's mark.
 */
export function skipSeen(stored: StoredSession, seenMs: number, cluster: ConnectedCluster): void {
  if (stored.isResumed || seenMs === 0) return
  stored.setHistory({ skipToMs: Math.min(seenMs, cluster.serverTimeMs) })
}

function revisionAfter({ basis, cursors }: SyncPosition): Revision {
  const before = basis?.revision ?? firstRevision
  if (cursors.size === 0) return before
  const hash = createHash('sha256').update(JSON.stringify([before.digest, [...cursors]]))
  return { count: before.count + 1, digest: hash.digest().toString('base64url', 0, hashBytes) }
}
