import { ByteReader } from '../../../base/bytes.ts'
import type { Rows, StateMachine } from '../../../raft/replica/state-machine.ts'
import { handlerOf, readEntryHeader } from './commands.ts'
import { RouterState } from './router-state.ts'

/** Applies log entries to the state of a set: see docs/architecture.md. */
export class RouterMachine extends RouterState implements StateMachine {
  /** Returns one result per command, a plain object or a `CommandError`. */
  apply(index: number, data: Buffer, rows: Rows): unknown[] {
    this.index = index
    const reader = new ByteReader(data)
    const { wallMs, slotCount, count, tenants } = readEntryHeader(reader)
    const entry = { data, rows, wallMs, space: this.ownership.space(rows, slotCount, tenants) }
    const results = new Array<unknown>(count)
    for (let i = 0; i < count; i++) {
      results[i] = handlerOf(reader.u8()).execute(this, reader, entry)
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
