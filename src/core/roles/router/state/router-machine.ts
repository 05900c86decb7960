import { ByteReader } from '#base/bytes.ts'
import type { Attempt, Rows, StateMachine } from '#raft/replica/state-machine.ts'
import { handlerOf, readEntryHeader } from './commands.ts'
import { RouterState } from './router-state.ts'
import type { RowReader } from './rows/row-table.ts'
import { CountedRows } from './rows/row-work.ts'
import { applySplits } from './splits/apply-splits.ts'

/** Applies log entries to the state of a set: see docs/architecture.md. */
export class RouterMachine extends RouterState implements StateMachine {
  /** The wall clock in the last entry that this process has applied. */
  appliedAtMs: number | undefined
  #counted: CountedRows | undefined

  /**
   * Applies the commands of one entry.
   * @returns one result per command: a plain object or a `CommandError`.
   */
  apply(index: number, data: Buffer, stored: Rows): unknown[] {
    const { work } = this.catalog
    if (this.#counted?.rows !== stored) this.#counted = new CountedRows(stored, work, this.keys)
    const rows = this.#counted
    this.index = index
    const reader = new ByteReader(data)
    const { wallMs, slotCount, count, tenants, splits } = readEntryHeader(reader)
    this.appliedAtMs = wallMs
    this.keys.useSlotCount(slotCount)
    let space = this.ownership.spaceOfEntry(rows, slotCount, tenants)
    if (splits.length > 0) space = applySplits(this, rows, slotCount, splits)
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
    return results
  }

  /**
   * Attempts the reads of an entry. Commands have no length, so this ends at the first one without
   * a plan.
   */
  plan(data: Buffer, stored: RowReader, attempt: Attempt): void {
    const reader = new ByteReader(data)
    const { slotCount, count } = readEntryHeader(reader)
    // The log has the tenants before it assigns slots. Without them, a plan would look for a user
    // in the wrong slot, and leave that row in the cache.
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
