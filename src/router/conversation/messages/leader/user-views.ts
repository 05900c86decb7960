import { isGroup, memberIndexOf, parseSession, peerOf, routingKeyOf } from '@ringset/protocol'
import { decodeMessage, isRecalled } from '@ringset/protocol/content'
import type { Privacy, ReadState } from '@ringset/protocol/packets'
import { accessOf } from '#conversation/groups/leader/member-access.ts'
import { GroupParticipant } from '#conversation/groups/state/group-participant.ts'
import { type Member, newcomer } from '#conversation/groups/state/member.ts'
import type { Host } from '#conversation/host.ts'
import { FollowedThreads } from '#conversation/threads/state/followed-threads.ts'
import { mayHaveReplies, pairMember } from '#conversation/threads/state/pair-threads.ts'
import { ordinalAt } from '#kernel/state/sessions/ordinals.ts'
import type { SessionRow, UserRef } from '#kernel/state/sessions/sessions.ts'
import { firstMessage, readMessage } from '#kernel/state/sessions/timelines.ts'
import { viewerBit } from '../state/amendments.ts'
import { countErased, type ErasedRun } from '../state/erased-runs.ts'
import { MessageView } from '../state/message-view.ts'
import type { Participant } from '../state/participant.ts'
import { readStateOf } from '../state/participant.ts'
import { rulesOf } from '../state/session-rules.ts'
import { mayVisit } from './access.ts'

/* What one user sees of a conversation, given the user's settings. */

export function userOf({ env }: Host, uid: string): UserRef {
  return { slot: env.table().slotOf(uid), uid }
}

export function sessionRowOf({ env, machine, rows }: Host, session: string): SessionRow {
  return machine.sessions.get(rows, env.table().slotOf(parseSession(session).routingKey), session)
}

/** Whether a user of this set has blocked `peer`. */
export function blocks(host: Host, uid: string, peer: string): boolean {
  return host.machine.settings.blocks(host.rows, userOf(host, uid), peer)
}

/** Whether `peer`, the other member of the session, has blocked a user of this set. */
export function isBlocked(host: Host, uid: string, session: string, peer: string): boolean {
  return host.machine.settings.isBlocked(host.rows, userOf(host, uid), session, peer)
}

export function privacyOf(host: Host, uid: string): Privacy {
  const row = host.machine.settings.privacy(host.rows, userOf(host, uid))
  const { version, firstMessage, groupAdds, blocked, userLevel } = row
  return { version, firstMessage, groupAdds, blocked, ...(userLevel && { userLevel }) }
}

/**
 * Returns the user as a session participant, with the access that the user has now. Valid in the
 * user's set and in the home set.
 * @param isGuest see `accessOf`.
 */
export function participantOf(
  host: Host,
  row: SessionRow,
  uid: string,
  isGuest?: boolean
): Participant | undefined {
  const found = rulesOf(row.session).participant(host.machine, host.rows, row, userOf(host, uid))
  if (!(found instanceof GroupParticipant)) return found
  return found.as(accessOf(host, row, found.member, isGuest))
}

/** Whether the user is a *visitor*, who reads a group without ever having joined it. */
export function isVisitor(host: Host, row: SessionRow, uid: string): boolean {
  const { machine, rows } = host
  if (!isGroup(row.session) || machine.groups.member(rows, row, uid) !== undefined) return false
  return mayVisit(host, row, uid)
}

/**
 * Returns the newest msgid for a participant who belongs to this set or a visitor; undefined for
 * other users. The home cannot answer for a member of another set, because it lacks that member's
 * own state.
 */
export function latestForReader(host: Host, row: SessionRow, uid: string): number | undefined {
  const isHere = host.machine.ownership.state(host.rows, userOf(host, uid).slot) === 'owned'
  const participant = isHere ? participantOf(host, row, uid) : undefined
  return participant?.latest ?? (isVisitor(host, row, uid) ? row.latest : undefined)
}

/** Returns a local user as a participant of a conversation, without caching the session row. */
export function listedParticipant(
  host: Host,
  uid: string,
  session: string
): Participant | undefined {
  const { env, machine, rows } = host
  let row = machine.sessions.ifCached(session)
  if (row === undefined) {
    const routingKey = routingKeyOf(session)
    if (routingKey === undefined) return undefined
    row = machine.sessions.peek(rows, env.table().slotOf(routingKey), session)
  }
  const participant = participantOf(host, row, uid)
  return participant?.isListed ? participant : undefined
}

/** Returns a local user's followed threads. Undefined for a direct conversation without replies. */
export function threadsOf(
  host: Host,
  { row, member }: Participant,
  uid: string
): FollowedThreads | undefined {
  if (member ? member.isShutOut : !mayHaveReplies(row)) return undefined
  const { slot } = userOf(host, uid)
  return new FollowedThreads(host.machine, host.rows, row, member ?? pairMember(uid), slot)
}

/** Returns a local user's read state, or undefined if the user is not in the conversation. */
export function readStateFor(host: Host, uid: string, session: string): ReadState | undefined {
  const participant = listedParticipant(host, uid, session)
  return participant && shownState(host, uid, participant)
}

/**
 * Returns a local user's read state with the user's settings applied. The counts exclude messages
 * from erased users, disappeared messages, and broadcasts already read in their threads.
 */
