import { expect, it } from 'vitest'
import { type SessionStore, StoredSession } from '../../foundation/devices/stored-session.ts'
import { confirm, resume, revisionOf, skipSeen } from './confirmations.ts'
import { claimedTimeMs, encodePosition, type SyncPosition } from './position.ts'

const original = 1
const restored = { clusterId: 2, restoredEra: 1, serverTimeMs: 9_000 }
const session = 'p2p/a/b'

/** A session of the original cluster that has acknowledged the first message. */
function backedUp(): StoredSession {
  const place = { uid: 'a', deviceId: 'http-x', seconds: 60 }
  const value = { id: 1, writer: 1, expiresAtMs: 0, subscriptions: [], clusterId: original }
  const found = { owner: 'a', key: 'http-x', value, version: 1 }
  const stored = new StoredSession({} as SessionStore, place, found as never)
  confirm(stored, positionAt(stored, 1), original)
  return stored
}

function positionAt(stored: StoredSession, msgid: number): SyncPosition {
  const mark = { position: { slotEpoch: 1, index: 1, branch: undefined }, atMs: 5_000 }
  const basis = { clusterId: original, revision: revisionOf(stored), mark }
  return { issuer: 1, cursors: new Map([[session, msgid]]), basis }
}

it('a restored session keeps its backlog if it has all that the client has confirmed', () => {
  const stored = backedUp()
  const position = positionAt(stored, 2)
  // Call twice, because the first response that carries the reset may be lost.
  for (let call = 0; call < 2; call++) expect(resume(stored, position, restored)).toBe(false)
  expect([stored.cursorOf(session), stored.history.skipToMs]).toEqual([2, undefined])
})

it('a restored session skips what a client that is further may have processed', () => {
  const further = backedUp()
  confirm(further, positionAt(further, 2), original)
  const stored = backedUp()
  expect(resume(stored, positionAt(further, 3), restored)).toBe(false)
  expect([stored.cursorOf(session), stored.history.skipToMs]).toEqual([1, 5_000])
})

it('a new session skips what the client has got from a session that is lost', () => {
  const kept = backedUp()
  const seenMs = claimedTimeMs(encodePosition('lost', positionAt(kept, 2)))
  const place = { uid: 'a', deviceId: 'http-x', seconds: 60 }
  const fresh = new StoredSession({} as SessionStore, place, undefined)
  for (const stored of [fresh, kept]) skipSeen(stored, seenMs, restored)
  expect([fresh.history.skipToMs, kept.history.skipToMs]).toEqual([5_000, undefined])
  expect(['a.b', 'MQ.b'].map(claimedTimeMs)).toEqual([0, 0])
})
