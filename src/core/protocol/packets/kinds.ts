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
} from '#base/fields.ts'
import { deviceClasses } from '../device-class.ts'
import { guestKinds } from '../guests/guest-kinds.ts'
import { handlerKinds } from '../handlers/handler-kinds.ts'
import { messageOrder } from '../message-order.ts'
import { notificationKinds } from '../push/notification-kinds.ts'
import { shareMax } from '../share.ts'
import { senderMark, witnessKinds } from '../witnesses/set-marks.ts'
import { conversationKinds } from './conversation-kinds.ts'
import { eventKinds } from './event-kinds.ts'
import { groupKinds } from './group-kinds.ts'
import { groupLimits, interest } from './group-layouts.ts'
import { hookKinds } from './hook-kinds.ts'
import { type Kind, kind, type RequestRules } from './kind.ts'
import {
  base,
  batchSlots,
  body,
  changeFields,
  cursor,
  device,
  deviceId,
  evictionReasons,
  hardLimits,
  hasKey,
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
  shown,
  slotParts,
  startMs,
  storedMessage,
  uid,
  visibility
} from './layouts.ts'
import { errorPayload } from './link-payloads.ts'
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
/** Client addresses of gateways. */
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
const ack = struct(
  { clientMsgId: uint(), session, msgid: uint(), duplicate: bool(), atMs: uint(), rewritten },
  undefined,
  ackCodec(hardLimits, bool(), rewritten)
)
/** The sessions that the cursors cover: see share.ts. */
const share = uintTo(shareMax)

/** Fingerprints of the cluster secrets that a node accepts, the signing one first. */
const secretIds = list(text(16), 4)

