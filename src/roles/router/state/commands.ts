import type { ByteReader, ByteWriter } from '../../../base/bytes.ts'
import type { ErrorCode } from '../../../base/error-codes/error-codes.ts'
import { assert } from '../../../base/errors.ts'
import {
  blob,
  bool,
  type Codec,
  type Field,
  id48,
  list,
  oneOf,
  struct,
  text,
  u8,
  u16,
  uint,
  type ValueOf
} from '../../../base/fields.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import {
  hardLimits,
  name,
  route,
  session,
  sessionState,
  uid,
  userChanges
} from '../../../protocol/packets/layouts.ts'
import type { SlotRange } from '../../../protocol/table/table.ts'
import { slotSteps, tenantSlots } from './ownership.ts'

/**
 * A log entry: header, then commands. Each command succeeds or fails independently. The leader
 * writes everything that depends on clock or table (the time, target sets, local members), so that
 * applying needs neither.
 */
export const entryVersion = 1
/** An entry that adds the tenants of the cluster to the log: their list follows the header. */
const tenantsVersion = 2

export const commandKinds = {
  append: 1,
  register: 2,
  unregister: 3,
  expireTransfer: 4,
  import: 5,
  fill: 6,
  channelAcked: 7,
  raiseSequence: 8,
  own: 9,
  slotStep: 10,
  routeEpoch: 11,
  importMessages: 12,
  importRows: 14,
  dropRows: 15,
  redirect: 16,
  breakSessions: 17,
  userChange: 18,
  importSessions: 19,
  read: 20,
  visibility: 21,
  receipt: 22
} as const

/** Why a command of an entry had no effect. */
export interface CommandError {
  readonly error: ErrorCode
}

const errors = new Map<ErrorCode, CommandError>()

export function commandError(code: ErrorCode): CommandError {
  let known = errors.get(code)
  if (known === undefined) {
    known = { error: code }
    errors.set(code, known)
  }
  return known
}

export function isCommandError(result: unknown): result is CommandError {
  return typeof result === 'object' && result !== null && 'error' in result
}

/** Offset of the time in the header: after the version. */
const wallMsAt = 1
/** Offset of the count: after version, time and slot count. */
const countAt = 11

export interface EntryHeader {
  /** Wall clock of the leader when it finished the entry: the time of its messages. */
  readonly wallMs: number
  readonly slotCount: number
  readonly count: number
  /** The slots of each tenant, if the entry has them; they never change. */
  readonly tenants: readonly SlotRange[]
}

/**
 * @param tenants those of the cluster, while the group's log may not have them yet; otherwise none.
 */
export function beginEntry(
  writer: ByteWriter,
  slotCount: number,
  tenants: readonly SlotRange[] = []
): void {
  writer.reset()
  writer.u8(tenants.length === 0 ? entryVersion : tenantsVersion)
  writer.u48(0)
  writer.u32(slotCount)
  writer.u16(0)
  if (tenants.length > 0) tenantSlots.write(writer, [...tenants])
}

/** The finished entry, in a newly allocated buffer. */
export function finishEntry(writer: ByteWriter, count: number, wallMs: number): Buffer {
  const data = writer.copy()
  data.writeUIntBE(wallMs, wallMsAt, 6)
  data.writeUInt16BE(count, countAt)
  return data
}

export function readEntryHeader(reader: ByteReader): EntryHeader {
  const version = reader.u8()
  const hasTenants = version === tenantsVersion
  assert(version === entryVersion || hasTenants, 'the entry is of a known version', { version })
  const wallMs = reader.u48()
  const slotCount = reader.u32()
  const count = reader.u16()
  return { wallMs, slotCount, count, tenants: hasTenants ? tenantSlots.read(reader) : [] }
}

/** Routing data that the leader adds to an append. */
export interface AppendRouting {
  readonly localMembers: number
  readonly targetSets: readonly string[]
}

/** A message in its stored form, after its length: it can be read without decoding. */
const stored: Field<Buffer> = {
  ...blob(hardLimits.frameBytes),
  minBytes: 4,
  write: (writer, message) => {
    writer.u32(message.length)
    writer.raw(message)
  },
  read: readSized
}

/** Of commands that only the owner of the slot executes. */
const owned = { slot: u16(), slotEpoch: uint() }
/** Of imports: the arriving slot and its move. */
const arriving = { slot: u16(), move: uint() }
const routing = { localMembers: uint(), targetSets: list(name) }
const rowKey = text(hardLimits.rowKeyBytes)

