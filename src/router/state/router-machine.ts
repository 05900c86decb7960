/*
 * The Raft state machine of a set. A log entry is a header and a batch of commands, built by
 * `Proposals`. The first byte of a command selects its handler in commands.ts, which changes the
 * tables of `RouterState`. The tables cache their rows, and write them back once per entry.
 *
 * Invariants:
 * - Applying is deterministic. Handlers take the time and the slot layout from the entry and the
 *   log, never from the local clock or routing table.
 * - A refused command returns a `CommandError`, and the rest of the entry still runs.
 */

import { ByteReader } from '@ringset/base/bytes.ts'
import type { Attempt, Rows, StateMachine } from '@ringset/raft'
import { handlerOf, readEntryHeader } from './commands.ts'
import { isHousekeeping } from './fence/housekeeping.ts'
import { RouterState } from './router-state.ts'
import type { RowReader } from './rows/row-table.ts'
import { CountedRows } from './rows/row-work.ts'
import { applySplits } from './splits/apply-splits.ts'

/** Applies committed entries, on every replica. */
export class RouterMachine extends RouterState implements StateMachine {
  /** The wall-clock timestamp of the last entry that this process applied. */
  appliedAtMs: number | undefined
  readonly isHousekeeping = isHousekeeping
  #counted: CountedRows | undefined

  /**
   * Applies the commands of one entry.
   * @returns one result per command: a plain object or a `CommandError`.
   */
  apply(index: number, data: Buffer, stored: Rows): unknown[] {
    const { work } = this.catalog
    if (this.#counted?.rows !== stored) this.#counted = new CountedRows(stored, work, this.keys)
    const rows = this.#counted
    rows.onDelete = this.listener.rowDeleted
    this.index = index
    const reader = new ByteReader(data)
    const { wallMs, slotCount, count, tenants, splits } = readEntryHeader(reader)
    this.appliedAtMs = wallMs
    this.keys.useSlotCount(slotCount)
    let space = this.ownership.spaceOfEntry(rows, slotCount, tenants)
    if (splits.length > 0) space = applySplits(this, rows, slotCount, splits)
    rows.onWrite = this.writeLog.beginEntry(rows) ? this.writeLog.note : undefined
    const entry = { data, rows, wallMs, space }
    const results: unknown[] = []
    for (let i = 0; i < count; i++) {
      const startBytes = work.bytes
      results.push(handlerOf(reader.u8()).execute(this, reader, entry))
      work.ofCommands[i] = work.bytes - startBytes
    }
    reader.end()
    this.orders.update(entry)
    this.catalog.flush(rows)
    if (rows.onWrite !== undefined) {
      rows.onWrite = undefined
      this.writeLog.endEntry(rows)
      this.catalog.flush(rows)
    }
    return results
  }

  /**
   * Prefetches the rows that an entry will read, so that `apply` need not wait for the disk. It
   * stops at the first command without a `plan`: commands have no length prefix, so none can be
   * skipped.
   */
  plan(data: Buffer, stored: RowReader, attempt: Attempt): void {
    const reader = new ByteReader(data)
    const { slotCount, count } = readEntryHeader(reader)
    // Prefetch nothing until the log has the slot layout with its tenants. A plan would otherwise
    // look for a user in the wrong slot, and leave that row in the cache.
    const space = this.ownership.space(stored)
    if (space.slotCount === 0) return
    this.keys.useSlotCount(slotCount)
    const rows = { get: (key: string) => stored.get(this.keys.of(key)) }
    const planning = { state: this, rows, space, attempt }
    for (let i = 0; i < count; i++) {
      const { plan } = handlerOf(reader.u8())
      if (plan === undefined) return
      plan(planning, reader, data)
    }
  }

  reset(): void {
    this.catalog.reset()
  }
}
