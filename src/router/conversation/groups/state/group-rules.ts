/**
 * The rules of groups. Every replica evaluates them when it applies a command, including replicas
 * on the previous release. So a changed rule needs a feature level: see
 * docs/internals/extending.md.
 */
import type { ErrorCode } from '@ringset/base'
import {
  defaultGroupSettings,
  deletedSettings,
  type GroupSettings,
  isBotUid,
  isDeleted,
  slowModeSeconds
} from '@ringset/protocol'
import {
  blankChange,
  type GroupChange,
  type GroupEvent,
  type GroupRole,
  groupLimits,
  groupRoles,
  isPositional,
  messageKinds,
  noOwner,
  type SettingsPatch
} from '@ringset/protocol/packets'
import { type GroupRows, patched } from './group-events.ts'
import { bucketOf, exists, type InfoRow, type OutsiderRow, shardOf } from './groups.ts'
import { endless, isPresent, lastInterval, type Member, stateOf } from './member.ts'

/** The outcome of a change: its event, an error code, or undefined if it would have no effect. */
type Decision = GroupEvent | ErrorCode | undefined
type Draft = Partial<GroupEvent> | ErrorCode | undefined

/**
 * The maximum members per shard. Uids can be chosen to collide in one shard, and a shard's row must
 * fit in a message.
 */
export const membersPerShard = 1_024
/** Size of one row of a large roster. At the limit: `GROUP_FULL`. */
export const bucketBytesMax = 64 * 1024

/**
 * The minimum interval between a user's join requests, since each is an event for all members.
 * @limit Groups and rooms: minimum interval between a user's requests to join a group (ms) →
 * `REQUEST_TOO_SOON`
 */
export const requestPauseMs = 60_000

/** An error code that makes callers retry without throttling this set, unlike OVERLOADED. */
export const retryLater = 'SLOT_SEALED'

/** The settings in a group's creation event, which must encode identically in all versions. */
const statedDefaults: SettingsPatch = Object.fromEntries(
  Object.entries(defaultGroupSettings).filter(([name]) => isPositional(name))
)

const rankOf = (role: GroupRole): number => groupRoles.indexOf(role)
const adminRank = rankOf('admin')
const ownerRank = rankOf('owner')
const backEndRank = ownerRank + 1

/** A change and its requester. `uid` is empty for a back end. */
export interface ChangeRequest {
  readonly uid: string
  readonly change: GroupChange
  readonly wallMs: number
  /** The member limit. Defaults to that of version 1.1.0. */
  readonly membersMax?: number
}

interface Context extends GroupRows, ChangeRequest {
  readonly info: InfoRow
  /** The users that the change names, without duplicates. */
  readonly uids: string[]
  member(uid: string): Member | undefined
}

/** Returns an error code if the user cannot act as a member of the group. */
export function memberRefusal(at: GroupRows, uid: string): ErrorCode | undefined {
  const { groups, rows, group } = at
  const info = groups.info(rows, group)
  if (!exists(info)) return 'GROUP_NOT_FOUND'
  if (uid !== '' && !isPresent(groups.member(rows, group, uid))) return 'NOT_MEMBER'
  return info.dissolved ? 'GROUP_DISSOLVED' : undefined
}

/**
 * Whether the home is still appending the parts of a restatement. Messages and changes wait
 * meanwhile, because a copy may still have members that the home has lost.
 */
export function isBeingRestated({ groups, rows, group }: GroupRows): boolean {
  return groups.restatements.next(rows, group) !== undefined
}

/** Returns an error code if the user cannot send this kind of message. Muted members can recall. */
export function postRefusal(
  at: GroupRows,
  uid: string,
  kind: number,
  wallMs: number
): ErrorCode | undefined {
  const { groups, rows, group } = at
  const refusal = memberRefusal(at, uid)
  const member = groups.member(rows, group, uid)
  if (refusal !== undefined || kind === messageKinds.recall) return refusal
  const info = groups.info(rows, group)
  if (info.isLarge && isBeingRestated(at)) return retryLater
  if (info.settings.status === 'archived') return 'GROUP_ARCHIVED'
  if (member === undefined) return undefined
  if (member.mutedUntilMs > wallMs) return 'MEMBER_MUTED'
  const isAllowed = info.settings.posting === 'members'
  return isAllowed || member.role !== 'member' ? undefined : 'GROUP_MUTED'
}

