/*
 * Declares the basic requests to routers. Each `request` gives the name, the number on the wire,
 * the layouts of the request and its response, and who may send it: logic clients (back ends),
 * gateways, or users directly. Types, codecs and the forwarding in gateways and logics are derived
 * from these declarations; see docs/internals/extending.md.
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
} from '#base/fields.ts'
import { guestStatus } from '../guests/guest-kinds.ts'
import { appendOrder } from '../message-order.ts'
import { shareMax } from '../share.ts'
import { conversationLimits } from './conversation-layouts.ts'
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
  visibility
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
    /** Only if the request names one user. */
    accountId,
    isTenantBan: added(optional(bool()), undefined)
  }),
  1_000
)
const connection = struct({ uid, route })
/** `issuedAtMs` and `accountId` are those of the connect token. */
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
 * `newerConnSeq`: if nonzero, nothing was registered, because the device has a connection with this
 * higher connSeq. `position`: the position of the log entry.
 */
const registered = struct({ newerConnSeq: uint(), position, isRolledBack, guest: guestStatus })
/** Set by a logic if a hook has changed the message. */
export const rewritten = added(optional(rewrittenBody), undefined)
const appended = struct({ msgid: uint(), duplicate: bool(), atMs: uint(), rewritten, hookMs })
/**
 * `copy`: read the copy in the set of `uid`; otherwise the session's home. `received`: read only
 * the periods of membership, as SYNC does.
 */
const historyRange = struct({
  uid,
  session,
  from: uint(),
  limit: uint(),
  copy: bool(),
  received: added(optional(bool()), undefined),
  staged: stagedBase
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
  shown
})
/**
 * Only the first part has the changes since the position. `next`: `skip` of the next part; 0 = all
 * sessions were examined, or the pages are full. `costBytes`: the work of this part; gateways use
 * `workOf` instead.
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
  /** Moves the read cursor of a user forward. The response contains the resulting cursor. */
  ...request('READ', 46, struct({ uid, session, msgid: uint() }), readState, fromUsers),
  /**
   * The sessions of a user, the one with the newest message first. `after`, `next`: where the page
   * begins and where the next one does, empty at the beginning and the end. `total`: the number of
   * all sessions of the user. With `sessions`, the page has those of them that are in the list, in
   * their order. `next` is then the first one that did not fit, and `total` is 0.
   */
  ...request(
    'CONVERSATIONS',
    48,
    struct({
      uid,
      limit: uint(),
      after: place,
      sessions: added(optional(list(session, conversationLimits.listedAtOnce)), undefined)
    }),
    struct({ conversations: list(conversation, hardLimits.listItems), next: place, total: uint() }),
    fromUsers
  ),
  /**
   * Changes whether contacts see the user online. Has no effect if `changes` is not the current
   * number. The response contains the resulting state.
   */
  ...request(
    'VISIBILITY',
    52,
    struct({ uid, visible: bool(), changes: uint() }),
    visibility,
    fromUsers
  ),

  // Gateway → logic → router. Logic clients send the same to routers.
  ...request('APPEND', 64, append, appended, fromGateways),
  ...request('REGISTER', 66, registration, registered, fromGateways),
  ...request('UNREGISTER', 68, connection, struct({ removed: bool() }), fromGateways),
  /**
   * `bannedSinceMs`: wall clock; 0 for a user who may connect. `changes`: how often operators have
   * changed the access of the user.
   */
  ...request('LOOKUP', 70, struct({ uids: list(uid, 1_000) }), struct({ users }), fromClients),
  ...request(
    'LATEST',
    72,
    struct({ sessions: list(session, 1_000) }),
    struct({ cursors }),
    fromClients
  ),
  ...request('HISTORY_READ', 74, historyRange, routerPage, fromGateways),
  ...request('SYNC', 76, syncRequest, syncAnswer, fromGateways),
  ...request(
    'SEQUENCE',
    78,
    struct({ name, count: uint() }),
    struct({ first: uint(), count: uint() }),
    fromClients
  ),
  /**
   * `contacts`: those of `uids` who have ever written to the user. `excluded`: those who have
   * blocked the user, and do not become contacts by a message. `issuedAtMs`: a connect token's
   * issue time. If that is revoked, the request is refused with TOKEN_REVOKED.
   */
  ...request(
    'CONTACTS',
    84,
    struct({ uid, uids: watched, issuedAtMs: optional(uint()) }),
    struct({
      contacts: watched,
      visible: bool(),
      changes: uint(),
      excluded: optional(watched)
    }),
    fromGateways
  ),
  /** Which of `uid` and `others`, all of one set, are online and visible to their contacts. */
  ...request(
    'ONLINE',
    86,
    struct({ uid, others: list(uid, hardLimits.onlineUsers - 1) }),
    struct({ online: list(uid, hardLimits.onlineUsers) }),
    fromGateways
  ),
  /**
   * Changes the access of a user. `changed`: false if the access was already as requested.
   * `connections`: the number of closed connections.
   */
  ...request(
    'USER_CHANGE',
    82,
    struct({ uid, change: oneOf(allUserChanges), after: uint() }),
    struct({ changed: bool(), connections: uint() }),
    fromClients
  ),
  /** Revokes these sign-ins and all before `beforeMs`, and closes their connections. */
  ...request(
    'END_SIGN_INS',
    146,
    struct({ uid, ids: signInIds, beforeMs: added(optional(uint()), undefined) }),
    struct({ connections: uint() }),
    fromClients
  ),
  /**
   * A gateway's lease; kept in the leader's memory, not logged. `partitions` has the connections of
   * users who are signed in, by `partitionOf`.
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
    { clients: false, gateways: false, users: false, waits: false }
  )
} as const
