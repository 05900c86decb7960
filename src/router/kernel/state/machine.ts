/*
 * The Raft state machine of a set. A log entry is a header and a batch of commands (entries.ts),
 * built by `Proposals`. The first byte of a command selects its handler, which changes the tables.
 * The tables cache their rows, and write them back once per entry.
 *
 * Invariants:
 * - Applying is deterministic. Handlers take the time and the slot layout from the entry and the
 *   log, never from the local clock or routing table.
 * - A refused command returns a `CommandError`, and the rest of the entry still runs.
 * - A command that meets a damaged row is refused only if the log has marked that row, because the
 *   other replicas may have a good one. Until then the whole entry fails.
 */

import type { RingsetError } from '@ringset/base'
import { ByteReader } from '@ringset/base/encoding'
import type { Attempt, Rows, StateMachine } from '@ringset/raft'
import { asDamage, damagedKey, markedKeys, rowDamage } from '@ringset/raft'
import { commandError } from './commands/command.ts'
import type { CommandTable } from './commands/command-table.ts'
import { readEntryHeader } from './entries.ts'
import type { KernelState } from './kernel-state.ts'
import { heldBack, Refusals, TrialRows } from './marked-entry.ts'
import { ownershipKey } from './ownership.ts'
import { groupPrefix } from './rows/row-keys.ts'
import type { RowReader } from './rows/row-table.ts'
import { CountedRows } from './rows/row-work.ts'
import { applySplits } from './splits/apply-splits.ts'

const damaged = commandError('DATA_DAMAGED')

/** Applies committed entries, on every replica. */
export class Machine<State extends KernelState> implements StateMachine {
  /** The wall-clock timestamp of the last entry that this process applied. */
  appliedAtMs: number | undefined
  readonly #state: State
  readonly #commands: CommandTable<State>
  #counted: CountedRows | undefined
  /** The keys of the rows that are marked as damaged. They change only with a `reset`. */
  #marks: readonly string[] | undefined

  constructor(state: State, commands: CommandTable<State>) {
    this.#state = state
    this.#commands = commands
  }

