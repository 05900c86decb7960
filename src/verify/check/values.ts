import { z } from 'zod'
import { checked, type HistoryLine, name } from './history.ts'

const count = z.int().min(0)
const position = z.int().min(1)
const flag = z.boolean()

/** Reads the `value` of a line. */
function valueAs<T>(format: z.ZodType<T>): (line: HistoryLine, number: number) => T {
  return ({ f, type, value }, number) => checked(format, value, number, `${f} ${type}`)
}

/** See `contentOf`; not recorded in all histories. */
const content = { bytes: count.optional(), checksum: count.optional() }

/** Parses a `send` request. The session and these three fields identify the message. */
export const readSendRequest = valueAs(
  z.object({ uid: name, deviceId: name, clientMsgId: count, ...content })
)
export type SendRequest = ReturnType<typeof readSendRequest>

/** Parses a `send` result. `duplicate` means that an earlier attempt appended the message. */
export const readSendResult = valueAs(z.object({ msgid: position, duplicate: flag }))
export type SendResult = ReturnType<typeof readSendResult>

/**
 * The message in `receive` and `history`. The deviceId of the sender may be omitted if clientMsgId
 * is unique over the sender's devices.
 */
const identity = {
  clientMsgId: count,
  sender: name,
  senderDevice: name.optional(),
  atMs: count.optional(),
  ...content
}

/**
 * `receive`: the application of a device received a message for the first time. The receiving user
 * may be omitted if only one user has a device of this name.
 */
export const readReceive = valueAs(
  z.object({ uid: name.optional(), device: name, session: name, msgid: position, ...identity })
)
export type Receive = ReturnType<typeof readReceive>

/**
 * `member`: this device must receive the messages of the session, from the first msgid (where
 * contiguity starts) to the last one.
 */
export const readMember = valueAs(
  z.object({
    session: name,
    uid: name,
    device: name,
    from: position.optional(),
    until: count.optional()
  })
)
export type Member = ReturnType<typeof readMember>

/** `unfinished`: the recording ended before the device had caught up. */
export const readUnfinished = valueAs(z.object({ uid: name, device: name }))

/** `expiry`: the message `msgid` says that those before `first` have expired. */
export const readExpiry = valueAs(z.object({ session: name, msgid: position, first: position }))

/** `handler.run`: the process (one run of an instance) has started handling a request. */
export const readHandlerRun = valueAs(z.object({ hasKey: flag }))

/** Parses a `latest` result. */
export const readLatest = valueAs(z.object({ msgid: count }))

/**
 * Parses a `register` request. `connection` identifies this connection among all others. A user has
 * at most one connection of the class `mobile` and one of `desktop`; a new one replaces the old.
 */
export const readRegister = valueAs(
  z.object({ device: name, connection: name, connSeq: count, class: name.optional() })
)
export type RegisterRequest = ReturnType<typeof readRegister>

const route = z.object({ device: name, connection: name })
/** Parses an `unregister` request. */
export const readUnregister = valueAs(route)
export type UnregisterRequest = ReturnType<typeof readUnregister>

/** Parses an `unregister` result. */
export const readUnregisterResult = valueAs(z.object({ removed: flag }))

/** Parses a `lookup` result: all routes of the user at one time, in any order. */
export const readLookup = valueAs(z.object({ routes: z.array(route), atMs: z.number().optional() }))
export type LookupResult = ReturnType<typeof readLookup>

/** Parses a `sequence.next` result: the numbers first … first + count − 1. */
export const readSequence = valueAs(
  z
    .object({ first: count, count: position })
    .refine(taken => Number.isSafeInteger(taken.first + taken.count), 'the numbers are too large')
)
export type SequenceResult = ReturnType<typeof readSequence>

/**
 * `owner`: the set served the slot under this slotEpoch at this time. If `released` is false, the
 * set keeps serving the slot until a line in which it is true. If it is absent, the line is a
 * single observation.
 */
export const readOwner = valueAs(
  z.object({ slot: count, set: name, epoch: count, released: flag.optional() })
)
export type Owner = ReturnType<typeof readOwner>

/** `leader`: the process of the line saw or became the leader. */
export const readLeader = valueAs(z.object({ group: name, term: count, leader: name }))
export type Leader = ReturnType<typeof readLeader>

/** `epoch`: the process of the line adopted a routing table with this content. */
export const readEpoch = valueAs(z.object({ epoch: count, hash: name.optional() }))
export type TableEpoch = ReturnType<typeof readEpoch>

/**
 * Parses a `history` request by the reader `uid`. Without `from`, it reads the newest messages. If
 * `settled` is true, all replicas have had time to catch up, so `stale` does not excuse missing
 * messages.
 */
export const readHistoryRequest = valueAs(
  z.object({ from: position.optional(), uid: name.optional(), settled: flag.optional() })
)
export type HistoryRequest = ReturnType<typeof readHistoryRequest>

/**
 * A message of a page, or a break with `after`, the last msgid before it, or an expiry with
 * `first`.
 */
const pageMessage = z.union([
  z.object({ msgid: position, after: z.never().optional(), ...identity }),
  z.object({ msgid: position, after: count }),
  z.object({ msgid: position, after: z.never().optional(), first: position })
])
/**
 * Parses a `history` result. `first` and `latest` are the oldest and newest stored msgids, or 0 if
 * there are no messages. A `stale` page comes from a replica that may lag.
 */
export const readHistoryPage = valueAs(
  z.object({ first: count, latest: count, stale: flag, messages: z.array(pageMessage) })
)
export type HistoryPage = ReturnType<typeof readHistoryPage>

/** Parses a `read` request: the user has read the session up to this msgid. */
export const readReadRequest = valueAs(z.object({ uid: name, msgid: count }))
export type ReadRequest = ReturnType<typeof readReadRequest>

/**
 * Parses a `conversations` request. If `settled` is true, no message or read cursor is in flight
 * between sets.
 */
export const readListRequest = valueAs(z.object({ settled: flag.optional() }))
export type ListRequest = ReturnType<typeof readListRequest>

const readState = z.object({
  session: name,
  latest: count,
  unread: count,
  readTo: count,
  peerReadTo: count,
  peerDeliveredTo: count,
  atMs: count.optional()
})
/** Parses a `read` result: a session as one of its members sees it. */
export const readReadState = valueAs(readState)
export type ReadState = ReturnType<typeof readReadState>

/** Parses a `conversations` result. */
export const readList = valueAs(z.object({ conversations: z.array(readState) }))
