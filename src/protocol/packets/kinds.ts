import {
  added,
  blob,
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
  uintTo,
  type ValueOf
} from '@ringset/base/encoding'
import { deviceClasses } from '../device-class.ts'
import { guestKinds } from '../guests/guest-kinds.ts'
import { handlerKinds } from '../handlers/handler-kinds.ts'
import { messageOrder } from '../message-order.ts'
import { notificationKinds } from '../push/notification-kinds.ts'
import { routingKeyOf } from '../session.ts'
import { senderMark, witnessKinds } from '../set-marks.ts'
import { shareMax } from '../share.ts'
import type { Effect } from '../work/work.ts'
import { conversationKinds } from './conversation-kinds.ts'
import { eventKinds } from './event-kinds.ts'
import { groupKinds } from './group-kinds.ts'
import { groupLimits, interest } from './group-layouts.ts'
import { hookKinds } from './hook-kinds.ts'
import { type Kind, kind, type RequestRules, type Routings } from './kind.ts'
import {
  base,
  batchSlots,
  body,
  changeFields,
  cursor,
  device,
  deviceId,
  evictionReasons,
  groupReceipt,
  hardLimits,
  hasKey,
  hiddenFrom,
  highWaterMark,
  historyPage,
  isRolledBack,
  kickReasons,
  leaderHint,
  logMark,
  message,
  messageHeader,
  name,
  notice,
  page,
  piece,
  position,
  session,
  sessionRange,
  sessionState,
  sharedRaftLimits,
  shown,
  slotParts,
  startMs,
  storedMessage,
  uid,
  visibility,
  watchedGroups,
  writeLogCursor
} from './layouts.ts'
import { errorPayload } from './link-payloads.ts'
import { lockOutKinds } from './lock-out-kinds.ts'
import { ackCodec, sendCodec } from './message-codecs.ts'
import { recordKinds } from './record-kinds.ts'
import { requestKinds, rewritten } from './request-kinds.ts'
import { retentionKinds } from './retention-kinds.ts'
import { roomKinds } from './room-kinds.ts'
import { userDataKinds } from './user-data-kinds.ts'

const token = text(1_024)
const empty = struct({})
const eviction = { reason: oneOf(evictionReasons, 'kicked'), by: optional(device) }
const endpoints = list(record({ index: u8(), id: name }), 255)
/** A list of gateway addresses for clients. */
const addresses = list(text(256), 64)
const cursors = list(cursor, hardLimits.listItems)
const watched = list(uid, hardLimits.watchedUsers)

const send = struct(
  {
    clientMsgId: uint(),
    session,
    type: u8(),
    header: messageHeader,
    body,
    order: messageOrder,
    hasKey
  },
  undefined,
  sendCodec(hardLimits, messageHeader, hasKey)
)
/** For a duplicate: the fields of APPEND_OK that show which attempt has stored the message. */
const repeat = added(optional(record({ retried: bool(), sameDevice: optional(bool()) })), undefined)
const ack = struct(
  {
    clientMsgId: uint(),
    session,
    msgid: uint(),
    duplicate: bool(),
    atMs: uint(),
    rewritten,
    repeat
  },
  undefined,
  ackCodec(hardLimits, bool(), rewritten, repeat)
)
/** The sessions that the cursors cover: see share.ts. */
const share = uintTo(shareMax)

/** Fingerprints of the cluster secrets that a node accepts, with the signing secret first. */
const secretIds = list(text(16), 4)
/** Fills IP packets, so that no link opens on a path that loses large ones. */
const padding = added(optional(blob(8_192)), undefined)
/** See `NodePlace`. Absent until the routing table has listed the node at its current address. */
const place = added(optional(record({ address: text(256), epoch: uint() })), undefined)

/**
 * All packet kinds, each with its wire number (never reused) and payload layout. The response to a
 * request is the kind with the suffix `_OK`, or ERROR; it echoes the request's (bootId, sequence).
 */
