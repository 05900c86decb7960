import { type ByteReader, type ByteWriter, putU16, putU48 } from '@ringset/base/bytes.ts'
import { assert, RingsetError } from '@ringset/base/errors.ts'
import type { SlotRange, Split } from '@ringset/routing-table/table.ts'
import { settingsCommands } from '../messaging/conversations/state/settings-commands.ts'
import { erasureCommands } from '../messaging/erasure/state/erasure-commands.ts'
import { groupCommands } from '../messaging/groups/state/group-commands.ts'
import { deadLetterCommands } from '../messaging/journal/state/dead-letter-commands.ts'
import { journalCommands } from '../messaging/journal/state/journal-commands.ts'
import { recordCommands } from '../messaging/records/state/record-commands.ts'
import { archiveCommands } from '../messaging/retention/state/archive-commands.ts'
import { retentionCommands } from '../messaging/retention/state/retention-commands.ts'
import { roomCommands } from '../messaging/rooms/state/room-commands.ts'
import { amendArchived, append, appendKeyed, appendWide } from './commands/append.ts'
import { channelCommands } from './commands/channel-commands.ts'
import { type Command, type Handler, unfitNumber, writeChecked } from './commands/command.ts'
import { cursorCommands } from './commands/cursor-commands.ts'
import { importCommands } from './commands/import-commands.ts'
import { recoveryCommands } from './commands/recovery-commands.ts'
import { slotCommands } from './commands/slot-commands.ts'
import { userCommands } from './commands/user-commands.ts'
import { dropCommands } from './fence/drop-commands.ts'
import { fenceCommands } from './fence/fence-commands.ts'
import { legacyMergeCommands } from './fence/legacy-merge.ts'
import { resumeCommands } from './fence/resume-commands.ts'
import { streamingCommands } from './moves/streaming-commands.ts'
import { splitList, tenantSlots } from './ownership.ts'
import { divisionCommands } from './splits/division-commands.ts'

/** All commands of a router's log. Each is declared in the relevant file under `commands/`. */
export const commands = {
  append,
  amendArchived,
  appendKeyed,
  appendWide,
  ...archiveCommands,
  ...channelCommands,
  ...cursorCommands,
  ...groupCommands,
  ...importCommands,
  ...userCommands,
  ...settingsCommands,
  ...retentionCommands,
  ...erasureCommands,
  ...recordCommands,
  ...roomCommands,
  ...journalCommands,
  ...deadLetterCommands,
  ...slotCommands,
  ...streamingCommands,
  ...divisionCommands,
  ...fenceCommands,
  ...resumeCommands,
  ...dropCommands,
  ...legacyMergeCommands,
  ...recoveryCommands
} satisfies Record<string, Handler>

/** Command numbers used only by versions before 1.1.0. */
const retiredNumbers = [2, 32, 36, 102]

const handlers: (Handler | undefined)[] = []
for (const handler of Object.values(commands)) {
  const { number } = handler
  const isFree = handlers[number] === undefined && !retiredNumbers.includes(number)
  assert(isFree && number !== unfitNumber, 'each command has its own number', { number })
  handlers[number] = handler
}

export function handlerOf(number: number): Handler {
  const handler = handlers[number]
  if (handler !== undefined) return handler
  if (retiredNumbers.includes(number)) {
    const text = 'the log contains a command from a version before 1.1.0'
    throw new RingsetError('FORMAT_TOO_OLD', text, { kind: number })
  }
  throw new RingsetError('INTERNAL', 'a log entry contains an unknown command', { kind: number })
}

type Commands = typeof commands
/**
 * The commands that have a layout. `writeAppend` and `writeImport` encode the remaining commands.
 */
export type CommandName = {
  [K in keyof Commands]: Commands[K] extends { layout: unknown } ? K : never
}[keyof Commands]

/** A value whose lists are read-only. */
type Constant<T> = T extends Buffer
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Constant<Item>[]
    : T extends object
      ? { readonly [K in keyof T]: Constant<T[K]> }
      : T
export type CommandOf<K extends CommandName> =
  Commands[K] extends Command<infer T> ? Constant<T> : never

export function writeCommand<K extends CommandName>(
  writer: ByteWriter,
  name: K,
  command: CommandOf<K>
): void {
  const { number, layout } = commands[name] as Command<unknown>
  writeChecked(writer, number, layout, command)
}

/**
 * A log entry: header, then commands. Each command succeeds or fails independently. The leader
 * writes everything that depends on clock or table (the time, target sets, local members), so that
 * applying the entry needs neither the clock nor the table.
 */
export const entryVersion = 1
/** The format version of an entry whose header is followed by the cluster's tenant list. */
const tenantsVersion = 2
/** Like `tenantsVersion`, but the cluster's splits follow the tenants. */
const splitsVersion = 3

/** The header offset of the timestamp, which follows the version. */
const wallMsAt = 1
/** The header offset of the command count, which follows the timestamp and the slot count. */
const countAt = 11

export interface EntryHeader {
  /**
   * The leader's wall-clock time when it closed the entry. Used as the timestamp of its messages.
   */
  readonly wallMs: number
  readonly slotCount: number
  readonly count: number
  /** The slots of each declared tenant, if the entry has them; they never change. */
  readonly tenants: readonly SlotRange[]
  /** The splits in the table that was used to write the commands, if the entry carries them. */
  readonly splits: readonly Split[]
}

/**
 * Writes an entry header.
 * @param tenants the cluster's tenants, or an empty list if the log already contains them.
 * @param splits the table's splits, or an empty list if the log already contains them.
 */
export function beginEntry(
  writer: ByteWriter,
  slotCount: number,
  tenants: readonly SlotRange[] = [],
  splits: readonly Split[] = []
): void {
  const version =
    splits.length > 0 ? splitsVersion : tenants.length > 0 ? tenantsVersion : entryVersion
  writer.reset()
  writer.u8(version)
  writer.u48(0)
  writer.u32(slotCount)
  writer.u16(0)
  if (version >= tenantsVersion) tenantSlots.write(writer, [...tenants])
  if (version >= splitsVersion) splitList.write(writer, [...splits])
}

/** The finished entry, in a newly allocated buffer. */
export function finishEntry(writer: ByteWriter, count: number, wallMs: number): Buffer {
  const data = writer.copy()
  putU48(data, wallMsAt, wallMs)
  putU16(data, countAt, count)
  return data
}

export function readEntryHeader(reader: ByteReader): EntryHeader {
  const version = reader.u8()
  const isKnown = version >= entryVersion && version <= splitsVersion
  if (!isKnown) assert(isKnown, 'the entry is of a known version', { version })
  const wallMs = reader.u48()
  const slotCount = reader.u32()
  const count = reader.u16()
  const tenants = version >= tenantsVersion ? tenantSlots.read(reader) : []
  const splits = version >= splitsVersion ? splitList.read(reader) : []
  return { wallMs, slotCount, count, tenants, splits }
}
