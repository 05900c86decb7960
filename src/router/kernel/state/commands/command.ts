import { assert, type ErrorCode, RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import {
  ByteReader,
  type ByteWriter,
  blob,
  type Field,
  list,
  u16,
  uint
} from '@ringset/base/encoding'
import { parseSession } from '@ringset/protocol'
import { hardLimits, type MessageHeader, name } from '@ringset/protocol/packets'
import type { Attempt, Rows } from '@ringset/raft'
import { type SlotSpace, slotOfKey } from '@ringset/routing-table'
import type { Refusals } from '../marked-entry.ts'
import type { Ownership } from '../ownership.ts'
import type { RowReader } from '../rows/row-table.ts'
import type { SessionRef } from '../sessions/timelines.ts'

/** The log entry that is being applied. */
export interface AppliedEntry {
  readonly data: Buffer
  readonly rows: Rows
  /** The leader's wall-clock time when it closed the entry. */
  readonly wallMs: number
  readonly space: SlotSpace
  /** Set if the set has rows that are marked as damaged. */
  readonly refusals?: Refusals | undefined
}

/** The context of a router's `ReadPlan`. */
export interface Planning<State = unknown> {
  readonly state: State
  readonly rows: RowReader
  readonly space: SlotSpace
  readonly attempt: Attempt
}

/** A message that will be applied. */
export interface PlannedMessage extends SessionRef {
  /** A bitmask in which bit i is set if member i belongs to this set. */
  readonly localMembers: number
  /** Returns the sender's uid. */
  from(): string
  /** Returns the message's sender keys for `Dedup.get`. Absent for a copy. */
  senders?(): readonly string[]
  /** Whether the message has an idempotency key instead of a sequential id. */
  readonly isKeyed?: boolean
  /**
   * The header may name an earlier message, whose rows can be uncached even in a session that is in
   * use.
   */
  readonly header?: MessageHeader | undefined
}

/** Executes one kind of command. `State` has the tables that it uses. */
export interface Handler<State = never, Result = object> {
  /** The first byte of the command in the log. A number is never used for another command. */
  readonly number: number
  /**
   * The feature level required by a command added after version 3.0.0. A leader does not propose
   * the command at a lower level.
   */
  readonly level?: number
  /** Reads the whole command, even if it has no effect. Returns an object or a `CommandError`. */
  readonly execute: (state: State, reader: ByteReader, entry: AppliedEntry) => Result
  /**
   * Consumes the whole command. Needed only if `execute` uses rows before it has read all of it.
   */
  readonly skip?: (reader: ByteReader) => void
  /**
   * Consumes the whole command without applying it, and prefetches the rows that `execute` reads.
   */
  readonly plan?: (planning: Planning<State>, reader: ByteReader, data: Buffer) => void
  /** Whether the command is housekeeping: see `Declaration`. If so, the reader has consumed it. */
  skipHousekeeping(reader: ByteReader): boolean
}

/** A value whose lists are read-only. */
export type Constant<T> = T extends Buffer
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Constant<Item>[]
    : T extends object
      ? { readonly [K in keyof T]: Constant<T[K]> }
      : T

/** A command whose fields are decoded before it is applied. */
export interface Command<T, Result = object, State = never> extends Handler<State, Result> {
  readonly layout: Field<T>
  /**
   * Fields that change a row of an empty set, which owns all slots in epoch 1. The format test
   * records their bytes and those of the rows, and requires them of every new command.
   */
  readonly example?: NoInfer<T>
  /** Writes the command into a log entry: see `writeChecked`. */
  write(writer: ByteWriter, fields: Constant<T>): void
}

export type FieldsOf<C> = C extends { layout: Field<infer T> } ? Constant<T> : never

/** What declares a command. Its layout never changes after a release: logs keep the old bytes. */
export interface Declaration<T, Result, State>
  extends Pick<Command<T, Result, State>, 'number' | 'level' | 'layout' | 'plan' | 'example'> {
  /**
   * Whether every history regenerates the command when needed, because it is derived from earlier
   * entries, the routing table, the clock or the open connections. A forked log with only such
   * commands is discarded automatically (docs/internals/lineage.md). If in doubt, write false: that
   * can halt a group, but never loses data.
   */
  readonly isHousekeeping: boolean
  apply(state: State, command: T, entry: AppliedEntry): Result
}

interface OwnerDeclaration<T, Result, State> extends Declaration<T, Result, State> {
  /** Returns the names that must map to the command's `slot`. */
  names(command: NoInfer<T>, space: SlotSpace): readonly string[]
}

/** Returns the functions that declare commands on the tables in `State`. */
export function commandsFor<State extends { readonly ownership: Ownership }>() {
  function command<T, Result extends object>({
    apply,
    isHousekeeping,
    ...declared
  }: Declaration<T, Result, State>): Command<T, Result, State> {
    const { layout, number } = declared
    assert(!layout.openEnded, 'a command has no length, so it has no added fields', { number })
    return {
      plan: (_, reader) => void layout.read(reader),
      ...declared,
      write: (writer, fields) => writeChecked(writer, number, layout, fields as T),
      execute: (state, reader, entry) => apply(state, layout.read(reader), entry),
      skipHousekeeping(reader) {
        if (isHousekeeping) layout.read(reader)
        return isHousekeeping
      }
    }
  }

  /**
   * Declares a command with the fields `owned`. It is refused unless, when the entry is applied,
   * the group owns the slot in that epoch, and no split has taken one of its names out of the slot
   * (I-3).
   */
  function ownerCommand<T extends { slot: number; slotEpoch: number }, Result extends object>({
    names,
    ...declared
  }: OwnerDeclaration<T, Result, State>): Command<T, Result | CommandError, State> {
    return command<T, Result | CommandError>({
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

  return { command, ownerCommand }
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
