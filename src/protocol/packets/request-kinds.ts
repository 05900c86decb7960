/*
 * Declares the basic requests to routers. Each `request` gives the name, the number on the wire,
 * the layouts of the request and its response, and its `RequestRules`: who may send it, what it
 * changes, and which set serves it. Types, codecs and the forwarding in gateways and logics are
 * derived from these declarations; see docs/internals/extending.md.
 *
 * Older versions must keep working: numbers never change, and new fields go last, as `added`.
 */

import {
  added,
  bool,
  id48,
  list,
  oneOf,
  optional,
  record,
  struct,
  text,
  u8,
  uint,
  uintTo
} from '@ringset/base/encoding'
import { guestStatus } from '../guests/guest-kinds.ts'
import { appendOrder } from '../message-order.ts'
import { shareMax } from '../share.ts'
import { conversationLimits, inboxFilter, unreadTotals } from './conversation-layouts.ts'
import { request } from './kind.ts'
import {
  allUserChanges,
  body,
  changeFields,
  conversation,
  cursor,
  deviceId,
  hardLimits,
  hasKey,
  highWaterMark,
  hookMs,
  isRolledBack,
  messageHeader,
  name,
  page,
  position,
  readState,
  registrations,
  rewrittenBody,
  route,
  routerPage,
  session,
  shown,
  signInIds,
  signInLimits,
  stagedBase,
  startMs,
  uid,
  visibility,
  watchedGroups
} from './layouts.ts'
import { appendCodec } from './message-codecs.ts'

const fromClients = { clients: true, gateways: false, users: false, waits: true } as const
const fromGateways = { ...fromClients, gateways: true } as const
const fromUsers = { ...fromGateways, users: true } as const

/** A pagination cursor in the conversation list, made of a time and a session id. */
const place = text(hardLimits.sessionBytes + 20)
const accountId = added(optional(text(32)), undefined)
const users = list(
  record({
    uid,
    routes: list(route, 1_000),
    bannedSinceMs: uint(),
    notBeforeMs: uint(),
    changes: uint(),
    /**
     * The ids of the revoked sign-ins, and the sign-in id of each entry in `routes`. Both lists are
     * present only if the request names one user.
     */
    endedSignIns: added(optional(list(uint(), signInLimits.ended)), undefined),
    routeSignIns: added(optional(list(uint(), 1_000)), undefined),
    guest: guestStatus,
    /** Present only if the request names a single user. */
    accountId,
    isTenantBan: added(optional(bool()), undefined),
    /** Present only on request, for a user who has never accepted an invitation. */
    invitation: added(optional(oneOf(['pending', 'revoked'])), undefined)
  }),
  1_000
)
const lookup = struct({
  uids: list(uid, 1_000),
  withInvitations: added(optional(bool()), undefined)
})
const connection = struct({ uid, route })
/** `issuedAtMs` and `accountId` come from the connect token. */
const registration = struct({ uid, route, issuedAtMs: uint(), highWaterMark, accountId })
const cursors = list(cursor, hardLimits.listItems)
const watched = list(uid, hardLimits.watchedUsers)
const partitions = optional(
  list(record({ partition: text(hardLimits.uidBytes), connections: uint() }), 256)
)
const counted = added(optional(bool()), undefined)
const append = struct(
  {
    session,
    uid,
    deviceId,
    clientMsgId: uint(),
    type: u8(),
    header: messageHeader,
    body,
    order: appendOrder,
    /** Set by a logic once QUOTA has counted this new conversation against the sender's limit. */
    counted,
    hasKey
  },
  undefined,
  appendCodec(hardLimits, messageHeader, counted)
)
/**
 * If `newerConnSeq` is nonzero, nothing was registered, because the device already has a connection
 * with that higher connSeq. `position` is the position of the log entry.
 */