export const kinds = {
  // Any link
  HELLO: kind(
    2,
    struct({
      nodeId: name,
      bootId: id48(),
      purpose: oneOf(['node', 'logic-client']),
      endpoints,
      secretIds,
      padding,
      place
    })
  ),
  WELCOME: kind(
    3,
    struct({
      nodeId: name,
      bootId: id48(),
      endpoints,
      hints: list(leaderHint, 1_000),
      secretIds,
      padding,
      place
    })
  ),
  ERROR: kind(4, errorPayload),
  /**
   * Requests the receiver's routing table. The table arrives as a regular attachment to the TABLE
   * response.
   */
  TABLE_PULL: kind(5, empty),
  TABLE: kind(6, empty),
  LINK_PING: kind(7, empty),
  LINK_PONG: kind(8, empty),
  /**
   * Tests a path to a peer port before HELLO; the node echoes it. `via` is the node that forwards
   * the connection, or empty. The padding fills IP packets, because some paths lose only large
   * ones.
   */
  LINK_PROBE: kind(9, struct({ via: text(hardLimits.nameBytes), padding: blob(8_192) })),
  /** Several small, urgent RAFT packets. Each item has the fields of their headers that differ. */
  LINK_RAFT: kind(
    10,
    struct({
      items: list(
        record({ to: u8(), from: u8(), term: uint(), data: blob(sharedRaftLimits.dataBytes) }),
        sharedRaftLimits.items
      )
    })
  ),

  // Client and transfer
  CONNECT: kind(
    16,
    struct({
      token,
      deviceId,
      class: oneOf(deviceClasses),
      sdkVersion: text(32),
      connSeq: uint(),
      /** Whether the client understands QUEUED. */
      canWait: added(optional(bool()), undefined),
      highWaterMark,
      /** True if a user is waiting for this connection, or the client has data to send. */
      isUrgent: added(optional(bool()), undefined)
    })
  ),
  /**
   * Tells the client that its sign-in is queued. The next packet follows within `withinMs`.
   * `mayHurry` is true if the gateway understands HURRY.
   */
  QUEUED: kind(36, struct({ withinMs: uint(), mayHurry: added(optional(bool()), undefined) })),
  /** Marks a queued sign-in as urgent. There is no response. */
  HURRY: kind(37, empty),
  /**
   * `reconnectMs` is the maximum reconnect backoff. `position` is the initial log position for a
   * device that has none. `restoredEra` is 0 unless the cluster was restored.
   */
  CONNECTED: kind(
    17,
    struct({
      heartbeatMinMs: uint(),
      heartbeatMaxMs: uint(),
      serverTimeMs: uint(),
      bodyLimitBytes: uint(),
      clusterId: id48(),
      reconnectMs: uint(),
      position,
      restoredEra: added(uint(), 0),
      /** How long a user may edit or recall a sent message. There is no limit if 0 or absent. */
      editWindowMs: added(optional(uint()), undefined),
      isRolledBack,
      /** Whether the cluster accepts `deferred` in message headers. */
      takesDeferred: added(optional(bool()), undefined),
      /** The time of the backup from which the cluster was restored. */
      restoredToMs: added(optional(uint()), undefined)
    })
  ),
  REDIRECT: kind(18, struct({ addresses })),
  SEND: kind(19, send),
  ACK: kind(20, ack),
  PUSH: kind(21, struct({ pages: list(page, hardLimits.listItems), mark: logMark })),
  PUSH_ACK: kind(22, struct({ cursors })),
  /**
   * The client's heartbeat. `intervalMs` is the maximum time until the next PING. `share` selects
   * the sessions for which the cursor list is complete. With `fromNewest`, the device needs only
   * future messages in sessions whose cursor is missing or 0. `position` requests the changes since
   * that log position. `periodic` marks a routine heartbeat, whose response may be delayed.
   */
  PING: kind(
    23,
    struct({
      intervalMs: uint(),
      share,
      cursors,
      fromNewest: bool(),
      position: optional(position),
      periodic: bool(),
      startMs,
      shown
    })
  ),
  /**
   * Completes the response to PING, after any missing messages were sent as PUSH. If `more` is set,
   * not all messages fitted, and the client should ask again.
   */
  PONG: kind(24, struct({ serverTimeMs: uint(), more: bool(), ...changeFields, startMs })),
  HISTORY: kind(25, struct({ session, from: uint(), limit: uint() })),
  HISTORY_OK: kind(26, historyPage),
  /**
   * `by` is the device that replaced this one. If CONNECT was refused because the device has a
   * newer connection, `connSeq` identifies that connection. Otherwise it is 0.
   */
  KICK: kind(27, struct({ ...eviction, reason: oneOf(kickReasons, 'kicked'), connSeq: uint() })),
  /** Asks the client to reconnect. `addresses` lists alternative gateways, if any. */
  RECONNECT: kind(28, struct({ withinMs: uint(), addresses })),
  /** The first packet to a relay. Lists the gateways that the relay may connect to, best first. */
  RELAY: kind(102, struct({ addresses })),
  /** All subsequent packets are relayed to and from this gateway. */
  RELAY_OK: kind(103, struct({ address: text(256) })),
  /** Sent by a client before it closes the connection intentionally. */
  BYE: kind(29, empty),
  /**
   * Lists the gateways of the user's set. Sent after CONNECTED, and in response to a PING if the
   * list has changed. `reconnectMs` overrides the value in CONNECTED. A device whose sign-in is not
   * urgent reconnects at a random time within `idleReconnectMs`.
   */
  GATEWAYS: kind(
    30,
    struct({
      addresses,
      reconnectMs: added(optional(uint()), undefined),
      idleReconnectMs: added(optional(uint()), undefined)
    })
  ),
  /** Warns that the connection will be closed after `withinMs` unless a newer TOKEN arrives. */
  TOKEN_EXPIRES: kind(31, struct({ withinMs: uint() })),
  /** Notices are not acknowledged. Anything a device misses is delivered before the next PONG. */
  NOTICE: kind(32, notice),
  /**
   * Subscribes the connection to the presence of these users, and ends its previous subscription.
   * The response contains the visibility of the connection's own user.
   */
  WATCH: kind(33, struct({ uids: watched, groups: watchedGroups })),
  WATCH_OK: kind(34, visibility),
  /** Lists all watched users who are online. Sent after each WATCH and on each change. */
  PRESENCE: kind(35, struct({ online: watched })),
  /** Renews the connection's token. The new token must be for the same user. */
  TOKEN: kind(44, struct({ token })),
  TOKEN_OK: kind(45, empty),

  /** An ephemeral signal to the other member's online devices: no response, storage or retry. */
  SIGNAL: kind(
    50,
    struct({ uid, session, name: text(hardLimits.signalNameBytes), piece, hiddenFrom })
  ),

  ...requestKinds,
  ...conversationKinds,
  ...retentionKinds,
  ...roomKinds,
  ...eventKinds,
  ...notificationKinds,
  ...userDataKinds,
  ...recordKinds,
  ...groupKinds,
  ...guestKinds,
  ...hookKinds,
  ...handlerKinds,

  // Router and transfer
  /** For a large group, `interest` is the leader's view of these connections' interest. */
  DELIVER: kind(
    88,
    struct({
      transferBootId: id48(),
      items: list(
        record({
          connIds: list(uint(), hardLimits.listItems),
          page,
          interest: optional(interest)
        }),
        hardLimits.listItems
      ),
      mark: logMark
    })
  ),
  NOTIFY: kind(
    90,
    struct({
      transferBootId: id48(),
      items: list(
        record({ connIds: list(uint(), hardLimits.listItems), notice }),
        hardLimits.listItems
      )
    })
  ),
  /** Reports that these users' devices have received each session's messages up to `msgid`. */
  RECEIPTS: kind(
    91,
    struct({ items: list(record({ uid, session, msgid: uint() }), hardLimits.listItems) })
  ),
  /** Sent by a reader's set to the sets of the members who may see the receipt. It may be lost. */
  GROUP_RECEIPT: kind(
    93,
    struct({ receipt: groupReceipt, viewers: list(uid, groupLimits.receiptMembers) })
  ),
  /** Updates the interest in a large group that the leader has recorded for these connections. */
  INTEREST: kind(
    92,
    struct({
      items: list(
        record({ session, uid, transferBootId: id48(), connId: uint(), interest }),
        groupLimits.reportedInterests
      )
    })
  ),
  /** Closes a connection that was replaced by a newer one, or evicted by an operator. */
  EVICT: kind(89, struct({ transferBootId: id48(), connId: uint(), ...eviction })),

  // Router and router, arbiter and arbiter
  RAFT: kind(
    96,
    struct({
      data: blob(hardLimits.frameBytes),
      /** The sender is a router that knows of no replica that has served since it started. */
      isBlind: added(optional(bool()), undefined)
    })
  ),
  /** Sent by the new set to read a moving slot. For `part`, see docs/internals/slot-moves.md. */
  SLOT_READ: kind(
    100,
    struct({
      slot: uint(),
      epoch: uint(),
      part: oneOf(slotParts),
      after: text(hardLimits.rowKeyBytes),
      ranges: list(sessionRange, 1_000),
      /** Asks for any copies of the sessions, when recovering a lost set or resuming the caller. */
      ofCopies: optional(bool()),
      /** The slots of the batch, for the parts `seal`, `sizes` and `plain`. */
      slots: batchSlots,
      /** How much of the slot's write log the caller has. A replica that has less refuses. */
      cursor: added(optional(writeLogCursor), undefined),
      /** For `changes`: the caller reads without pauses, so the backlog should shrink. */
      isHurried: added(optional(bool()), undefined),
      /** For `seal`: these slots are not sealed while many changes remain after their cursors. */
      cursors: added(
        optional(list(record({ slot: uint(), cursor: writeLogCursor }), 0xffff)),
        undefined
      )
    })
  ),
  /** `next` is the cursor for the next read, or empty at the end. */
  SLOT_READ_OK: kind(
    101,
    struct({
      sealed: bool(),
      next: text(hardLimits.rowKeyBytes),
      sessions: list(
        record({
          session,
          msgid: uint(),
          state: sessionState,
          senders: blob(hardLimits.sendersBytes)
        }),
        hardLimits.listItems
      ),
      messages: list(record({ session, message }), hardLimits.listItems),
      rows: list(
        record({ key: text(hardLimits.rowKeyBytes), value: blob(hardLimits.frameBytes) }),
        hardLimits.listItems
      ),
      /** Base state sent ahead of the messages, for sessions whose requested messages expired. */
      bases: optional(list(record({ session, base }), hardLimits.listItems)),
      /**
       * The slots that a response to `sizes` or `plain` covers. `isHeld` means that the slot cannot
       * move yet.
       */
      slots: optional(
        list(
          record({
            slot: uint(),
            sizeBytes: uint(),
            isPlain: bool(),
            isSealed: bool(),
            isHeld: bool()
          }),
          0xffff
        )
      ),
      /**
       * For `changes` and `late`: the cursor after this page, and the number of keys that remain.
       * `isReset` means that the caller's cursor is not in the log, so it must copy the whole slot.
       */
      changes: added(
        optional(record({ cursor: writeLogCursor, backlog: uint(), isReset: bool() })),
        undefined
      ),
      /** The requests per second that the answering set serves. The caller paces itself by it. */
      requestRate: added(optional(uint()), undefined)
    })
  ),
  /**
   * Items `firstPosition`, `firstPosition + 1`, … of the channel sourceSet → targetSet, routed by
   * the table of `routeEpoch`.
   */
  CHANNEL: kind(
    98,
    struct({
      sourceSet: name,
      targetSet: name,
      routeEpoch: uint(),
      firstPosition: uint(),
      items: list(record({ session, message: storedMessage }), hardLimits.listItems),
      mark: senderMark,
      /**
       * Present after either set was resumed. `epoch` is the `channelEpoch`. A target that has not
       * yet received a batch with that epoch continues after position `acked`.
       */
      restart: optional(record({ epoch: uint(), acked: uint() }))
    })
  ),
  /** Acknowledges that the target has applied everything up to `position`. */
  CHANNEL_OK: kind(99, struct({ position: uint(), mark: senderMark })),
  /** Asks a set how far its channel to the caller's set extends. A quorum confirms the response. */
  CHANNEL_END: kind(196, struct({ epoch: uint() })),
  /**
   * `position` is that of the last item, or 0 if the outbox is empty. No outbox has an item that
   * was routed by a table before `epoch`. The caller asks again until that reaches its `epoch`.
   */
  CHANNEL_END_OK: kind(197, struct({ position: uint(), epoch: uint() })),
  /** Asks a set for its time, and to log a floor for its timestamps unless `floorMs` is 0. */
  TIME_FLOOR: kind(200, struct({ floorMs: uint() })),
  TIME_FLOOR_OK: kind(201, struct({ timeMs: uint() })),
  ...witnessKinds,
  ...lockOutKinds,

  // Any process and the arbiter
  ANNOUNCE: kind(
    112,
    struct({
      role: oneOf(['transfer', 'logic', 'router', 'arbiter']),
      id: name,
      setId: name,
      nodeId: name,
      bootId: id48(),
      address: text(256),
      clientAddresses: list(text(256), 16),
      version: text(32),
      stopping: bool()
    })
  ),
  ANNOUNCE_OK: kind(113, empty),
  /**
   * Reports on a slot move. `imported` means that the new set has all data, and `stuck` that the
   * old set has been sealed for too long. `clean` concerns no particular slot: it means that the
   * sender's draining set is empty as of table `epoch`.
   */
  MOVE_REPORT: kind(
    114,
    struct({
      slot: uint(),
      epoch: uint(),
      outcome: oneOf(['imported', 'stuck', 'clean']),
      slots: batchSlots
    })
  ),
  MOVE_REPORT_OK: kind(115, empty),
  /**
   * Reports that a related cluster owns a store. `knownEpoch` is the table epoch from before the
   * store was read.
   */
  TAKEOVER_REPORT: kind(148, struct({ knownEpoch: uint() })),
  /** Reports that the observer's node is in a drained zone, but not listed there in the table. */
  ZONE_REPORT: kind(219, struct({ zone: text(64) })),
  NEWEST_EPOCH: kind(54, empty),
  NEWEST_EPOCH_OK: kind(55, struct({ epoch: uint() })),

  // Arbiter and observer, observer and observer
  /** Asks whether the receiver can currently reach these node incarnations. */
  OBSERVE: kind(
    116,
    struct({
      suspects: list(record({ nodeId: name, bootId: id48() }), hardLimits.suspects)
    })
  ),
  /** `heard` is in request order. */
  OBSERVE_OK: kind(117, struct({ heard: list(bool(), hardLimits.suspects) })),
  PROBE: kind(118, empty),
  /** The boot id of the answering process, and the highest feature level that it knows. */
  PROBE_OK: kind(119, struct({ bootId: id48(), level: uint() })),
  DESCRIBE: kind(210, empty),
  /** Describes the responding node according to its own configuration. */
  DESCRIBE_OK: kind(
    211,
    struct({ peerAddress: text(256), controlAddress: text(256), zone: text(256) })
  ),

  // Routers of one set
  /**
   * The leader tells the other replicas for how long gateway instances have failed to renew their
   * leases, so that the next leader does not count from zero. Each list replaces the previous one.
   */
  OVERDUE_LEASES: kind(
    214,
    struct({
      leases: list(record({ transferId: name, transferBootId: id48(), silentMs: uint() }), 2_048)
    })
  ),

  // Entry point and gateway
  LOAD: kind(120, empty),
  /**
   * Open client connections, their limit, and whether the gateway's lease is being renewed.
   * `traits` come from the gateway's own configuration, which other nodes may not have yet.
   */
  LOAD_OK: kind(
    121,
    struct({
      connections: uint(),
      capacity: uint(),
      hasLease: added(optional(bool()), undefined),
      traits: added(
        optional(record({ pool: text(256), zone: text(256), weight: uint() })),
        undefined
      )
    })
  )
} as const satisfies Record<string, Kind<never> | Kind<unknown>>