/** Whether slow mode refuses a message that a user sends. */
export function isTooSoon(
  { groups, rows, group }: GroupRows,
  uid: string,
  kind: number,
  wallMs: number
): boolean {
  const pauseMs = 1_000 * slowModeSeconds[groups.info(rows, group).settings.slowMode]
  if (pauseMs === 0 || kind !== messageKinds.content || isBotUid(uid)) return false
  if (groups.member(rows, group, uid)?.role !== 'member') return false
  // Use the absolute difference, so that a clock that was set back does not block the member for
  // long.
  return Math.abs(wallMs - groups.activity(rows, group, uid).pacedAtMs) < pauseMs
}

export function mayAdd({ adding }: GroupSettings, role: GroupRole): boolean {
  return adding === 'members' || role !== 'member'
}

export function isInvitation(at: GroupRows, code: string, wallMs: number): boolean {
  const { invite, inviteUntilMs } = at.groups.home(at.rows, at.group)
  return code !== '' && code === invite && (inviteUntilMs === 0 || wallMs < inviteUntilMs)
}

/** Returns the reason, if any, why only an admin can add this user back to the group. */
export function exclusionOf(
  { groups, rows, group }: GroupRows,
  uid: string,
  wallMs: number
): 'MEMBER_REMOVED' | 'MEMBER_MUTED' | undefined {
  const { excludedUntilMs } = groups.outsider(rows, group, uid)
  if (excludedUntilMs === endless || groups.member(rows, group, uid)?.removed === true) {
    return 'MEMBER_REMOVED'
  }
  return excludedUntilMs > wallMs ? 'MEMBER_MUTED' : undefined
}

/** Updates the rows of users who are not members, before a change's event is applied. */
export function updateOutsiders(
  { groups, rows, group }: GroupRows,
  { uid, change, wallMs }: ChangeRequest,
  event: GroupEvent | undefined
): void {
  const update = (one: string, fields: Partial<OutsiderRow>): void => {
    groups.outsiders.touch(Object.assign(groups.outsider(rows, group, one), fields))
  }
  if (change.action === 'remove' && uid === '' && change.untilMs > 0) {
    for (const uid of change.uids) update(uid, { excludedUntilMs: change.untilMs })
  } else if (change.action === 'remove') {
    for (const uid of change.uids) {
      if (stateOf(groups.member(rows, group, uid)) !== 'left') continue
      update(uid, { excludedUntilMs: endless })
    }
  } else if (event?.action === 'request') update(uid, { requestedAtMs: wallMs })
  else if (event?.action === 'leave') {
    const { mutedUntilMs } = groups.member(rows, group, uid)!
    if (mutedUntilMs > wallMs) update(uid, { excludedUntilMs: Math.min(mutedUntilMs, endless - 1) })
  } else if (event?.action === 'add' || event?.action === 'join') {
    for (const uid of event.uids) {
      const { excludedUntilMs, requestedAtMs } = groups.outsider(rows, group, uid)
      if (excludedUntilMs === 0 && requestedAtMs === 0) continue
      update(uid, { excludedUntilMs: 0, requestedAtMs: 0 })
    }
  }
}

/** Evaluates a change. An `invite` is only validated, and produces no event. */
export function decide(at: GroupRows, request: ChangeRequest): Decision {
  const { groups, rows, group } = at
  const info = groups.info(rows, group)
  const uids = [...new Set(request.change.uids)]
  const member = (uid: string): Member | undefined => groups.member(rows, group, uid)
  const draft = draftOf({ ...at, ...request, info, uids, member })
  if (typeof draft !== 'object') return draft
  const { invite: _, ...blank } = blankChange
  const title = draft.settings?.title ?? info.settings.title
  const action = request.change.action === 'delete' ? 'dissolve' : request.change.action
  return { ...blank, action, owner: info.owner, title, ...draft }
}