  /**
   * Applies the commands of one entry.
   * @returns one result per command: a plain object or a `CommandError`.
   * @throws DATA_DAMAGED for a row that is not marked. Rows and caches must then be discarded.
   */
  apply(index: number, data: Buffer, stored: Rows): unknown[] {
    this.#marks ??= markedKeys(stored)
    if (this.#marks.length > 0) return this.#applyMarked(index, data, stored)
    if (this.#counted?.rows !== stored) this.#counted = this.#count(stored)
    return this.#run(index, data, this.#counted, undefined)
  }

  #count(rows: Rows): CountedRows {
    return new CountedRows(rows, this.#state.catalog.work, this.#state.keys)
  }

  /** Tries the entry until it has refused all parts that fail: see marked-entry.ts. */
  #applyMarked(index: number, data: Buffer, stored: Rows): unknown[] {
    const state = this.#state
    const { listener } = state
    const refusals = new Refusals()
    let results: unknown[] | undefined
    while (results === undefined && !refusals.isWhole) {
      const trial = new TrialRows(stored)
      const events: (() => void)[] = []
      state.listener = heldBack(listener, events)
      try {
        results = this.#run(index, data, this.#count(trial), refusals)
      } catch (error) {
        if (!this.#marks!.includes(damagedKey(error)!)) throw error
        refusals.errors.push(error as RingsetError)
        state.catalog.reset()
        continue
      } finally {
        state.listener = listener
      }
      trial.commit()
      for (const event of events) event()
    }
    for (const error of refusals.errors) listener.refused?.(error)
    return results ?? new Array(readEntryHeader(new ByteReader(data)).count).fill(damaged)
  }

  #run(index: number, data: Buffer, rows: CountedRows, refusals: Refusals | undefined): unknown[] {
    const state = this.#state
    const { catalog, keys, writeLog } = state
    const { work } = catalog
    rows.onDelete = state.listener.rowDeleted
    state.index = index
    const reader = new ByteReader(data)
    const { wallMs, slotCount, count, tenants, splits } = readEntryHeader(reader)
    this.appliedAtMs = wallMs
    keys.useSlotCount(slotCount)
    const results: unknown[] = []
    // The position of the command that is being executed; 0 before and after the commands.
    let commandAt = 0
    // Rows cannot explain an error in the entry's own bytes.
    let isReadingEntry = false
    try {
      work.lastKey = ownershipKey
      let space = state.ownership.spaceOfEntry(rows, slotCount, tenants)
      if (splits.length > 0) space = applySplits(state, rows, slotCount, splits)
      rows.onWrite = writeLog.beginEntry(rows) ? writeLog.note : undefined
      const entry = { data, rows, wallMs, space, refusals }
      for (let i = 0; i < count; i++) {
        const startBytes = work.bytes
        commandAt = reader.position
        isReadingEntry = true
        const handler = this.#commands.get(reader.u8())
        isReadingEntry = false
        // Every replica must blame the same row, whatever its leader has read in the meantime.
        work.lastKey = ownershipKey
        const refusedTo = refusals?.commands.get(commandAt)
        if (refusedTo !== undefined) reader.skip(refusedTo - reader.position)
        results.push(refusedTo === undefined ? handler.execute(state, reader, entry) : damaged)
        work.ofCommands[i] = work.bytes - startBytes
      }
      commandAt = 0
      isReadingEntry = true
      reader.end()
      isReadingEntry = false
      state.rules.effects.endEntry(entry)
      catalog.flush(rows)
      if (rows.onWrite !== undefined) {
        rows.onWrite = undefined
        writeLog.endEntry(rows)
        catalog.flush(rows)
      }
    } catch (error) {
      if (isReadingEntry) throw error
      const damage = asDamage(error, work.lastKey)
      const key = keys.of(damagedKey(damage)!)
      if (refusals !== undefined) this.#refuse(refusals, key, data, commandAt, reader.position)
      throw rowDamage(key, damage.message, damage.cause)
    }
    return results
  }

  /** Refuses the smallest part of an entry that contains its failure. */
  #refuse(refusals: Refusals, key: string, data: Buffer, commandAt: number, readTo: number): void {
    // A row of the whole set would cost every item of a channel, so its batch must wait instead.
    const isItem = !key.startsWith(groupPrefix) && refusals.refuseItem()
    refusals.endItem()
    if (isItem) return
    if (commandAt === 0) {
      refusals.isWhole = true
      return
    }
    const reader = new ByteReader(data, commandAt)
    const { skip } = this.#commands.get(reader.u8())
    skip?.(reader)
    refusals.commands.set(commandAt, skip === undefined ? readTo : reader.position)
  }

  /**
   * Prefetches the rows that an entry will read, so that `apply` need not wait for the disk. It
   * stops at the first command without a `plan`: commands have no length prefix, so none can be
   * skipped.
   */
  plan(data: Buffer, stored: RowReader, attempt: Attempt): void {
    const state = this.#state
    const reader = new ByteReader(data)
    const { slotCount, count } = readEntryHeader(reader)
    // Prefetch nothing until the log has the slot layout with its tenants. A plan would otherwise
    // look for a user in the wrong slot, and leave that row in the cache.
    const space = state.ownership.space(stored)
    if (space.slotCount === 0) return
    state.keys.useSlotCount(slotCount)
    const rows = { get: (key: string) => stored.get(state.keys.of(key)) }
    const planning = { state, rows, space, attempt }
    for (let i = 0; i < count; i++) {
      const { plan } = this.#commands.get(reader.u8())
      if (plan === undefined) return
      plan(planning, reader, data)
    }
  }

  reset(): void {
    this.#marks = undefined
    this.#state.catalog.reset()
  }
}