export type KindName = keyof typeof kinds
/** Requests to the router group that owns a slot. */
export type RequestKind = {
  [K in KindName]: (typeof kinds)[K] extends { readonly rules: RequestRules } ? K : never
}[KindName]
export type RulesOf<K extends RequestKind> = (typeof kinds)[K]['rules']
type Flag = 'clients' | 'gateways' | 'users' | 'waits'
/** The requests to router groups with the given rule. */
export type RequestWith<R extends Flag> = {
  [K in RequestKind]: RulesOf<K>[R] extends true ? K : never
}[RequestKind]
/** The requests with one of the given routings. */
export type RequestRouted<R extends keyof Routings> = {
  [K in RequestKind]: RulesOf<K>['routing'] extends R ? K : never
}[RequestKind]
/** The requests whose payload determines their set. */
export type KeyedRequest = Exclude<RequestKind, RequestRouted<'explicit'>>
export type AnswerKind<K extends RequestKind> = Extract<`${K}_OK`, KindName>
export type PayloadOf<K extends KindName> = ValueOf<(typeof kinds)[K]['payload']>

const requestNames = (Object.keys(kinds) as KindName[]).filter(
  (name): name is RequestKind => 'rules' in kinds[name]
)

/** Maps each request kind to its response kind. */
export const answerTo = Object.fromEntries(
  requestNames.map(name => [name, `${name}_OK`])
) as Readonly<Record<RequestKind, KindName>>