/**
 * All packet kinds: number on the wire (never re-used) and payload layout. The response to a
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
      secretIds
    })
  ),
  WELCOME: kind(
    3,
    struct({ nodeId: name, bootId: id48(), endpoints, hints: list(leaderHint, 1_000), secretIds })
  ),
  ERROR: kind(4, errorPayload),
  /**
   * Requests the receiver's routing table. The table is attached to the TABLE answer, as to any
   * packet.
   */
  TABLE_PULL: kind(5, empty),
  TABLE: kind(6, empty),
  LINK_PING: kind(7, empty),
  LINK_PONG: kind(8, empty),
  /**
   * Tests a path to a peer port before HELLO; the node echoes it. `via`: the node that forwards the
   * connection, or empty. The padding fills IP packets, because some paths lose only large ones.
   */
  LINK_PROBE: kind(9, struct({ via: text(hardLimits.nameBytes), padding: blob(8_192) })),

  // Client and transfer
  CONNECT: kind(
    16,
    struct({
      token,
      deviceId,
      class: oneOf(deviceClasses),
      sdkVersion: text(32),
      connSeq: uint(),
      /** The client understands QUEUED. */
      canWait: added(optional(bool()), undefined),
      highWaterMark,
      /** A user is waiting for this connection, or the client has data to send. */
      isUrgent: added(optional(bool()), undefined)
    })
  ),
  /**
   * The client's sign-in is queued behind others. The next packet follows within this time.
   * `mayHurry`: the gateway understands HURRY.
   */
  QUEUED: kind(36, struct({ withinMs: uint(), mayHurry: added(optional(bool()), undefined) })),
  /** Marks a queued sign-in as urgent. There is no response. */
  HURRY: kind(37, empty),
  /**
   * `reconnectMs`: maximum reconnect backoff. `position`: initial position for a device that has
   * none. `restoredEra`: 0 unless the cluster was restored.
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
      /** How long after sending a user may edit or recall a message; 0 or none: no limit. */
      editWindowMs: added(optional(uint()), undefined),
      isRolledBack,
      /** The cluster accepts `deferred` in the header of a message. */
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
   * `intervalMs`: maximum time until the next PING. `share`: the sessions for which the cursor list
   * is complete. `fromNewest`: for sessions without a cursor, or with cursor 0, the device needs
   * only future messages. `position`: requests the changes since this position. `periodic`: this is
   * a routine heartbeat, so its response may be delayed.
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
   * Ends the response to PING; missing messages came before it as PUSH. `more`: ask again, there
   * are more messages than fit in one response.
   */
  PONG: kind(24, struct({ serverTimeMs: uint(), more: bool(), ...changeFields, startMs })),
  HISTORY: kind(25, struct({ session, from: uint(), limit: uint() })),
  HISTORY_OK: kind(26, historyPage),
  /**
   * `by`: the device that has replaced this one. `connSeq`: that of the device's newer connection,
   * if it caused the refusal of CONNECT; otherwise 0.
   */
  KICK: kind(27, struct({ ...eviction, reason: oneOf(kickReasons, 'kicked'), connSeq: uint() })),
  /** `addresses`: other gateways, if any. */
  RECONNECT: kind(28, struct({ withinMs: uint(), addresses })),
  /** The first packet to a relay: gateways that it may connect the client to, best first. */
  RELAY: kind(102, struct({ addresses })),
  /** All subsequent packets are relayed to and from this gateway. */
  RELAY_OK: kind(103, struct({ address: text(256) })),
  /** The client closes the connection intentionally. */
  BYE: kind(29, empty),
  /**
   * The gateways of the user's set: after CONNECTED, and with a PING after the list has changed.
   * `reconnectMs` replaces that of CONNECTED. `idleReconnectMs`: a device whose sign-in is not
   * urgent reconnects at a random point in this window.
   */
  GATEWAYS: kind(
    30,
    struct({
      addresses,
      reconnectMs: added(optional(uint()), undefined),
      idleReconnectMs: added(optional(uint()), undefined)
    })
  ),
  /** The connection is closed after this time unless a newer TOKEN has arrived. */
  TOKEN_EXPIRES: kind(31, struct({ withinMs: uint() })),
  /** Not acknowledged. Anything a device misses is delivered before the next PONG. */
  NOTICE: kind(32, notice),
  /**
   * Subscribes the connection to the presence of these users, and ends its previous subscription.
   * The response contains the visibility of the connection's own user.
   */
  WATCH: kind(33, struct({ uids: watched })),
  WATCH_OK: kind(34, visibility),
  /** All watched users that are online, after each WATCH and each change. */
  PRESENCE: kind(35, struct({ online: watched })),
  /** A newer token of the same user, for the same connection. */
  TOKEN: kind(44, struct({ token })),
  TOKEN_OK: kind(45, empty),

  /** An ephemeral signal to the other member's online devices: no response, storage or retry. */
  SIGNAL: kind(50, struct({ uid, session, name: text(hardLimits.signalNameBytes), piece })),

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
  /** `interest`: for a large group, the leader's view of these connections' interest. */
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
  /** Devices of these users have all messages of the sessions up to `msgid`. */
  RECEIPTS: kind(
    91,
    struct({ items: list(record({ uid, session, msgid: uint() }), hardLimits.listItems) })
  ),
  /** Corrects the leader's view of these connections' interest in a large group. */
  INTEREST: kind(
    92,
    struct({
      items: list(
        record({ session, uid, transferBootId: id48(), connId: uint(), interest }),
        groupLimits.reportedInterests
      )
    })
  ),
  /** A newer connection replaced this one, or an operator closed it. */
  EVICT: kind(89, struct({ transferBootId: id48(), connId: uint(), ...eviction })),

  // Router and router, arbiter and arbiter
  RAFT: kind(96, struct({ data: blob(hardLimits.frameBytes) })),
  /**
   * Requests data of a moving slot; sent by the new set. `part`: see docs/internals/slot-moves.md.
   */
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
      slots: batchSlots
    })
  ),
  /** `next`: where to continue, empty at the end. */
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
       * The slots that a response to `sizes` or `plain` covers. `isHeld`: the slot cannot move yet.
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
      )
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
       * Present after a resumption of either set. `epoch`: see `channelEpoch`. A target that has
       * had no batch of that epoch continues after the position `acked`.
       */
      restart: optional(record({ epoch: uint(), acked: uint() }))
    })
  ),
  /** Everything up to `position` is applied at the target. */
  CHANNEL_OK: kind(99, struct({ position: uint(), mark: senderMark })),
  ...witnessKinds,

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
   * `imported`: the new set has all data. `stuck`: the old set has been sealed for too long.
   * `clean`: not about a slot; the reporter's draining set is empty according to the table of
   * `epoch`.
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
  /** A related cluster owns a store. `knownEpoch`: the table's epoch before the store was read. */
  TAKEOVER_REPORT: kind(148, struct({ knownEpoch: uint() })),
  /** The node of this observer is in a drained zone, but the table does not list it there. */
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

  // Entry point and gateway
  LOAD: kind(120, empty),
  /** Open client connections, their limit, and whether the gateway's lease is being renewed. */
  LOAD_OK: kind(
    121,
    struct({ connections: uint(), capacity: uint(), hasLease: added(optional(bool()), undefined) })
  )
} as const satisfies Record<string, Kind<never> | Kind<unknown>>

export type KindName = keyof typeof kinds
/** Requests to the router group that owns a slot. */
export type RequestKind = {
  [K in KindName]: (typeof kinds)[K] extends { readonly rules: RequestRules } ? K : never
}[KindName]
/** The requests to router groups with the given rule. */
export type RequestWith<R extends keyof RequestRules> = {
  [K in RequestKind]: (typeof kinds)[K]['rules'][R] extends true ? K : never
}[RequestKind]
export type AnswerKind<K extends RequestKind> = Extract<`${K}_OK`, KindName>
export type PayloadOf<K extends KindName> = ValueOf<(typeof kinds)[K]['payload']>

const requestNames = (Object.keys(kinds) as KindName[]).filter(
  (name): name is RequestKind => 'rules' in kinds[name]
)

/** The kind that answers a request. */
export const answerTo = Object.fromEntries(
  requestNames.map(name => [name, `${name}_OK`])
) as Readonly<Record<RequestKind, KindName>>

/** Lists the names of the request kinds with the given rule. */
export function requestsWith(rule: keyof RequestRules): ReadonlySet<KindName> {
  return new Set(requestNames.filter(name => kinds[name].rules[rule]))
}