const registered = struct({ newerConnSeq: uint(), position, isRolledBack, guest: guestStatus })
/** Set by a logic if a hook has changed the message. */
export const rewritten = added(optional(rewrittenBody), undefined)
/** Set on a duplicate if an unanswered attempt of the same request may have stored the message. */
const retried = added(optional(bool()), undefined)
/** For a duplicate: whether the stored message has the request's device id, if that is known. */
const sameDevice = added(optional(bool()), undefined)
const appended = struct({
  msgid: uint(),
  duplicate: bool(),
  atMs: uint(),
  rewritten,
  hookMs,
  retried,
  sameDevice
})
/**
 * With `copy`, reads the copy in `uid`'s set instead of the session's home. With `received`, reads
 * only the periods in which the user was a member, as SYNC does. `withOwn` is for exports: it adds
 * the user's own messages from memberships whose history the user has lost.
 */
const historyRange = struct({
  uid,
  session,
  from: uint(),
  limit: uint(),
  copy: bool(),
  received: added(optional(bool()), undefined),
  staged: stagedBase,
  withOwn: added(optional(bool()), undefined)
})
/**
 * Asks what a device has missed since its cursors. The fields shared with the client's PING are
 * documented there. A long sync takes several requests (*parts*), and `skip` is the number of
 * sessions that earlier parts have examined.
 */
const syncRequest = struct({
  uid,
  share: uintTo(shareMax),
  cursors,
  fromNewest: bool(),
  position: optional(position),
  skip: uint(),
  startMs,
  shown,
  /**
   * Set if a slot's new set asks the old one for the sessions that changed after `position`. `seal`
   * is the entry that sealed the slot, and `groups` are the user's groups.
   */
  former: added(
    optional(record({ seal: position, groups: list(session, hardLimits.listItems) })),
    undefined
  )
})
/**
 * Only the first part contains the changes since the log position. `next` is the `skip` value for
 * the next part, or 0 if all sessions were examined or the pages are full. `costBytes` is the work
 * done for this part; gateways use `workOf` instead.
 */
const syncAnswer = struct({
  pages: list(page, hardLimits.listItems),
  more: bool(),
  ...changeFields,
  next: uint(),
  costBytes: uint(),
  startMs
})

