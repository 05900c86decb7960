import {
  added,
  blob,
  bool,
  type Field,
  id48,
  list,
  oneOf,
  optional,
  record,
  struct,
  text,
  u8,
  u16,
  uint,
  type ValueOf
} from '#base/fields.ts'
import { deviceClasses } from '../device-class.ts'
import { conversationSettings, userLevel } from './conversation-layouts.ts'
import { groupLimits, groupSummary, msgidRange } from './group-layouts.ts'
import { cursorCodec, messageCodec, pageCodec, storedMessageCodec } from './message-codecs.ts'
import { headerField } from './message-header.ts'

/** Hard limits of packet fields; configured limits may only be smaller. */
export const hardLimits = {
  frameBytes: 16 * 1024 * 1024,
  bodyBytes: 1024 * 1024,
  uidBytes: 64,
  deviceIdBytes: 64,
  /** `p2p/` + two escaped uids. */
  sessionBytes: 400,
  nameBytes: 128,
  signalNameBytes: 32,
  sendersBytes: 1_024,
  rowKeyBytes: 2_048,
  listItems: 10_000,
  /** Users whose presence one connection may watch. */
  watchedUsers: 200,
  /** Maximum users per ONLINE request. */
  onlineUsers: 500,
  /** Maximum number of nodes in one OBSERVE. */
  suspects: 256
} as const

export const uid = text(hardLimits.uidBytes)
export const deviceId = text(hardLimits.deviceIdBytes)
export const session = text(hardLimits.sessionBytes)
export const name = text(hardLimits.nameBytes)
/**
 * A device class from a later version is shown as `desktop`. CONNECT accepts only known classes.
 */
const reportedClass = oneOf(deviceClasses, 'desktop')
export const body = blob(hardLimits.bodyBytes)
/** The replacement content produced by a hook. */
export const rewrittenBody = record({ type: u8(), body }, 'rewrittenBody')
export const messageHeader = headerField(hardLimits.uidBytes)

/**
 * One message of a timeline. `type`: 0 text (UTF-8), 1 custom bytes, 2 media URL, 3 break
 * (eras.ts), which only routers make, 4 structured content (MessagePack); 5–255 reserved.
 */
export const message = struct(
  {
    msgid: uint(),
    from: uid,
    deviceId,
    clientMsgId: uint(),
    type: u8(),
    /** Wall clock of the home set's leader when it accepted the message; ms since 1970. */
    atMs: uint(),
    header: messageHeader,
    body
  },
  'message',
  messageCodec(hardLimits, messageHeader)
)
export type Message = ValueOf<typeof message>
/** A message that is forwarded in its encoded form. */
export const storedMessage: Field<Buffer> = { ...message, ...storedMessageCodec }

/**
 * The connection of one device of a user. `transferId`, `transferBootId`, `connId` and `connSeq`
 * identify it.
 */
export const route = record(
  {
    deviceId,
    class: reportedClass,
    transferId: name,
    transferBootId: id48(),
    connId: uint(),
    connSeq: uint(),
    sinceMs: uint()
  },
  'route'
)
export type Route = ValueOf<typeof route>

/** States that the sender has every message of a session up to `msgid`. */
export const cursor = record({ session, msgid: uint() }, 'cursor', cursorCodec(hardLimits))
export type Cursor = ValueOf<typeof cursor>

/**
 * A position in the log of a user's set: the ownership epoch of the user's slot, which identifies
 * the log, an index in it, and the branch that has this index (ADR 246). Clients treat it as
 * opaque.
 */
export const position = record(
  { slotEpoch: uint(), index: uint(), branch: added(optional(id48()), undefined) },
  'position'
)
export type LogPosition = ValueOf<typeof position>

/** The furthest position from which a device may have messages. See "Rollbacks" in protocol.md. */
export const highWaterMark = added(optional(position), undefined)

/** How far the log of a set was applied when a message left its leader. */
const logMarkRecord = record({ index: uint(), branch: id48() }, 'logMark')
export type LogMark = ValueOf<typeof logMarkRecord>
/** A gateway remembers its last registration in each of this many branches of its set's log. */
export const registrationsKept = 4
export const registrations = added(optional(list(logMarkRecord, registrationsKept)), undefined)
export const logMark = added(optional(logMarkRecord), undefined)

/** The log of the set does not contain the `highWaterMark` of the device. */
export const isRolledBack = added(optional(bool()), undefined)

