import type { GroupSettings } from '@ringset/core/protocol/group-settings.ts'
import { isGroup, parseSession } from '@ringset/core/protocol/session.ts'
import { isPresent, type Member } from '@ringset/core/roles/router/state/groups/member.ts'
import type { Comparison, Ending } from './comparison.ts'
import type { SetState } from './set-state.ts'

/** The settings of a group that decide about access. The strictest value of each is first. */
const strictness = {
  joining: ['closed', 'approval', 'open'],
  history: ['joined', 'all'],
  reading: ['members', 'anyone'],
  posting: ['admins', 'members'],
  adding: ['admins', 'members'],
  status: ['archived', 'active']
} satisfies { [Name in keyof GroupSettings]?: GroupSettings[Name][] }

type Group = ReturnType<typeof groupIn>

function groupIn(set: SetState, session: string) {
  const { rows, tables } = set
  const name = parseSession(session).routingKey
  const at = { slot: set.slotOf(name), session }
  return {
    name,
    session,
    info: tables.groups.info(rows, at),
    home: tables.groups.home(rows, at),
    members: () => tables.groups.members(rows, at),
    member: (uid: string) => tables.groups.member(rows, at, uid)
  }
}

/** The groups whose home is in a closed slot, without the dissolved ones. */
export function* closedGroups(comparison: Comparison): Generator<Group> {
  for (const set of comparison.present.sets.values()) {
    for (const session of set.ids('group-info').filter(isGroup)) {
      if (comparison.closedSetOf(parseSession(session).routingKey) !== set) continue
      const group = groupIn(set, session)
      if (!group.info.dissolved) yield group
    }
  }
}

/** The groups of a user that the newest copy of the user's set has, as of `untilMs`. */
export function keptGroups(comparison: Comparison, uid: string): string[] {
  const set = comparison.newerSetOf(uid)!
  return set
    .ids('group-info')
    .filter(isGroup)
    .flatMap(session => {
      const group = groupIn(set, session)
      const member = group.member(uid)
      return isPresent(member) || (member?.changedAtMs ?? 0) > comparison.untilMs ? group.name : []
    })
}

/** Memberships, roles, invitations and settings of groups that a newer state has restricted. */
export function* endedInGroups(comparison: Comparison): Generator<Ending> {
  for (const group of closedGroups(comparison)) {
    const { name, session, info, home } = group
    const set = comparison.newerSetOf(name)
    const newer = set && groupIn(set, session)
    if (newer?.info.createdAtMs !== info.createdAtMs) continue
    if (home.invite !== '' && home.invite !== newer.home.invite) {
      yield {
        action: 'revoke the invitation to',
        subject: name,
        steps: [{ type: 'groupInvitation', name }]
      }
    }
    const { owner } = newer.info
    // A group has one owner, so the former one can lose the role only to a member.
    if (owner !== info.owner && isPresent(group.member(owner))) {
      const steps = [{ type: 'groupRole', name, uid: owner, role: 'owner' } as const]
      yield {
        action: 'pass on the ownership of',
        subject: `${name} to ${owner}`,
        atMs: set!.lastEventMs.get(session),
        steps
      }
    }
    for (const member of group.members()) {
      if (comparison.isOwn(member.changedAtMs)) continue
      yield* compareMember(name, member, newer.member(member.uid), comparison.present.atMs)
    }
    yield* stricterSettings(name, info.settings, newer.info.settings)
    if (newer.info.dissolved) {
      const atMs = set!.lastEventMs.get(session)
      yield {
        action: 'dissolve the group',
        subject: name,
        atMs,
        steps: [{ type: 'dissolve', name }]
      }
    }
  }
}

/**
 * The owners who have passed their group on to somebody who is no member in the closed data. They
 * own it again, because a group needs an owner, and the opening admits nobody.
 */
