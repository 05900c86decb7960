import { ByteReader } from '../../../base/bytes.ts'
import type { Rows, StateMachine } from '../../../raft/replica/state-machine.ts'
import { handlerOf, readEntryHeader } from './commands.ts'
import { RouterState } from './router-state.ts'
import { CountedRows } from './rows/row-work.ts'

/** Applies log entries to the state of a set: see docs/architecture.md. */
export class RouterMachine extends RouterState implements StateMachine {
  #counted: CountedRows | undefined

  /** Returns one result per command, a plain object or a `CommandError`. */
  apply(index: number, data: Buffer, stored: Rows): unknown[] {
    const { work } = this.catalog
    if (this.#counted?.rows !== stored) this.#counted = new CountedRows(stored, work)
    const rows = this.#counted
    this.index = index
    const reader = new ByteReader(data)
    const { wallMs, slotCount, count, tenants } = readEntryHeader(reader)
    const entry = { data, rows, wallMs, space: this.ownership.space(rows, slotCount, tenants) }
    const results = new Array<unknown>(count)
    for (let i = 0; i < count; i++) {
      const startBytes = work.bytes
      results[i] = handlerOf(reader.u8()).execute(this, reader, entry)
      work.ofCommands[i] = work.bytes - startBytes
    }
    reader.end()
    this.orders.update(entry)
    this.catalog.flush(rows)
    return results
  }

  /** Commands have no length, so this ends at the first one that is no message. */
  addUncached(data: Buffer, keys: string[]): void {
    const reader = new ByteReader(data)
    const add = (slot: number, session: string) => this.sessions.addUncached(slot, session, keys)
    for (let { count } = readEntryHeader(reader); count > 0; count--) {
      const { listSessions } = handlerOf(reader.u8())
      if (listSessions === undefined) return
      listSessions(reader, data, add)
    }
  }

  reset(): void {
    this.catalog.reset()
  }
}