function draftOf(context: Context): Draft {
  const { uid, info, change } = context
  const { action } = change
  if (action === 'create') return create(context)
  if (action === 'delete') return deletion(context)
  if (!exists(info)) return 'GROUP_NOT_FOUND'
  if (action === 'join') return info.dissolved ? 'GROUP_DISSOLVED' : join(context)
  if (action === 'leave') return info.dissolved ? undefined : leave(context)
  const refusal = memberRefusal(context, uid)
  if (refusal === 'GROUP_DISSOLVED' && action === 'dissolve') return undefined
  if (refusal !== undefined) return refusal
  const role = context.member(uid)?.role
  const rank = role === undefined ? backEndRank : rankOf(role)
  if (action === 'add' || action === 'invite') {
    if (role !== undefined && !mayAdd(info.settings, role)) return 'NOT_ADMIN'
    if (action === 'invite') return undefined
    return (rank < adminRank ? addRefusal(context) : undefined) ?? add(context, context.uids)
  }
  if (action === 'role') return changeRole(context, rank)
  if (action === 'dissolve') return rank < ownerRank ? 'NOT_OWNER' : { owner: '' }
  if (rank < adminRank) return 'NOT_ADMIN'
  if (action === 'update') return update(context)
  if (action === 'decline') return ofUsers(context.uids.filter(uid => info.requests.includes(uid)))
  return restrict(context, rank)
}

function ofUsers(uids: string[], fields: Partial<GroupEvent> = {}): Draft {
  return uids.length === 0 ? undefined : { uids, ...fields }
}

function create({ uid, uids: others, info, change, member }: Context): Draft {
  const owner = uid || others[0]!
  const uids = [owner, ...others.filter(other => other !== owner)]
  if (info.version === 0) {
    return { uids, owner, settings: patched(statedDefaults, change.settings) }
  }
  const isSame =
    info.owner === owner &&
    uids.every(uid => isPresent(member(uid))) &&
    Object.keys(changedSettings(info, change)).length === 0
  return isSame ? undefined : 'GROUP_EXISTS'
}

function deletion({ uid, info, change, member }: Context): Draft {
  const draft = { owner: '', settings: deletedSettings }
  if (info.version === 0) return uid === '' && change.untilMs > 0 ? draft : 'GROUP_NOT_FOUND'
  const isOutsider = uid !== '' && !isPresent(member(uid))
  if (isDeleted(info.settings)) return isOutsider ? 'GROUP_NOT_FOUND' : undefined
  if (isOutsider) return 'NOT_MEMBER'
  return uid === '' || uid === info.owner ? draft : 'NOT_OWNER'
}

function changedSettings({ settings }: InfoRow, change: GroupChange): GroupEvent['settings'] {
  const changed = Object.entries(change.settings).filter(
    ([name, value]) =>
      value !== undefined &&
      JSON.stringify(value) !== JSON.stringify(settings[name as keyof GroupSettings])
  )
  return Object.fromEntries(changed)
}

/**
 * Whether a group is ownerless. The membership check rules out a real bot whose uid equals
 * `noOwner`.
 */
const lacksOwner = ({ info, member }: Context): boolean =>
  info.owner === noOwner && !isPresent(member(noOwner))

function update(context: Context): Draft {
  const { info, change } = context
  const settings = changedSettings(info, change)
  if (settings.status !== undefined && lacksOwner(context)) return 'GROUP_ARCHIVED'
  return Object.keys(settings).length === 0 ? undefined : { settings }
}

/** Returns an error code if a non-admin member is not allowed to add these users. */
function addRefusal(context: Context): ErrorCode | undefined {
  const { uid, uids, wallMs, member } = context
  if (member(uid)!.mutedUntilMs > wallMs) return 'MEMBER_MUTED'
  return uids.some(uid => exclusionOf(context, uid, wallMs) !== undefined) ? 'NOT_ADMIN' : undefined
}

function add(context: Context, wanted: readonly string[]): Draft {
  const { groups, rows, group, info, member, membersMax = groupLimits.listedMembers } = context
  const uids = wanted.filter(uid => !isPresent(member(uid)))
  // A back end may add users to an ownerless archived group, so that it can appoint an owner.
  const isArchived =
    info.settings.status === 'archived' && !(context.uid === '' && lacksOwner(context))
  if (uids.length > 0 && isArchived) return 'GROUP_ARCHIVED'
  const lacksRoom = (uid: string): boolean =>
    info.isLarge
      ? groups.bucket(rows, group, bucketOf(uid)).length >= bucketBytesMax
      : groups.shard(rows, group, shardOf(uid)).size >= membersPerShard
  const isFull = info.memberCount + uids.length > membersMax || uids.some(lacksRoom)
  return isFull ? 'GROUP_FULL' : ofUsers(uids)
}

