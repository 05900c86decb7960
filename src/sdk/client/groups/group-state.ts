import { isDeleted, parseSession } from '@ringset/protocol'
import type { Summary } from '@ringset/protocol/content'
import {
  decodeGroupEvent,
  groupRoles,
  type Message,
  memberCountChange,
  messageKinds,
  type GroupInfo as StoredInfo
} from '@ringset/protocol/packets'
import type {
  GroupEvent,
  GroupInfo,
  GroupMember,
  GroupRole,
  GroupSummary,
  MemberState
} from './group-api.ts'

type Action = GroupEvent['action']

/** The member state that each action assigns to the affected users. */
const statesAfter: Partial<Record<Action, MemberState>> = {
  create: 'member',
  add: 'member',
  join: 'member',
  leave: 'left',
  remove: 'removed',
  request: 'requested',
  decline: 'none'
}

export function groupInfoOf(name: string, stored: StoredInfo): GroupInfo {
  const { settings, invite, inviteUntilMs, ...info } = stored
  const invitation = { code: invite, expiresAtMs: inviteUntilMs || undefined }
  return { name, ...settings, ...info, invitation: invite === '' ? undefined : invitation }
}

/**
 * Parses a group event. Returns undefined for other messages, and for events that this release
 * cannot read.
 */
export function groupEventOf(session: string, message: Message): GroupEvent | undefined {
  if (message.header?.kind !== messageKinds.membership) return undefined
  const { msgid, from, atMs, body } = message
  try {
    const group = parseSession(session).routingKey
    const event = decodeGroupEvent(body)
    const changed = Object.entries(event.settings).filter(([, value]) => value !== undefined)
    const details = isDeleted(event.settings)
      ? { settings: { title: '', description: '' }, isDeleted: true }
      : { settings: Object.fromEntries(changed) }
    return { session, group, msgid, from, atMs, ...event, ...details } as GroupEvent
  } catch {
    return undefined
  }
}

/** Whether the user joins or leaves with this event. */
export function changesMembership(event: GroupEvent, uid: string): boolean {
  return statesAfter[event.action] !== undefined && event.uids.includes(uid)
}

/** Whether the user leaves or is removed with this event. */
export function endsMembership({ action, uids }: GroupEvent, uid: string): boolean {
  return (action === 'leave' || action === 'remove') && uids.includes(uid)
}

export function sortedMembers(members: Iterable<GroupMember>): GroupMember[] {
  const rank = ({ role }: GroupMember): number => groupRoles.indexOf(role)
  return [...members].sort((a, b) => rank(b) - rank(a) || (a.uid < b.uid ? -1 : 1))
}

// Clients apply events locally. Otherwise every event would make all members reread the group.

/** Applies the next event to `uid`'s view of the group. */
export function summaryAfter<T extends GroupSummary>(group: T, event: GroupEvent, uid: string): T {
  const { action, uids, title } = event
  const state = statesAfter[action]
  const isLastLeave = action === 'leave' && event.owner === ''
  const losesData = endsMembership(event, uid) || event.isDeleted
  return {
    ...group,
    ...(event.settings.joining && { joining: event.settings.joining }),
    ...(event.settings.data && { data: event.settings.data }),
    ...(group.data && losesData && { data: undefined }),
    title,
    memberCount: Math.max(group.memberCount + memberCountChange(event), 0),
    dissolved: group.dissolved || action === 'dissolve' || isLastLeave,
    state: (uids.includes(uid) && state) || group.state,
    role: roleAfter(uid, group.role, event)
  }
}

/** Applies the group facts from a summary to `uid`'s view of the group. */
export function withFacts<T extends GroupSummary>(
  group: T,
  facts: Summary['group'],
  uid: string
): T {
  if (facts === undefined) return group
  const { title, memberCount, owner } = facts
  const role = owner === uid ? 'owner' : group.role === 'owner' ? 'admin' : group.role
  return { ...group, title, memberCount, dissolved: owner === '', role: facts.role ?? role }
}

/** Like `summaryAfter`. An event that the group already contains has no effect. */
export function infoAfter(group: GroupInfo, event: GroupEvent, uid: string): GroupInfo {
  const { action, uids, msgid, owner, untilMs } = event
  if (msgid <= group.version) return group
  const requests = statesAfter[action]
    ? group.requests.filter(request => !uids.includes(request))
    : [...group.requests]
  if (action === 'request' && group.role !== 'member') requests.push(...uids)
  return {
    ...summaryAfter(group, event, uid),
    ...(event.settings as Partial<GroupInfo>),
    owner,
    version: msgid,
    requests,
    mutedUntilMs: action === 'mute' && uids.includes(uid) ? untilMs : group.mutedUntilMs
  }
}

/** Idempotent: reapplying a sequence of events yields the same members. */
export function membersAfter(before: readonly GroupMember[], event: GroupEvent): GroupMember[] {
  const { action, uids, atMs, untilMs } = event
  const members = new Map(before.map(member => [member.uid, member]))
  const state = statesAfter[action]
  for (const uid of uids) {
    const member = members.get(uid)
    if (state === 'member')
      members.set(uid, { uid, role: 'member', sinceMs: atMs, mutedUntilMs: 0 })
    else if (state !== undefined) members.delete(uid)
    else if (member && action === 'mute') members.set(uid, { ...member, mutedUntilMs: untilMs })
  }
  for (const member of members.values()) {
    const role = roleAfter(member.uid, member.role, event)
    if (role !== member.role) members.set(member.uid, { ...member, role })
  }
  return sortedMembers(members.values())
}

function roleAfter(uid: string, role: GroupRole, event: GroupEvent): GroupRole {
  const { action, owner, uids } = event
  if (action === 'dissolve') return role
  if (owner === uid) return 'owner'
  if (action === 'role' && uids.includes(uid)) return event.role
  if (changesMembership(event, uid)) return 'member'
  return role === 'owner' ? 'admin' : role
}