/** The last message of a session that a member has received or read. */
const position = struct({
  ...owned,
  ...routing,
  homeSlot: u16(),
  session,
  position: u8(),
  msgid: uint()
})

/**
 * What follows the kind of a command. `append` and `import` are not here: they are read without
 * decoding, because they are most of the log.
 */
export const layouts = {
  register: struct({ ...owned, uid, route, devicesMax: u8() }),
  unregister: struct({ ...owned, uid, route }),
  expireTransfer: struct({ transferId: name, transferBootId: id48() }),
  /** Messages that a copy lacks. `slot`: the home of the session. */
  fill: struct({ slot: u16(), localMembers: uint(), session, messages: list(stored) }),
  channelAcked: struct({ targetSet: name, position: uint() }),
  raiseSequence: struct({ ...owned, name, step: uint() }),
  own: struct({ runs: list(struct({ first: uint(), count: uint(), slotEpoch: uint() })) }),
  slotStep: struct({ step: oneOf(slotSteps), slot: u16(), move: uint(), epoch: uint() }),
  routeEpoch: struct({ epoch: uint() }),
  /** The `slot` of a message or session is the home of the session. */
  importMessages: struct({
    ...arriving,
    messages: list(struct({ slot: u16(), session, msgid: uint(), message: stored }))
  }),
  importSessions: struct({
    ...arriving,
    sessions: list(struct({ slot: u16(), session, latest: uint(), state: sessionState }))
  }),
  importRows: struct({
    ...arriving,
    rows: list(struct({ key: rowKey, value: blob(hardLimits.frameBytes) }))
  }),
  dropRows: struct({ slot: u16(), epoch: uint(), keys: list(rowKey) }),
  /**
   * The new destination of a message in the outbox for a set that its member has left. `slot`: the
   * home of the session.
   */
  redirect: struct({ slot: u16(), session, msgid: uint(), ...routing }),
  /**
   * `era`: how often the slot was recovered, including this time. `targetSets`: the other sets of
   * the members.
   */
  breakSessions: struct({
    ...arriving,
    era: uint(),
    sessions: list(struct({ session, targetSets: list(name) }))
  }),
  userChange: struct({ ...owned, uid, change: oneOf(userChanges), after: uint() }),
  visibility: struct({ ...owned, uid, visible: bool(), changes: uint() }),
  /** `slot`: of the reader. `position`: of the reader in the session id. */
  read: position,
  /**
   * `slot`: of a member in this set. `position`: in the session id, of the member whose device has
   * the messages.
   */
  receipt: position
}

type Layouts = typeof layouts
/** A value whose lists are not changed. */
type Constant<T> = T extends Buffer
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Constant<Item>[]
    : T extends object
      ? { readonly [K in keyof T]: Constant<T[K]> }
      : T
export type CommandOf<K extends keyof Layouts> = Constant<ValueOf<Layouts[K]>>

export function writeCommand<K extends keyof Layouts>(
  writer: ByteWriter,
  kind: K,
  command: CommandOf<K>
): void {
  writer.u8(commandKinds[kind])
  const layout = layouts[kind] as Codec<unknown>
  layout.write(writer, command)
}

export function writeAppend(
  writer: ByteWriter,
  slot: number,
  slotEpoch: number,
  { localMembers, targetSets }: AppendRouting,
  payload: PayloadOf<'APPEND'>
): void {
  writer.u8(commandKinds.append)
  writer.u16(slot)
  writer.varint(slotEpoch)
  writer.varint(localMembers)
  writer.u8(targetSets.length)
  for (const setId of targetSets) writer.string(setId)
  writer.string(payload.session)
  writer.string(payload.uid)
  writer.string(payload.deviceId)
  writer.varint(payload.clientMsgId)
  writer.u8(payload.type)
  writer.bytes(payload.body)
}

export interface ImportItem {
  /** Home slot of the session. */
  readonly slot: number
  readonly localMembers: number
  readonly session: string
  /** In its stored form. */
  readonly message: Buffer
}

export function writeImport(
  writer: ByteWriter,
  sourceSet: string,
  firstPosition: number,
  items: readonly ImportItem[]
): void {
  writer.u8(commandKinds.import)
  writer.string(sourceSet)
  writer.varint(firstPosition)
  writer.varint(items.length)
  for (const item of items) {
    writer.u16(item.slot)
    writer.varint(item.localMembers)
    writer.string(item.session)
    stored.write(writer, item.message)
  }
}

/** A view of a message after its length. */
export function readSized(reader: ByteReader): Buffer {
  return reader.raw(reader.u32())
}
