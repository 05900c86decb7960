/*
 * The scope of a guest: the conversations and the users that are visible to the guest. The guest's
 * set derives the scope from its copies of the guest's own conversations. It never looks at another
 * name, so neither the response nor its latency shows whether that name exists.
 */

import type { ErrorCode } from '@ringset/base'
import { isGroup, isUid, memberIndexOf, p2pSession, peerOf, readSession } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import type { GuestScope } from '@ringset/protocol/server'
import { isPresent } from '#conversation/groups/state/member.ts'
import type { Host } from '#conversation/host.ts'
import { listedParticipant, userOf } from './user-views.ts'

/** The users whose profiles a guest can see, and the subset that the guest can message. */
interface People {
  readonly visible: Set<string>
  readonly reachable: Set<string>
}

/** Computes the response to GUEST_SCOPE incrementally. */
export function* guestScope(
  host: Host,
  { uid, sessions, uids, isConfined }: PayloadOf<'GUEST_SCOPE'>
): Generator<undefined, GuestScope | ErrorCode> {
  const { env, machine, rows } = host
  const { slot } = userOf(host, uid)
  if (machine.access.isLockedOut(rows, slot, uid, env.wallMs())) return 'BANNED'
  if (!machine.access.isGuest(rows, slot, uid)) {
    const visible = isConfined ? yield* acquaintances(host, uid, uids) : uids
    return { isGuest: false, readable: sessions, writable: sessions, visible }
  }
  const peers = sessions.flatMap(session => peerIn(session, uid) ?? [])
  const people = yield* findPeople(host, uid, new Set([...peers, ...uids.filter(isUid)]))
  const visible = uids.filter(other => people.visible.has(other))
  const scope: GuestScope = { isGuest: true, readable: [], writable: [], visible }
  for (const session of sessions) {
    const peer = peerIn(session, uid)
    if (peer !== undefined) {
      const hasMessages = (listedParticipant(host, uid, session)?.latest ?? 0) > 0
      if (hasMessages || people.visible.has(peer)) scope.readable.push(session)
      if (people.reachable.has(peer)) scope.writable.push(session)
    } else if (isGroup(session) && machine.copies.listing(rows, slot, uid, session).listed) {
      const participant = listedParticipant(host, uid, session)
      // If the introduction arrived before the roster, the caller must retry.
      if (participant === undefined) return 'ROUTER_BEHIND'
      scope.readable.push(session)
      if (participant.isPresent) scope.writable.push(session)
    }
    yield
  }
  return scope
}

/** Unlike a guest, another confined user may have begun a direct conversation. */
function* acquaintances(host: Host, uid: string, uids: string[]): Generator<undefined, string[]> {
  const valid = uids.filter(isUid)
  const strangers = new Set(valid.filter(other => !hasWritten(host, uid, other, uid)))
  const { visible } = yield* findPeople(host, uid, strangers)
  return valid.filter(other => !strangers.has(other) || visible.has(other))
}

function peerIn(session: string, uid: string): string | undefined {
  const named = readSession(session)
  return named && peerOf(named, uid)
}

/**
 * Finds the people whom a guest can reach: the users who have written to the guest, and the current
 * members of the guest's groups. A former member stays visible if the guest can read messages from
 * the time of that membership.
 */
function* findPeople(
  host: Host,
  uid: string,
  wanted: ReadonlySet<string>
): Generator<undefined, People> {
  const { machine, rows } = host
  const contacts = [...wanted].filter(other => other === uid || hasWritten(host, other, uid))
  const people = { visible: new Set(contacts), reachable: new Set(contacts) }
  for (const session of machine.users.groups(rows, userOf(host, uid).slot, uid)) {
    if (people.reachable.size === wanted.size) break
    const guest = listedParticipant(host, uid, session)
    if (guest?.isPresent !== true) continue
    const { row, readable } = guest
    const { dissolved } = machine.groups.info(rows, row)
    for (const other of wanted) {
      const member = machine.groups.member(rows, row, other)
      if (isPresent(member) && !dissolved) people.reachable.add(other)
      const overlaps = member?.intervals.some(({ from, to }) =>
        readable.some(range => range.from <= to && from <= range.to)
      )
      if (overlaps) people.visible.add(other)
    }
    yield
  }
  return people
}

/** @param reader the one of the two whose copy this set has. */
function hasWritten(host: Host, from: string, to: string, reader = to): boolean {
  const session = p2pSession(from, to)
  const members = listedParticipant(host, reader, session)?.row.state.members
  return (members?.[memberIndexOf(session, from)]?.sent ?? 0) > 0
}