export function shownState(host: Host, uid: string, participant: Participant): ReadState {
  const { machine, rows } = host
  const { row } = participant
  const threads = threadsOf(host, participant, uid)
  const threadsVersion = threads?.version
  const stored = readStateOf(participant)
  if (threadsVersion) stored.threadsVersion = threadsVersion
  const read =
    threadsVersion && stored.unread > 0 ? threads.readBroadcasts(stored.readTo) : undefined
  if (read && participant.isPresent) stored.unread = Math.max(stored.unread - read.size, 0)
  const state = stored.unread === 0 ? stored : withoutErased(host, row, uid, stored)
  const user = userOf(host, uid)
  const privacy = machine.settings.privacy(rows, user)
  const { settingsCount, firstMessage, requestsSinceMs, blocked, userLevel } = privacy
  if (userLevel) state.userLevel = userLevel
  const hasMentions = (state.mentions ?? 0) > 0
  if (settingsCount === 0 && firstMessage === 'allow' && !hasMentions) return state
  const settings = machine.settings.of(rows, user, state.session)
  const mayBeRequest = firstMessage === 'request' && settings?.accepted !== true
  const mentions = hasMentions && participant.mentions()!.filter(msgid => !read?.has(msgid))
  const isRead =
    settings !== undefined && (settings.blocked || settings.clearedTo >= row.state.preview)
  return {
    ...state,
    ...(isRead && { unread: 0 }),
    ...(mentions && { mentions: countMentions(host, row, mentions, blocked) }),
    ...(settings && { settings }),
    ...(mayBeRequest &&
      isUnanswered(host, row, uid, requestsSinceMs) && {
        isRequest: true,
        threadsVersion: undefined
      })
  }
}

function withoutErased(host: Host, row: SessionRow, uid: string, state: ReadState): ReadState {
  const { machine, rows } = host
  // Fast path: a recall or a `disappearance` takes a msgid but no ordinal, so if the latest msgid
  // equals the ordinal, the session has had neither.
  if (row.latest === row.state.ordinal) return state
  const { readTo, latest } = state
  const isOwn = ({ viewers }: ErasedRun): boolean => (viewers & viewerBit(row.session, uid)) !== 0
  const erased = machine.amendments.ofSession(rows, row).erased.filter(isOwn)
  let count = countErased(erased, Math.max(readTo + 1, row.first), latest)
  const stubs = machine.retention.timers.stubs(rows, row)
  if (stubs.length > 0) {
    const read = ordinalAt(rows, row, readTo)
    const last = ordinalAt(rows, row, latest)
    count += countErased(stubs.filter(isOwn), read + 1, last)
  }
  return count === 0 ? state : { ...state, unread: Math.max(state.unread - count, 0) }
}

/** Counts unread mentions, excluding recalled messages and messages from blocked users. */
function countMentions(
  { machine, rows }: Host,
  row: SessionRow,
  mentions: readonly number[],
  blocked: readonly string[]
): number {
  const hasStubs = machine.retention.timers.stubs(rows, row).length > 0
  const isAmended = (msgid: number): boolean =>
    machine.amendments.ofMessage(rows, row, msgid).asOf > 0
  return mentions.filter(msgid => {
    const mayBeVoid = hasStubs || blocked.length > 0 || isAmended(msgid)
    const message = mayBeVoid ? readMessage(rows, row, msgid) : undefined
    return message === undefined || !(isRecalled(message) || blocked.includes(message.from))
  }).length
}

/** Whether all messages are from the other member, and none was sent before `sinceMs`. */
function isUnanswered(
  { rows }: Host,
  { slot, session, first, latest, state }: SessionRow,
  uid: string,
  sinceMs: number
): boolean {
  const position = memberIndexOf(session, uid)
  if (position < 0 || peerOf(parseSession(session), uid) === uid) return false
  if (state.members[position]!.sent > 0 || state.members[1 - position]!.sent === 0) return false
  const oldest = firstMessage(rows, slot, session, first, latest)
  return oldest !== undefined && decodeMessage(oldest.row).atMs >= sinceMs
}

/**
 * The messages of a session as a user sees them. Valid in the user's set and in the home set. Does
 * not check read permission: a user outside a group gets the view of a visitor.
 * @param given if specified, used instead of the user's roster entry.
 */
export function messageViewOf(
  host: Host,
  row: SessionRow,
  uid: string,
  given?: Member
): MessageView {
  const { machine, rows } = host
  const { session } = row
  const user = userOf(host, uid)
  const restriction =
    machine.ownership.state(rows, user.slot) === 'owned'
      ? machine.settings.of(rows, user, session)
      : machine.settings.restriction(rows, row.slot, session, uid)
  const member =
    given ??
    (isGroup(session) ? participantOf(host, row, uid)?.member : undefined) ??
    (uid !== '' && isGroup(session) ? newcomer(uid, row.latest) : undefined)
  const reader = { uid, member, clearedTo: restriction?.clearedTo ?? 0 }
  const { threads } = machine.groups
  const hasThreads = (isGroup(session) || mayHaveReplies(row)) && threads.hasAny(rows, row)
  const repliesTo = hasThreads
    ? (root: number) => threads.repliesFor(rows, row, root, uid)
    : undefined
  return new MessageView(machine.amendments, rows, row, reader, repliesTo)
}