/** Requests to the router group that owns a slot. */
export const requestKinds = {
  // Client → gateway → logic → router
  /** Advances a user's read cursor. The response contains the resulting cursor. */
  ...request('READ', 46, struct({ uid, session, msgid: uint() }), readState, {
    ...fromUsers,
    effect: 'data',
    routing: 'user'
  }),
  /**
   * Lists a user's sessions, most recently active first. `after` is empty for the first page, and
   * `next` is empty on the last. `total` is the user's number of sessions.
   *
   * If `sessions` is given, returns only those that are in the user's list, in the order given.
   * `next` is then the first session that did not fit, and `total` is 0.
   *
   * With `inbox`, the list is filtered, and the response has `totals`. If it has `isCounting`
   * instead, it is empty: the set is still examining the user's sessions, and the same request
   * continues that work.
   */
  ...request(
    'CONVERSATIONS',
    48,
    struct({
      uid,
      limit: uint(),
      after: place,
      sessions: added(optional(list(session, conversationLimits.listedAtOnce)), undefined),
      inbox: added(optional(inboxFilter), undefined)
    }),
    struct({
      conversations: list(conversation, hardLimits.listItems),
      next: place,
      total: uint(),
      totals: added(optional(unreadTotals), undefined),
      isCounting: added(optional(bool()), undefined)
    }),
    { ...fromUsers, effect: 'none', routing: 'user' }
  ),
  /**
   * Changes whether contacts see the user online. Has no effect if `changes` does not match the
   * current change count. The response contains the resulting state.
   */
  ...request('VISIBILITY', 52, struct({ uid, visible: bool(), changes: uint() }), visibility, {
    ...fromUsers,
    effect: 'data',
    routing: 'user'
  }),

  // Gateway → logic → router. Logic clients send the same to routers.
  ...request('APPEND', 64, append, appended, {
    ...fromGateways,
    effect: 'data',
    routing: 'session'
  }),
  ...request('REGISTER', 66, registration, registered, {
    ...fromGateways,
    effect: 'data',
    routing: 'user'
  }),
  ...request('UNREGISTER', 68, connection, struct({ removed: bool() }), {
    ...fromGateways,
    effect: 'data',
    routing: 'user'
  }),
  /**
   * `bannedSinceMs` is a wall-clock time, or 0 if the user is not banned. `changes` counts how many
   * times operators have changed the user's access.
   */
  ...request('LOOKUP', 70, lookup, struct({ users }), {
    ...fromClients,
    effect: 'none',
    routing: 'explicit'
  }),
  ...request('LATEST', 72, struct({ sessions: list(session, 1_000) }), struct({ cursors }), {
    ...fromClients,
    effect: 'none',
    routing: 'explicit'
  }),
  ...request('HISTORY_READ', 74, historyRange, routerPage, {
    ...fromGateways,
    effect: 'none',
    routing: 'homeOrCopy'
  }),
  ...request('SYNC', 76, syncRequest, syncAnswer, {
    ...fromGateways,
    effect: 'none',
    routing: 'user'
  }),
  /** Counts as having no effect: it only prepares a message, whose retry uses the result. */
  ...request(
    'SEQUENCE',
    78,
    struct({ name, count: uint() }),
    struct({ first: uint(), count: uint() }),
    { ...fromClients, effect: 'none', routing: 'explicit' }
  ),
  /**
   * `contacts` lists the `uids` who have ever written to the user, or are with the user in one of
   * the small `groups`. `excluded` lists those who have blocked the user, and whom a message does
   * not turn into contacts. `issuedAtMs` is a connect token's issue time; if that token is revoked,
   * the request fails with TOKEN_REVOKED.
   */
  ...request(
    'CONTACTS',
    84,
    struct({ uid, uids: watched, issuedAtMs: optional(uint()), groups: watchedGroups }),
    struct({
      contacts: watched,
      visible: bool(),
      changes: uint(),
      excluded: optional(watched)
    }),
    { ...fromGateways, effect: 'none', routing: 'user' }
  ),
  /**
   * Returns which of `uid` and `others` are online and visible to their contacts. All must belong
   * to the same set.
   */
  ...request(
    'ONLINE',
    86,
    struct({ uid, others: list(uid, hardLimits.onlineUsers - 1) }),
    struct({ online: list(uid, hardLimits.onlineUsers) }),
    { ...fromGateways, effect: 'none', routing: 'user' }
  ),
  /**
   * Changes a user's access. `changed` is false if it was already as requested. `connections` is
   * the number of connections that were closed. `isPartial` means that a set has yet to confirm the
   * user's ban or its end.
   */
  ...request(
    'USER_CHANGE',
    82,
    struct({ uid, change: oneOf(allUserChanges), after: uint() }),
    struct({ changed: bool(), connections: uint(), isPartial: added(optional(bool()), undefined) }),
    { ...fromClients, effect: 'data', routing: 'user' }
  ),
  /** Revokes these sign-ins and all before `beforeMs`, and closes their connections. */
  ...request(
    'END_SIGN_INS',
    146,
    struct({ uid, ids: signInIds, beforeMs: added(optional(uint()), undefined) }),
    struct({ connections: uint() }),
    { ...fromClients, effect: 'data', routing: 'user' }
  ),
  /**
   * Renews a gateway's lease, which the leader keeps in memory rather than in the log. `partitions`
   * counts the signed-in connections, grouped by `partitionOf`.
   */
  ...request(
    'RENEW',
    80,
    struct({
      transferId: name,
      transferBootId: id48(),
      connections: uint(),
      partitions,
      registrations
    }),
    struct({ leaseMs: uint() }),
    {
      clients: false,
      gateways: false,
      users: false,
      waits: false,
      effect: 'data',
      routing: 'explicit'
    }
  )
} as const