const messages = list(message, hardLimits.listItems)
const pageFields = { session, first: uint(), latest: uint(), messages }
const wantedFrom = added(optional(uint()), undefined)
/**
 * Consecutive messages of one session in ascending order.
 * - `first`: the oldest msgid that is still stored. `latest`: the newest.
 * - `wantedFrom`: only in the response to a heartbeat. Earlier messages were not intended for the
 *   device. If it is below `first`, the device has missed the messages between the two.
 */
export const page = record(
  { ...pageFields, wantedFrom },
  'page',
  pageCodec(hardLimits, messages, wantedFrom)
)
export type Page = ValueOf<typeof page>

const historyFields = {
  ...pageFields,
  stale: bool(),
  readable: added(optional(list(msgidRange, groupLimits.intervals + 1)), undefined)
}

const archivedTo = added(optional(uint()), undefined)

/**
 * The response to a read. `stale`: it comes from a copy, which may lack the newest messages.
 * `readable`: for a member of a group, the messages that the member may read, in ascending order.
 * The page omits the others. `archivedTo`: a read of the messages up to this one needs the archive.
 */
export const historyPage = record({ ...historyFields, archivedTo }, 'historyPage')
export type HistoryPage = ValueOf<typeof historyPage>

/** The state that a session copy needs in place of expired messages. Only routers read it. */
export const base = blob(hardLimits.frameBytes)

/**
 * The base of a large group is sent in pieces. The copy has those before the bucket `next` of the
 * base that ends before the msgid `first`, and asks for about `sizeBytes` more.
 */
const baseCursor = record({ first: uint(), next: uint(), sizeBytes: uint() })
export type BaseCursor = ValueOf<typeof baseCursor>
export const stagedBase = added(optional(baseCursor), undefined)

/** A page as returned by a router. Only another router gets a `base`. */
export const routerPage = record({
  ...historyFields,
  base: added(optional(base), undefined),
  archivedTo
})

/** The leader of a set's router group, as far as the sender knows. The newest term wins. */
export const leaderHint = record({ setId: name, replicaId: u8(), term: uint() }, 'leaderHint')
export type LeaderHint = ValueOf<typeof leaderHint>

/**
 * A session as one of its members sees it. `unread`: number of messages from others above `readTo`,
 * up to `latest`. `mentions`: in a group, how many of them mention the user.
 */
export const readState = record(
  {
    session,
    latest: uint(),
    unread: uint(),
    readTo: uint(),
    peerReadTo: uint(),
    peerDeliveredTo: uint(),
    mentions: added(optional(uint()), undefined),
    /** Undefined until the user changes a setting. */
    settings: added(optional(conversationSettings), undefined),
    /** True if the other member started the session and the user has not accepted it yet. */
    isRequest: added(optional(bool()), undefined),
    /** Changes when the user's threads in a group change, except by an additional reply. */
    threadsVersion: added(optional(uint()), undefined),
    /** Undefined until the user sets a default notification level. */
    userLevel: added(optional(userLevel), undefined)
  },
  'readState'
)
export type ReadState = ValueOf<typeof readState>

/**
 * The changes reported to a heartbeat, apart from messages.
 * - `heads`: the latest msgids of sessions that have changed or whose cursors differ. The device
 *   sends its cursors in these sessions again.
 * - `reads`: read states that have changed.
 * - `position`: up to which the changes are included; none if the request had none.
 * - `compare`: the changes before that position are unknown, so the device must compare all
 *   sessions.
 */
export const changeFields = {
  heads: list(cursor, hardLimits.listItems),
  reads: list(readState, hardLimits.listItems),
  position: optional(position),
  compare: bool()
}

/**
 * Wall clock. The device does not want the messages up to this time. 0: the device has no start
 * time yet, but can store one. See "Starting at the newest messages" in docs/reference/protocol.md.
 */
export const startMs = added(optional(uint()), undefined)

/** Present if the device is passive: the groups that it shows. See "Passive devices" there. */
export const shown = added(optional(list(session, groupLimits.shownGroups)), undefined)

export const signalPieceBytes = 1_024

/**
 * A part of a streamed message. `offset`: the UTF-16 code units before it. Without `text`, the
 * stream has ended. Only the server API and entry points send it.
 */
export const piece = added(
  optional(
    record({
      id: name,
      offset: uint(),
      text: optional(text(signalPieceBytes)),
      thread: optional(uint())
    })
  ),
  undefined
)