function join(context: Context): Draft {
  const { groups, rows, group, uid, info, change, wallMs } = context
  if (isPresent(context.member(uid))) return undefined
  const exclusion = exclusionOf(context, uid, wallMs)
  const { joining } = info.settings
  const isAdmitted = joining === 'open' || isInvitation(context, change.invite, wallMs)
  if (!isAdmitted && change.invite !== '') return 'INVITE_INVALID'
  if (isAdmitted && exclusion === undefined) return add(context, [uid])
  if (joining !== 'approval') return exclusion ?? 'GROUP_CLOSED'
  if (info.requests.includes(uid)) return undefined
  if (info.settings.status === 'archived') return 'GROUP_ARCHIVED'
  if (info.requests.length >= groupLimits.requests) return 'GROUP_FULL'
  const { requestedAtMs } = groups.outsider(rows, group, uid)
  if (requestedAtMs > 0 && wallMs < requestedAtMs + requestPauseMs) return 'REQUEST_TOO_SOON'
  return { action: 'request', uids: [uid] }
}

function leave(context: Context): Draft {
  const { uid, info } = context
  if (info.requests.includes(uid)) return { action: 'decline', uids: [uid] }
  if (!isPresent(context.member(uid))) return undefined
  if (uid !== info.owner) return { uids: [uid] }
  // The leader has chosen the successor: see `withSuccessor`.
  const [owner = ''] = context.uids
  const isCurrent =
    owner === '' ? context.change.untilMs === info.version : isPresent(context.member(owner))
  // If the group has changed since the successor was chosen, the retry chooses again.
  return isCurrent ? { uids: [uid], owner } : retryLater
}

/** Orders members for owner succession: admins first, then other members, each by join order. */
export function bySuccession(a: Member, b: Member): number {
  const order = rankOf(b.role) - rankOf(a.role) || lastInterval(a).from - lastInterval(b).from
  return order || Number(a.uid > b.uid) - Number(a.uid < b.uid)
}

function changeRole(context: Context, rank: number): Draft {
  const { uids, info, member } = context
  const { role } = context.change
  // A transfer to the current owner changes nothing and is not an error, so that the former owner
  // may retry the request.
  if (role === 'owner' && uids[0] === info.owner) return undefined
  if (rank < ownerRank) return 'NOT_OWNER'
  if (role === 'owner' && uids[0] === noOwner) {
    return { uids: [info.owner], role: 'admin', owner: noOwner, settings: { status: 'archived' } }
  }
  if (uids.some(uid => !isPresent(member(uid)))) return 'TARGET_NOT_MEMBER'
  if (role === 'owner') {
    return {
      uids,
      role,
      owner: uids[0]!,
      settings: lacksOwner(context) ? { status: 'active' } : {}
    }
  }
  if (uids.includes(info.owner)) return 'TARGET_IS_OWNER'
  return ofUsers(
    uids.filter(uid => member(uid)!.role !== role),
    { role }
  )
}

/** Removes or mutes members of a lower rank. */
function restrict({ uids, info, change, member }: Context, rank: number): Draft {
  const { action, untilMs } = change
  const members = uids.flatMap(uid => member(uid) ?? []).filter(isPresent)
  if (action === 'mute' && members.length < uids.length) return 'TARGET_NOT_MEMBER'
  if (uids.includes(info.owner)) return 'TARGET_IS_OWNER'
  if (members.some(({ role }) => rankOf(role) >= rank)) return 'NOT_OWNER'
  if (action === 'remove') return ofUsers(members.map(({ uid }) => uid))
  const changed = members.filter(({ mutedUntilMs }) => mutedUntilMs !== untilMs)
  return ofUsers(
    changed.map(({ uid }) => uid),
    { untilMs }
  )
}
