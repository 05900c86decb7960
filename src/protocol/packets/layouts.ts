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
} from '@ringset/base/encoding'
import { deviceClasses } from '../device-class.ts'
import { conversationSettings, userLevel } from './conversation-layouts.ts'
import { groupLimits, groupSummary, msgidRange } from './group-layouts.ts'
import { cursorCodec, messageCodec, pageCodec, storedMessageCodec } from './message-codecs.ts'
import { headerField } from './message-header.ts'

/** The limits of LINK_RAFT: its items, and the size of each. */
export const sharedRaftLimits = { items: 256, dataBytes: 128 } as const

/** Hard limits of packet fields; configured limits may only be smaller. */
export const hardLimits = {
  /**
   * Size of a frame. At the limit: the frame is not sent; a receiver closes the connection with
   * `FRAME_TOO_LARGE`.
   */
  frameBytes: 16 * 1024 * 1024,
  /** @limit Messages: highest allowed value of `limits.bodyBytes` → `BAD_PACKET` */
  bodyBytes: 1024 * 1024,
  /** @limit Messages: size of a uid (bytes) → `BAD_UID` */
  uidBytes: 64,
  /** @limit Messages: size of a deviceId (bytes) → `BAD_PACKET` */
  deviceIdBytes: 64,
  /**
   * `p2p/` + two escaped uids.
   * @limit Messages: size of a session id (bytes) → `BAD_PACKET`; two escaped uids always fit
   */
  sessionBytes: 400,
  /** Length of a set, process or sequence name in packets. At the limit: `BAD_PACKET`. */
  nameBytes: 128,
  /** @limit Messages: length of a signal name (bytes) → `BAD_PACKET` */
  signalNameBytes: 32,
  sendersBytes: 1_024,
  rowKeyBytes: 2_048,
  /**
   * Items per list in a packet. At the limit: `BAD_PACKET`; some lists have a lower limit, see
   * protocol.md.
   */
  listItems: 10_000,
  /**
   * Maximum users whose presence one connection may watch.
   * @limit Connections: users whose presence a connection watches → `BAD_PACKET`
   */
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
 * A message in a timeline. `type` is 0 for UTF-8 text, 1 for custom bytes, 2 for a media URL, 3 for
 * a break (created only by routers: see eras.ts), and 4 for structured content (MessagePack). Types
 * 5–255 are reserved.
 */
export const message = struct(
  {
    msgid: uint(),
    from: uid,
    deviceId,
    clientMsgId: uint(),
    type: u8(),
    /** When the home set's leader accepted the message, in milliseconds since 1970. */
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
 * The connection of a user's device. `transferId`, `transferBootId`, `connId` and `connSeq`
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
 * A position in the log of a user's set. It consists of the slot epoch, which identifies the log, a
 * log index, and the branch that contains that index (ADR 246). Clients treat it as opaque.
 */
export const position = record(
  { slotEpoch: uint(), index: uint(), branch: added(optional(id48()), undefined) },
  'position'
)
export type LogPosition = ValueOf<typeof position>

/** The furthest position from which a device may have messages. See "Rollbacks" in protocol.md. */
export const highWaterMark = added(optional(position), undefined)

/** How much of its log a set's leader had applied when it sent a message. */
const logMarkRecord = record({ index: uint(), branch: id48() }, 'logMark')
export type LogMark = ValueOf<typeof logMarkRecord>
/** The number of log branches for which a gateway remembers its last registration. */
export const registrationsKept = 4
export const registrations = added(optional(list(logMarkRecord, registrationsKept)), undefined)
export const logMark = added(optional(logMarkRecord), undefined)

/** True if the set's log does not contain the device's `highWaterMark`. */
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
 * The response to a history read. `stale` is true if it comes from a copy, which may be missing the
 * newest messages. For a group member, `readable` lists the readable ranges in ascending order, and
 * the page omits all other messages. Messages up to `archivedTo` must be read from the archive.
 */
export const historyPage = record({ ...historyFields, archivedTo }, 'historyPage')
export type HistoryPage = ValueOf<typeof historyPage>

/** The state that a session copy needs in place of expired messages. Only routers read it. */
export const base = blob(hardLimits.frameBytes)

/**
 * A cursor into a large group's base, which is sent in pieces. The base ends before msgid `first`.
 * The copy already has the buckets before `next`, and requests about `sizeBytes` more.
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
 * A session as one of its members sees it. `unread` counts the messages from others above `readTo`,
 * up to `latest`. In a group, `mentions` counts those that mention the user.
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
    /** Changes whenever the user's threads in a group change, other than by a new reply. */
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
 * - `position`: the log position up to which changes are included; absent if the request had no
 *   position.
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
 * The wall-clock time up to which the device does not want messages. 0 means that the device has no
 * start time yet, but can store one. See "Starting at the newest messages" in
 * docs/reference/protocol.md.
 */
export const startMs = added(optional(uint()), undefined)

/**
 * The groups that a passive device displays. Absent for other devices. See "Passive devices" in
 * docs/reference/protocol.md.
 */
export const shown = added(optional(list(session, groupLimits.shownGroups)), undefined)

export const signalPieceBytes = 1_024

/** The members whom a signal's sender has blocked. Only routers set it, for other sets. */
export const hiddenFrom = added(optional(list(uid, 1_000)), undefined)

/**
 * A part of a streamed message. `offset` is its position in UTF-16 code units. If `text` is absent,
 * the stream has ended. Only the server API and entry points send it.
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

/** The sessions of groups whose members may see each other online. */
export const watchedGroups = added(optional(list(session, groupLimits.watchedGroups)), undefined)

/** A member of a group has read its messages up to `msgid`. */
export const groupReceipt = record({ session, uid, msgid: uint() }, 'groupReceipt')
export type GroupReceipt = ValueOf<typeof groupReceipt>

/** An ephemeral signal from a session member, such as `typing`. */
const signal = record({ session, from: uid, name: text(hardLimits.signalNameBytes), piece })
export type Signal = ValueOf<typeof signal>

/**
 * Reports changes to a user's devices. `reads` holds each session's complete state, so it does not
 * depend on earlier notices.
 */
export const notice = record(
  {
    reads: list(readState, hardLimits.listItems),
    signals: list(signal, hardLimits.listItems),
    receipts: added(optional(list(groupReceipt, hardLimits.listItems)), undefined)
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
 * What a set stores about one session member: the number of content messages that the member sent,
 * and the newest one's msgid; the read cursor `readTo`, and how many of the other member's content
 * messages it covers; and the newest msgid delivered to any of the member's devices.
 */
const memberState = record({
  sent: uint(),
  newest: uint(),
  readTo: uint(),
  seen: uint(),
  deliveredTo: uint()
})

/**
 * `preview` and `atMs` are the msgid and time of the newest content message or break. `ordinal` is
 * the number of content messages. `members` is ordered as in the session id.
 */
export const sessionState = record(
  { preview: uint(), atMs: uint(), ordinal: uint(), members: list(memberState, 2) },
  'sessionState'
)
export type SessionState = ValueOf<typeof sessionState>

/** An inclusive range of a session's messages. */
export const sessionRange = record({ session, from: uint(), to: uint(), staged: stagedBase })
export type SessionRange = ValueOf<typeof sessionRange>

/** One device of a user. */
export const device = record({ deviceId, class: reportedClass }, 'device')
export type Device = ValueOf<typeof device>

/**
 * Why a router closes a connection. `same-device` means that the device has a newer connection.
 * `device-limit` means that newer devices of the same class have filled the limit. `kicked`,
 * `banned` and `signed-out` are operator actions.
 */
export const kickReasons = [
  'same-device',
  'device-limit',
  'kicked',
  'banned',
  'signed-out'
] as const
export type KickReason = (typeof kickReasons)[number]

/**
 * The reasons for evicting a connection. `role-changed` is not final: the client reconnects, to
 * learn of a new role or of a reset.
 */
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
 * `kick` closes all of a user's connections. `sign-out` also revokes the tokens issued so far, and
 * `ban` refuses future tokens too, until `unban`.
 */
const userChanges = ['kick', 'ban', 'unban', 'sign-out'] as const
export type UserChange = (typeof userChanges)[number]

/**
 * Extends `userChanges` with changes made on behalf of the tenant, which do not affect an
 * operator's ban.
 */
export const allUserChanges = [...userChanges, 'tenant-ban', 'tenant-unban'] as const
export type AnyUserChange = (typeof allUserChanges)[number]

/**
 * The parts that SLOT_READ can request. `sessions` lists the sessions with their latest msgids.
 * `messages` reads the messages in `ranges`, `journal` the full journal blocks, and `rows` all
 * other data once the slot is sealed (`seal`) or has a write log. `drop` discards the copy of the
 * first range's session, which conflicts with its home starting at `from`. `changes` reads the
 * write log, and `late` names the sessions that changed between the seal and the end of the move.
 */
export const slotParts = [
  'sessions',
  'messages',
  'rows',
  'seal',
  'journal',
  'sizes',
  'plain',
  'drop',
  'changes',
  'late'
] as const

/** A position in the write log of a moving slot. `log` identifies the log, and is 0 for none. */
export const writeLogCursor = record({ log: uint(), position: uint() })
export type WriteLogCursor = ValueOf<typeof writeLogCursor>

/** The slots in a batch. Omitted if the batch has only one slot. */
export const batchSlots = optional(list(u16(), 0xffff))

/**
 * How long a message waited for the hook, as reported by the logic. A gateway does not count that
 * time as congestion.
 */
export const hookMs = added(optional(uint()), undefined)

/**
 * True if the clientMsgId stands for an idempotency key that the application may replay later, and
 * false if it stands for a retry id. Absent for an id whose sender limits what it has in flight.
 */
export const hasKey = added(optional(bool()), undefined)