export function* reinstatedOwners(comparison: Comparison): Generator<string> {
  for (const { name, session, info, member } of closedGroups(comparison)) {
    const set = comparison.newerSetOf(name)
    const newer = set && groupIn(set, session)
    if (newer?.info.createdAtMs !== info.createdAtMs || newer.info.dissolved) continue
    if (!isPresent(member(newer.info.owner)) && isPresent(newer.member(info.owner)))
      yield `${info.owner} of ${name} (later: ${newer.info.owner})`
  }
}

/** @param newer undefined if the member has left, and so many others since that it is forgotten. */
function* compareMember(
  name: string,
  member: Member,
  newer: Member | undefined,
  nowMs: number
): Generator<Ending> {
  if (!isPresent(member)) return
  const { uid } = member
  const subject = `${uid} in ${name}`
  if (newer === undefined || !isPresent(newer)) {
    const steps = [{ type: 'leave', name, uid, isRemoved: newer?.removed ?? true } as const]
    yield { action: 'end the membership of', subject, atMs: newer?.changedAtMs, steps }
    return
  }
  if (member.role !== 'member' && newer.role === 'member') {
    yield {
      action: 'take the admin role from',
      subject,
      steps: [{ type: 'groupRole', name, uid, role: 'member' }]
    }
  }
  if (newer.mutedUntilMs > Math.max(member.mutedUntilMs, nowMs)) {
    yield {
      action: 'mute',
      subject,
      steps: [{ type: 'mute', name, uid, untilMs: newer.mutedUntilMs }]
    }
  }
}

function* stricterSettings(
  name: string,
  present: GroupSettings,
  newer: GroupSettings
): Generator<Ending> {
  for (const setting of Object.keys(strictness) as (keyof typeof strictness)[]) {
    const values: readonly string[] = strictness[setting]
    if (values.indexOf(newer[setting]) >= values.indexOf(present[setting])) continue
    const steps = [
      { type: 'groupSettings', name, settings: { [setting]: newer[setting] } } as const
    ]
    yield {
      action: 'restrict the group',
      subject: `${name} (${setting}: ${newer[setting]})`,
      steps
    }
  }
}

/** The bans in rooms, and the read-only rooms, that only a newer state has. */
export function* endedInRooms(comparison: Comparison): Generator<Ending> {
  for (const name of new Set(comparison.newerSets.flatMap(set => set.ids('room-settings')))) {
    const [present, newer] = [comparison.closedSetOf(name), comparison.newerSetOf(name)].map(set =>
      set?.tables.rooms.settings(set.rows, set.slotOf(name), name)
    )
    if (present === undefined || newer === undefined) continue
    for (const uid of newer.banned.filter(uid => !present.banned.includes(uid))) {
      yield {
        action: 'ban from a room',
        subject: `${uid} in ${name}`,
        steps: [{ type: 'roomBan', name, uid }]
      }
    }
    if (newer.readOnly && !present.readOnly) {
      yield {
        action: 'make the room read-only',
        subject: name,
        steps: [{ type: 'roomReadOnly', name }]
      }
    }
  }
}

/** Messages that are readable here, and recalled in any newer copy of their conversation. */
export function* missedRecalls(comparison: Comparison): Generator<Ending> {
  const recalls = new Map(comparison.newerSets.flatMap(set => [...set.recalls]))
  for (const [id, { session, msgid, uid, atMs, sentAtMs }] of recalls) {
    const name = parseSession(session).routingKey
    const home = comparison.closedSetOf(name)
    if (home === undefined || home.recalls.has(id)) continue
    const ownMs = home.sentAtMs.get(id)
    // Two histories may have given one msgid to different messages.
    const isSame = ownMs !== undefined && ownMs === (sentAtMs ?? ownMs)
    const mayBeArchived =
      ownMs === undefined && (sentAtMs ?? 0) <= comparison.sinceMs && atMs >= comparison.sinceMs
    if (!isSame && !mayBeArchived) continue
    const step = { type: 'recall', name, session, msgid, uid: isGroup(session) ? '' : uid } as const
    yield { action: 'recall', subject: `${session}#${msgid}`, atMs, steps: [step] }
  }
}
