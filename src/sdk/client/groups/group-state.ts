import { isDeleted, parseSession } from '@ringset/protocol'
import type { Summary } from '@ringset/protocol/content'
import {
  decodeGroupEvent,
  type Message,
  memberCountChange,
  messageKinds
} from '@ringset/protocol/packets'
import type { GroupEvent, GroupRole, GroupSummary, MemberState } from './group-api.ts'

type Action = GroupEvent['action']

/** The member state that each action assigns to the affected users. */
export const statesAfter: Partial<Record<Action, MemberState>> = {
  create: 'member',
  add: 'member',
  join: 'member',
  leave: 'left',
  remove: 'removed',
  request: 'requested',
  decline: 'none'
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

export function roleAfter(uid: string, role: GroupRole, event: GroupEvent): GroupRole {
  const { action, owner, uids } = event
  if (action === 'dissolve') return role
  if (owner === uid) return 'owner'
  if (action === 'role' && uids.includes(uid)) return event.role
  if (changesMembership(event, uid)) return 'member'
  return role === 'owner' ? 'admin' : role
}
