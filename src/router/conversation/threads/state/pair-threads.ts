import { eraMessages, parseSession } from '@ringset/protocol'
import type { Message } from '@ringset/protocol/packets'
import { endless, type Member } from '#conversation/groups/state/member.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'

/* Threads in a direct conversation use the same row kinds as group threads. */

/** The two users of a session; empty for a group. */
export function pairOf(session: string): readonly string[] {
  const parts = parseSession(session)
  return parts.type === 'p2p' ? [...new Set(parts.members)] : []
}

/** The members who get a reply. */
export function involvedBy(session: string, { from, header }: Message): readonly string[] {
  return header?.withheld ? [from] : pairOf(session)
}

/** Represents a direct-conversation user as a group member who has always been present. */
export function pairMember(uid: string): Member {
  const intervals = [{ from: 0, to: endless }]
  return {
    uid,
    role: 'member',
    mutedUntilMs: 0,
    removed: false,
    changedAtMs: 0,
    historyTo: 0,
    intervals
  }
}

/**
 * Whether a direct conversation may have replies. A false result saves a look-up for most
 * conversations. A reply has an ordinal, but does not count as sent. After a break, ordinals may
 * repeat.
 */
export function mayHaveReplies({ state, latest }: SessionRow): boolean {
  return state.ordinal !== state.members[0]!.sent + state.members[1]!.sent || latest >= eraMessages
}
