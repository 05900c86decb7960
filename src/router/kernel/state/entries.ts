import { assert } from '@ringset/base'
import { type ByteReader, type ByteWriter, putU16, putU48 } from '@ringset/base/encoding'
import type { SlotRange, Split } from '@ringset/routing-table'
import { splitList, tenantSlots } from './ownership.ts'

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
