import { getOrInsert } from '@ringset/core/base/collections/lookup.ts'
import type { GroupSettings } from '@ringset/core/protocol/group-settings.ts'
import { isGroup, parseSession } from '@ringset/core/protocol/session.ts'
import { endless, isPresent, type Member } from '@ringset/core/roles/router/state/groups/member.ts'
import type { Comparison, Ending } from './comparison.ts'
import { parseMemberId, type SetState } from './set-state.ts'

/** The settings of a group that decide about access. The strictest value of each is first. */
const strictness = {
  joining: ['closed', 'approval', 'open'],
  history: ['joined', 'all'],
  reading: ['members', 'anyone'],
  posting: ['admins', 'members'],
  adding: ['admins', 'members'],
  status: ['archived', 'active']
} satisfies { [Name in keyof GroupSettings]?: GroupSettings[Name][] }

const bansPerStep = 200
/** For more bans in one room, the plan gives only their number. */
const namedBansMax = 5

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
    member: (uid: string) => tables.groups.member(rows, at, uid),
    /** Until this time, only an admin can make the user a member. */
    excludedUntilMs: (uid: string) =>
      tables.groups.member(rows, at, uid)?.removed
        ? endless
        : tables.groups.outsider(rows, at, uid).excludedUntilMs
  }
}

/** The same group in the newest state; undefined if that has none, or another of this name. */
function newerGroup(comparison: Comparison, { name, session, info }: Group): Group | undefined {
  const set = comparison.newerSetOf(name)
  const newer = set && groupIn(set, session)
  return newer?.info.createdAtMs === info.createdAtMs ? newer : undefined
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

/**
 * The groups of a user that the newest copy of the user's set has, as of `untilMs`, and those that
 * the user has joined in a time that this copy does not know.
 */
export function keptGroups(comparison: Comparison, uid: string): string[] {
  const groupsWith = (set: SetState, isKept: (member: Member) => boolean): string[] =>
    set
      .ids('group-info')
      .filter(isGroup)
      .flatMap(session => {
        const group = groupIn(set, session)
        const member = group.member(uid)
        return member !== undefined && isKept(member) ? group.name : []
      })
  const kept = groupsWith(
    comparison.newerSetOf(uid)!,
    member => member.changedAtMs > comparison.untilMs || isPresent(member)
  )
  const unknown = groupsWith(
    comparison.closedSetOf(uid)!,
    member => comparison.isOwn(member.changedAtMs) && isPresent(member)
  )
  return [...new Set([...kept, ...unknown])]
}

/** Memberships, roles, invitations and settings of groups that a newer state has restricted. */
export function* endedInGroups(comparison: Comparison): Generator<Ending> {
  for (const group of closedGroups(comparison)) {
    const { name, session, info, home } = group
    const set = comparison.newerSetOf(name)
    const newer = newerGroup(comparison, group)
    if (newer === undefined) continue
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
    yield* compareMembers(comparison, group, newer)
    yield* stricterSettings(name, info.settings, newer.info.settings)
    if (newer.info.dissolved && comparison.hasSideBranch) {
      // It may have ended there only for lack of its later members. Archiving can be undone.
      yield* stricterSettings(name, info.settings, { ...info.settings, status: 'archived' })
    } else if (newer.info.dissolved) {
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
  for (const group of closedGroups(comparison)) {
    const { name, info, member } = group
    const newer = newerGroup(comparison, group)
    if (newer === undefined || newer.info.dissolved) continue
    if (!isPresent(member(newer.info.owner)) && isPresent(newer.member(info.owner)))
      yield `${info.owner} of ${name} (later: ${newer.info.owner})`
  }
}

function* compareMembers(comparison: Comparison, group: Group, newer: Group): Generator<Ending> {
  const { name, info } = group
  const endings = [...group.members()]
    .filter(member => !comparison.isOwn(member.changedAtMs))
    .flatMap(member => [
      ...compareMember(name, member, newer.member(member.uid), comparison.present.atMs)
    ])
  yield* endings
  const leaves = endings.filter(
    ({ steps, atMs = 0 }) => steps[0]!.type === 'leave' && atMs <= comparison.untilMs
  )
  // A group ends when its last member leaves, which cannot be undone.
  if (leaves.length === info.memberCount && !newer.info.dissolved) {
    const action = 'dissolve, unless you first add one of the later members to'
    yield { action, subject: `${name} (later owner: ${newer.info.owner})`, steps: [] }
  }
}

/**
 * The users whom a newer state keeps out of a group, because they were removed, or left while they
 * were muted. They may have joined only after the time of the closed data.
 */
export function* missedExclusions(comparison: Comparison): Generator<Ending> {
  const outsiders = new Map<string, string[]>()
  for (const id of comparison.newerSets.flatMap(set => set.ids('group-outsider'))) {
    const { session, uid } = parseMemberId(id)
    getOrInsert(outsiders, session, () => []).push(uid)
  }
  for (const group of closedGroups(comparison)) {
    const { name, session } = group
    const newer = newerGroup(comparison, group)
    if (newer === undefined || newer.info.dissolved) continue
    const removed = [...newer.members()].flatMap(({ uid, removed }) => (removed ? uid : []))
    for (const uid of new Set([...removed, ...(outsiders.get(session) ?? [])])) {
      const untilMs = newer.excludedUntilMs(uid)
      if (untilMs <= Math.max(group.excludedUntilMs(uid), comparison.present.atMs)) continue
      const [own, later] = [group.member(uid), newer.member(uid)]
      // `compareMember` repeats the removal of a present member.
      if (isPresent(own) && (later?.removed || comparison.isOwn(own!.changedAtMs))) continue
      const steps = [{ type: 'exclude', name, uid, untilMs } as const]
      yield { action: 'keep out', subject: `${uid} of ${name}`, atMs: later?.changedAtMs, steps }
    }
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
    const known = new Set(present.banned)
    const missed = newer.banned.filter(uid => !known.has(uid))
    const who = missed.length > namedBansMax ? `${missed.length} users` : missed.join(' and ')
    const steps = []
    while (missed.length > 0)
      steps.push({ type: 'roomBan' as const, name, uids: missed.splice(0, bansPerStep) })
    if (steps.length > 0) yield { action: 'ban from a room', subject: `${who} in ${name}`, steps }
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
