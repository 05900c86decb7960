/*
 * What is left of a user's memberships after leaving, and after the group was deleted.
 *
 * The roster records when each user was a member, whatever the settings are. The leader narrows an
 * entry each time that it serves a read, so a changed setting applies at once to all former
 * members, and needs no change of rows. History, search, threads, files and the conversation list
 * all derive their ranges from the narrowed entry.
 *
 * A user who keeps nothing can still read one event, the removal or the deletion, because it tells
 * the user's devices to drop their copies.
 */

import { isDeleted, parseSession } from '@ringset/protocol'
import { formerAccess } from '@ringset/routing-table/access'
import type { Host } from '#conversation/host.ts'
import type { GroupRef } from '../state/groups.ts'
import { endless, isPresent, lastInterval, type Member } from '../state/member.ts'

/**
 * Returns a roster entry with only the periods that its user may read now.
 * @param isGuest required outside the user's set, if `dependsOnGuest`.
 */
export function accessOf(host: Host, group: GroupRef, member: Member, isGuest?: boolean): Member {
  const { version, settings } = host.machine.groups.info(host.rows, group)
  const last = lastInterval(member)
  if (isDeleted(settings)) return shutOut(member, isPresent(member) ? version : last.to)
  if (!hasEverLeft(member)) return member
  const access = accessIn(host, group)
  const keeps = access === 'auto' ? !(isGuest ?? isLocalGuest(host, member.uid)) : access === 'keep'
  if (keeps) return member
  if (!isPresent(member)) return shutOut(member, last.to)
  // A user who has rejoined reads what the history setting gave to a new member at that time.
  return { ...member, historyTo: member.historyTo === last.from ? last.from : 0, intervals: [last] }
}

/** Whether `accessOf` has to know if the member is a guest. Only the member's set knows that. */
export function dependsOnGuest(host: Host, group: GroupRef, member: Member): boolean {
  const isLimited = hasEverLeft(member) && host.machine.groups.deletedAt(host.rows, group) === 0
  return isLimited && accessIn(host, group) === 'auto'
}

const hasEverLeft = ({ intervals }: Member): boolean => intervals[0]!.to !== endless

function accessIn({ env, limits, machine, rows }: Host, group: GroupRef) {
  const { formerMembers } = machine.groups.info(rows, group).settings
  if (formerMembers !== 'auto') return formerMembers
  return formerAccess(limits.policy, env.table().table!, parseSession(group.session).routingKey)
}

function isLocalGuest({ env, machine, rows }: Host, uid: string): boolean {
  const slot = env.table().slotOf(uid)
  return machine.ownership.state(rows, slot) !== 'none' && machine.access.isGuest(rows, slot, uid)
}

function shutOut(member: Member, from: number): Member {
  const intervals = [{ from, to: lastInterval(member).to }]
  return { ...member, historyTo: 0, intervals, isShutOut: true }
}
