import { createHash, randomBytes } from 'node:crypto'
import type { ConnectedCluster } from '@ringset/sdk/client/core-env.ts'
import type { StoredSession } from '../../foundation/devices/stored-session.ts'
import type { Position, Revision } from './position.ts'

/*
 * A position has only the cursors that one answer has moved, so it is valid only together with the
 * state of the stored session on which that answer was based. The *revision* of a session names
 * this state: it is a hash over all positions that were confirmed (ADR 247).
 */

/** What a call presents. `unknown`: a position that this stored session has not signed. */
export type Presented = Position | 'nothing' | 'unknown'

const firstRevision: Revision = { count: 0, digest: '' }
const digestBytes = 9

export function revisionOf(stored: StoredSession): Revision {
  return stored.history.revision ?? firstRevision
}

/**
 * Adds the cursors of a position to the stored session, if the position is the next one or is the
 * last one again. Otherwise the client or the session has gone back in time, or a copy of the
 * client has confirmed other events: the result is then false, and nothing changes.
 */
export function confirm(stored: StoredSession, position: Position, clusterId: number): boolean {
  const before = position.basis?.revision ?? firstRevision
  const after = revisionAfter(position)
  // A server of version 2.0.0 removes the revision when it writes the session.
  const { digest } = stored.history.revision ?? before
  if (digest !== before.digest && digest !== after.digest) return false
  stored.setHistory({ clusterId, revision: after })
  stored.advance([...position.cursors].map(([session, msgid]) => ({ session, msgid })))
  return true
}

/**
 * Brings a stored session to the position of a call. Returns false if the session cannot continue
 * exactly there. The client then needs the event `reset`.
 * @param cluster the answer to a CONNECT with the mark of that position.
 */
export function resume(
  stored: StoredSession,
  presented: Presented,
  cluster: ConnectedCluster
): boolean {
  const { clusterId, isRolledBack = false, serverTimeMs } = cluster
  const isRestored = stored.isRestored(cluster)
  if (typeof presented === 'string') {
    // The id of the original stays until the client has confirmed the reset.
    stored.setHistory({ revision: revisionOf(stored), ...(!isRestored && { clusterId }) })
    return presented === 'nothing' && !isRestored
  }
  const { basis } = presented
  const isOtherHistory = isRolledBack || (basis ? basis.clusterId !== clusterId : isRestored)
  if (!isOtherHistory && confirm(stored, presented, clusterId)) return true
  // The backup has all that the client has confirmed before, so its backlog need not be skipped.
  const isOfOriginal = basis !== undefined && basis.clusterId === stored.history.clusterId
  if (isOfOriginal && !isRolledBack && confirm(stored, presented, basis.clusterId)) return false
  const { count } = revisionOf(stored)
  if (!isOtherHistory && revisionAfter(presented).count < count) return false
  // The session lacks events that the client has processed. They were stored before the mark.
  const markMs = Math.min(basis?.mark?.atMs ?? 0, serverTimeMs)
  stored.setHistory({
    skipToMs: Math.max(markMs, stored.history.skipToMs ?? 0),
    // A copy of the client must learn that events are skipped.
    revision: { count: count + 1, digest: randomBytes(digestBytes).toString('base64url') }
  })
  return false
}

function revisionAfter({ basis, cursors }: Position): Revision {
  const before = basis?.revision ?? firstRevision
  if (cursors.size === 0) return before
  const hash = createHash('sha256').update(JSON.stringify([before.digest, [...cursors]]))
  return { count: before.count + 1, digest: hash.digest().toString('base64url', 0, digestBytes) }
}
