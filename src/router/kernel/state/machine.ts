/*
 * The Raft state machine of a set. A log entry is a header and a batch of commands (entries.ts),
 * built by `Proposals`. The first byte of a command selects its handler, which changes the tables.
 * The tables cache their rows, and write them back once per entry.
 *
 * Invariants:
 * - Applying is deterministic. Handlers take the time and the slot layout from the entry and the
 *   log, never from the local clock or routing table.
 * - A refused command returns a `CommandError`, and the rest of the entry still runs.
 */

import { ByteReader } from '@ringset/base/encoding'
import type { Attempt, Rows, StateMachine } from '@ringset/raft'
import type { CommandTable } from './commands/command-table.ts'
import { readEntryHeader } from './entries.ts'
import type { KernelState } from './kernel-state.ts'
import type { RowReader } from './rows/row-table.ts'
import { CountedRows } from './rows/row-work.ts'
import { applySplits } from './splits/apply-splits.ts'

/** Applies committed entries, on every replica. */
export class Machine<State extends KernelState> implements StateMachine {
  /** The wall-clock timestamp of the last entry that this process applied. */
  appliedAtMs: number | undefined
  readonly #state: State
  readonly #commands: CommandTable<State>
  #counted: CountedRows | undefined

  constructor(state: State, commands: CommandTable<State>) {
    this.#state = state
    this.#commands = commands
  }

  /**
   * Applies the commands of one entry.
   * @returns one result per command: a plain object or a `CommandError`.
   */
  apply(index: number, data: Buffer, stored: Rows): unknown[] {
    const state = this.#state
    const { catalog, keys, writeLog } = state
    const { work } = catalog
    if (this.#counted?.rows !== stored) this.#counted = new CountedRows(stored, work, keys)
    const rows = this.#counted
    rows.onDelete = state.listener.rowDeleted
    state.index = index
    const reader = new ByteReader(data)
    const { wallMs, slotCount, count, tenants, splits } = readEntryHeader(reader)
    this.appliedAtMs = wallMs
    keys.useSlotCount(slotCount)
    let space = state.ownership.spaceOfEntry(rows, slotCount, tenants)
    if (splits.length > 0) space = applySplits(state, rows, slotCount, splits)
    rows.onWrite = writeLog.beginEntry(rows) ? writeLog.note : undefined
    const entry = { data, rows, wallMs, space }
    const results: unknown[] = []
    for (let i = 0; i < count; i++) {
      const startBytes = work.bytes
      results.push(this.#commands.get(reader.u8()).execute(state, reader, entry))
      work.ofCommands[i] = work.bytes - startBytes
    }
    reader.end()
    state.rules.effects.endEntry(entry)
    catalog.flush(rows)
    if (rows.onWrite !== undefined) {
      rows.onWrite = undefined
      writeLog.endEntry(rows)
      catalog.flush(rows)
    }
    return results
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
    this.#state.catalog.reset()
  }
}