/** Lists the names of the request kinds with the given rule. */
export function requestsWith(rule: Flag): ReadonlySet<KindName> {
  return new Set(requestNames.filter(name => kinds[name].rules[rule]))
}

export function rulesOfRequest(kind: RequestKind): RequestRules {
  return kinds[kind].rules
}

/** What a request changes if it succeeds. */
export function effectOf<K extends RequestKind>(kind: K, payload: PayloadOf<K>): Effect | 'none' {
  const { effect } = rulesOfRequest(kind)
  return typeof effect === 'string' ? effect : effect(payload as never)
}

/** Whether a packet is a request to a router group. */
export function isRequest<P extends { readonly kind: KindName }>(
  packet: P
): packet is Extract<P, { readonly kind: RequestKind }> {
  return packet.kind in answerTo
}

/** Whether a request's kind is declared with this routing. */
export function hasRouting<P extends { readonly kind: RequestKind }, R extends keyof Routings>(
  request: P,
  routing: R
): request is Extract<P, { readonly kind: RequestRouted<R> }> {
  return kinds[request.kind].rules.routing === routing
}

/**
 * Returns the routing key of a request, which determines its slot and therefore its set. Undefined
 * if the key is that of a malformed session.
 */
export function routingKeyFor<K extends KeyedRequest>(
  kind: K,
  payload: PayloadOf<K>
): string | undefined {
  const routing: RulesOf<KeyedRequest>['routing'] = kinds[kind].rules.routing
  switch (routing) {
    case 'user':
    case 'memberOrVisitor':
    case 'homeOrCopy':
      return (payload as Routings['user']).uid
    case 'session':
      return routingKeyOf((payload as Routings['session']).session)
    case 'room':
      return (payload as Routings['room']).room
    case 'firstSession': {
      const { uid, sessions } = payload as Routings['firstSession']
      return sessions.length === 0 ? uid : routingKeyOf(sessions[0]!)
    }
  }
}
