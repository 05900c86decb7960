import { ByteReader, type ByteWriter } from '@ringset/base/bytes.ts'
import { getOrInsert } from '@ringset/base/collections/lookup.ts'
import type { ErrorCode } from '@ringset/base/error-codes/error-codes.ts'
import { assert, RingsetError } from '@ringset/base/errors.ts'
import { blob, type Field, list, u16, uint } from '@ringset/base/fields.ts'
import { hardLimits, name } from '@ringset/protocol/packets/layouts.ts'
import { parseSession } from '@ringset/protocol/session.ts'
import type { Rows } from '@ringset/raft'
import { type SlotSpace, slotOfKey } from '@ringset/routing-table/slot-of.ts'
import type { RouterState } from '../router-state.ts'
import type { Planning } from './message-rows.ts'

/** The log entry that is being applied. */
export interface AppliedEntry {
  readonly data: Buffer
  readonly rows: Rows
  /** The leader's wall-clock time when it closed the entry. */
  readonly wallMs: number
  readonly space: SlotSpace
}

/** Executes one kind of command. */
export interface Handler {
  /** The first byte of the command in the log. A number is never used for another command. */
  readonly number: number
  /**
   * The feature level required by a command added after version 3.0.0. A leader does not propose
   * the command at a lower level.
   */
  readonly level?: number
  /** Reads the whole command, even if it has no effect. Returns an object or a `CommandError`. */
  execute(state: RouterState, reader: ByteReader, entry: AppliedEntry): object
  /**
   * Consumes the whole command without applying it, and prefetches the rows that `execute` reads.
   */
  plan?(planning: Planning, reader: ByteReader, data: Buffer): void
}

/** A command whose fields are decoded before it is applied. */
export interface Command<T> extends Handler {
  readonly layout: Field<T>
}

interface Declaration<T> extends Omit<Command<T>, 'execute'> {
  apply(state: RouterState, command: T, entry: AppliedEntry): object
}

/** Declares a command. Its layout never changes after a release: logs keep the old bytes. */
export function command<T>({ apply, ...declared }: Declaration<T>): Command<T> {
  const { layout, number } = declared
  assert(!layout.openEnded, 'a command has no length, so it has no added fields', { number })
  return {
    plan: (_, reader) => void layout.read(reader),
    ...declared,
    execute: (state, reader, entry) => apply(state, layout.read(reader), entry)
  }
}

/**
 * Takes the place of a command that a replica could not decode, and is followed by that command's
 * number. `Proposals` refuses it, so it never reaches a log.
 */
export const unfitNumber = 0

/**
 * Writes a command and reads it back, because a committed command that cannot be decoded would stop
 * every replica. If a field exceeds its limit, it writes `unfitNumber` instead.
 */
export function writeChecked<T>(
  writer: ByteWriter,
  number: number,
  codec: CheckedCodec<T>,
  fields: T
): void {
  const start = writer.length
  try {
    writer.u8(number)
    codec.write(writer, fields)
    const reader = new ByteReader(writer.target, start + 1, writer.length)
    codec.read(reader, writer.target)
    reader.end()
  } catch (error) {
    if (!(error instanceof RingsetError) || error.code !== 'BAD_PACKET') throw error
    writer.truncate(start)
    writer.u8(unfitNumber)
    writer.u8(number)
  }
}

export interface CheckedCodec<T> {
  write(writer: ByteWriter, fields: T): void
  /** Throws BAD_PACKET for anything that the command's handler could not decode. */
  read(reader: ByteReader, data: Buffer): unknown
}

/** The first fields of a command that only the owner of the slot executes. */
export const owned = { slot: u16(), slotEpoch: uint() }

/** Common implementations of a command's `names` function. */
export const namesIn = {
  uid: ({ uid }: { readonly uid: string }) => [uid],
  session: ({ session }: { readonly session: string }) => [parseSession(session).routingKey],
  /** For a command that applies to the slot itself. */
  none: () => []
}

/**
 * Declares a command with the fields `owned`. It is refused unless, when the entry is applied, the
 * group owns the slot in that epoch, and no split has taken one of its names out of the slot (I-3).
 */
export function ownerCommand<T extends { slot: number; slotEpoch: number }>({
  names,
  ...declared
}: Declaration<T> & {
  /** Returns the names that must map to the command's `slot`. */
  names(command: NoInfer<T>, space: SlotSpace): readonly string[]
}): Command<T> {
  return command<T>({
    ...declared,
    apply(state, fields, entry) {
      const { rows, space } = entry
      const { slot, slotEpoch } = fields
      const stray =
        space.splits && names(fields, space).find(name => slotOfKey(name, space) !== slot)
      const refusal = state.ownership.refusal(rows, slot, slotEpoch, stray)
      return refusal === undefined ? declared.apply(state, fields, entry) : commandError(refusal)
    }
  })
}

/** Routing fields: a bitmask of the session's local members, and the other members' sets. */
export const routing = { localMembers: uint(), targetSets: list(name) }

/** A length-prefixed message in its stored form, which can be read without decoding it. */
export const sizedMessage: Field<Buffer> = {
  ...blob(hardLimits.frameBytes),
  minBytes: 4,
  write: (writer, message) => {
    writer.u32(message.length)
    writer.raw(message)
  },
  read: reader => {
    const length = reader.u32()
    if (length <= hardLimits.frameBytes) return reader.raw(length)
    throw new RingsetError('BAD_PACKET', 'a message exceeds its size limit', { length })
  }
}

/** Why a command of an entry had no effect. */
export interface CommandError {
  readonly error: ErrorCode
}

const errors = new Map<ErrorCode, CommandError>()

export function commandError(code: ErrorCode): CommandError {
  return getOrInsert(errors, code, () => ({ error: code }))
}

export function isCommandError(result: unknown): result is CommandError {
  return typeof result === 'object' && result !== null && 'error' in result
}
