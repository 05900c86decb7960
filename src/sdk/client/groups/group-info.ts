/* A group's details and members. The inbox needs only the summary in group-state.ts. */

import { groupRoles, type GroupInfo as StoredInfo } from '@ringset/protocol/packets'
import type { GroupEvent, GroupInfo, GroupMember } from './group-api.ts'
import { roleAfter, statesAfter, summaryAfter } from './group-state.ts'

export function groupInfoOf(name: string, stored: StoredInfo): GroupInfo {
  const { settings, invite, inviteUntilMs, ...info } = stored
  const invitation = { code: invite, expiresAtMs: inviteUntilMs || undefined }
  return { name, ...settings, ...info, invitation: invite === '' ? undefined : invitation }
}

export function sortedMembers(members: Iterable<GroupMember>): GroupMember[] {
  const rank = ({ role }: GroupMember): number => groupRoles.indexOf(role)
  return [...members].sort((a, b) => rank(b) - rank(a) || (a.uid < b.uid ? -1 : 1))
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