/** An ephemeral signal from a session member, such as `typing`. */
const signal = record({ session, from: uid, name: text(hardLimits.signalNameBytes), piece })
export type Signal = ValueOf<typeof signal>

/**
 * What has changed for a user's devices. `reads`: the whole state of each session, so that an
 * earlier notice is not needed.
 */
export const notice = record(
  {
    reads: list(readState, hardLimits.listItems),
    signals: list(signal, hardLimits.listItems)
  },
  'notice'
)
export type Notice = ValueOf<typeof notice>

/** An entry of the conversation list, with the newest message. */
export const conversation = record(
  { state: readState, message, group: added(optional(groupSummary), undefined) },
  'conversation'
)

/**
 * What a set stores about one member of a session: how many content messages the member has sent,
 * and the newest of them; `readTo`, the msgid up to which the member has read everything; how many
 * content messages of the other member that includes; and the newest msgid that a device has.
 */
const memberState = record({
  sent: uint(),
  newest: uint(),
  readTo: uint(),
  seen: uint(),
  deliveredTo: uint()
})

/**
 * `preview`: the msgid of the newest content message or break, and `atMs` its time. `ordinal`: the
 * number of content messages. `members`: in the order of the session id.
 */
export const sessionState = record(
  { preview: uint(), atMs: uint(), ordinal: uint(), members: list(memberState, 2) },
  'sessionState'
)
export type SessionState = ValueOf<typeof sessionState>

/** Messages `from` to `to` of a session, both included. */
export const sessionRange = record({ session, from: uint(), to: uint(), staged: stagedBase })
export type SessionRange = ValueOf<typeof sessionRange>

/** One device of a user. */
export const device = record({ deviceId, class: reportedClass }, 'device')
export type Device = ValueOf<typeof device>

/**
 * Why a router closes a connection. `same-device`: the device has a newer one · `device-limit`:
 * newer devices of its class are connected, and their number is limited · `kicked`, `banned`,
 * `signed-out`: by an operator.
 */
export const kickReasons = [
  'same-device',
  'device-limit',
  'kicked',
  'banned',
  'signed-out'
] as const
export type KickReason = (typeof kickReasons)[number]

/** `role-changed` is not final: the client reconnects, to learn of a new role or of a reset. */
export const evictionReasons = [...kickReasons, 'role-changed'] as const
export type EvictionReason = (typeof evictionReasons)[number]

/** Whether contacts can see the user's presence. `changes` counts the changes so far. */
export const visibility = record({ visible: bool(), changes: uint() }, 'visibility')
export type Visibility = ValueOf<typeof visibility>

export const signInLimits = {
  /** Maximum sign-ins revoked per request. */
  endedAtOnce: 64,
  /** Maximum revoked sign-ins that a set stores per user. */
  ended: 500
} as const
/** A user's sign-ins, each identified by the issue time of its tokens. */
export const signInIds = list(uint(), signInLimits.endedAtOnce)

/**
 * `kick`: closes all connections · `sign-out`: also revokes the tokens issued so far · `ban`: also
 * refuses later ones · `unban`.
 */
const userChanges = ['kick', 'ban', 'unban', 'sign-out'] as const
export type UserChange = (typeof userChanges)[number]

/** Also includes changes made on behalf of the tenant, which do not affect an operator's ban. */
export const allUserChanges = [...userChanges, 'tenant-ban', 'tenant-unban'] as const
export type AnyUserChange = (typeof allUserChanges)[number]

/**
 * `sessions`: the list of sessions with their latest msgids · `messages`: those of `ranges` ·
 * `rows`: all other data, once the slot is sealed · `seal` · `journal`: its full blocks ·
 * `drop`: drop the copy of the first range's session, which conflicts with its home from `from` on.
 */
export const slotParts = [
  'sessions',
  'messages',
  'rows',
  'seal',
  'journal',
  'sizes',
  'plain',
  'drop'
] as const

/** The slots of a batch; missing if there is only one. */
export const batchSlots = optional(list(u16(), 0xffff))

/**
 * How long a message waited for the hook, as reported by the logic. A gateway does not count that
 * time as congestion.
 */
export const hookMs = added(optional(uint()), undefined)

/** The clientMsgId stands for a key that the application chose, and that it may replay later. */
export const hasKey = added(optional(bool()), undefined)
