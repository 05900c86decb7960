import { added, bool, id48, list, optional, record, struct, uint } from '@ringset/base/encoding'
import { isBotUid } from '../session.ts'
import {
  type GroupChange,
  type GroupMember,
  groupChange,
  groupExtras,
  groupInfo,
  groupLimits,
  groupMember,
  inviteCode,
  type MemberFilter,
  memberFilter
} from './group-layouts.ts'
import { request } from './kind.ts'
import { session, uid } from './layouts.ts'

const fromClients = { clients: true, gateways: false, users: false, waits: true } as const
const fromUsers = { ...fromClients, gateways: true, users: true } as const

const fewUsers = list(uid, groupLimits.readByMembers)
const withCursors = added(optional(bool()), undefined)
const readers = struct({
  read: fewUsers,
  unread: fewUsers,
  cursors: added(
    optional(list(record({ uid, msgid: uint() }), groupLimits.readByMembers)),
    undefined
  )
})

const trial = record({
  uids: list(uid, groupLimits.changeUsers),
  /** The members that the earlier parts would add. */
  added: uint(),
  /** Whether the group is about to be created. */
  isNew: bool(),
  /** Tries the user's `leave` instead of the request's change. */
  isLeave: added(optional(bool()), undefined)
})

/** The change that a GROUP_CHANGE makes, or that it only tries. */
export function triedChange(request: {
  readonly change: GroupChange
  readonly trial?: { readonly uids: string[] } | undefined
}): GroupChange {
  return request.trial ? { ...request.change, uids: request.trial.uids } : request.change
}

/**
 * Requests about groups: see docs/reference/rules.md. `uid` is the requesting user. A back end may
 * leave it empty, and then has all permissions.
 */
export const groupKinds = {
  /**
   * Changes a group. `id` is random and stays the same across retries. `digest` is present if `id`
   * stands for an idempotency key, and 0 for a retry id. The sender computes it, because a logic
   * may rewrite the change.
   *
   * In the response, `msgid` is the event's msgid, or the newest msgid if nothing `changed`. It is
   * 0 if the user may not read that message.
   *
   * With `trial`, nothing changes: the request is refused if a change of `trial.uids` would be, and
   * `added` counts those who would become members. A client tries all parts of a long list before
   * it changes the first. `change.uids` is then empty, so that a server that ignores `trial` does
   * nothing either. After a trial with `isLeave`, `owner` is who would own the group, or is empty
   * if the group would be dissolved.
   */
  ...request(
    'GROUP_CHANGE',
    128,
    struct({
      uid,
      session,
      id: id48(),
      change: groupChange,
      digest: added(optional(id48()), undefined),
      trial: added(optional(trial), undefined),
      extras: added(optional(groupExtras), undefined)
    }),
    struct({
      msgid: uint(),
      changed: bool(),
      added: added(optional(uint()), undefined),
      owner: added(optional(uid), undefined)
    }),
    {
      ...fromUsers,
      effect: ({ trial }) => (trial ? 'none' : 'data'),
      routing: 'session',
      spansSets: true
    }
  ),
  /**
   * Describes a group. `invite` lets a non-member see a closed group. Gateways set `isGuest` for
   * guests, which omits the invitation and the join requests from the response.
   */
  ...request(
    'GROUP_INFO',
    130,
    struct({ uid, session, invite: inviteCode, isGuest: added(optional(bool()), undefined) }),
    groupInfo,
    { ...fromUsers, effect: 'none', routing: 'session' }
  ),
  /**
   * Asks a group's home whether the group can grant presence to `uid`'s connection: it exists, and
   * is not known to have been created by a user, who could have added strangers.
   */
  ...request('GROUP_ORIGIN', 58, struct({ uid, session }), struct({ isTrusted: bool() }), {
    ...fromClients,
    gateways: true,
    effect: 'none',
    routing: 'session'
  }),
  /**
   * Lists the members in no particular order. `after` is 0 for the first page, and `next` is 0 on
   * the last. Reading roster rows stops once the page has `enough` members.
   */
  ...request(
    'GROUP_MEMBERS',
    132,
    struct({
      uid,
      session,
      after: uint(),
      filter: added(optional(memberFilter), undefined),
      enough: added(optional(uint()), undefined)
    }),
    struct({ members: list(groupMember, groupLimits.listedMembers), next: uint() }),
    { ...fromUsers, effect: 'none', routing: 'session' }
  ),
  /**
   * Lists which recipients of a message have read it. A logic answers it using GROUP_READERS.
   * `withCursors` also asks how far each has read, and omits the members of a set that is down.
   */
  ...request('READ_BY', 134, struct({ uid, session, msgid: uint(), withCursors }), readers, {
    ...fromUsers,
    effect: 'none',
    routing: 'session',
    spansSets: true
  }),
  /** The same query for a subset of members, all in one set. `viewer` is the user who asks. */
  ...request(
    'GROUP_READERS',
    136,
    struct({
      session,
      msgid: uint(),
      uids: fewUsers,
      withCursors,
      viewer: added(optional(uid), undefined)
    }),
    readers,
    { ...fromClients, effect: 'none', routing: 'explicit' }
  )
} as const

export function matcherOf({ prefix, uids, only }: MemberFilter) {
  const beginning = prefix.toLowerCase()
  return ({ uid, role }: Pick<GroupMember, 'uid' | 'role'>): boolean =>
    (only === 'all' || (only === 'bots' ? isBotUid(uid) : role !== 'member')) &&
    (uids.length === 0 || uids.includes(uid)) &&
    (prefix === '' || uid.toLowerCase().startsWith(beginning))
}
