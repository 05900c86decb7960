import { parseSession } from '@ringset/protocol'
import { encodeValue, keyIn, recordFields } from '@ringset/protocol/records'
import { scheduleRecords } from '@ringset/protocol/server'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { SessionRef } from '#kernel/state/sessions/timelines.ts'
import type { Records } from './records.ts'

/**
 * A permit is a record at the home of a session that allows one message. The log entry that appends
 * the message also stores its msgid in the permit. So a message with a permit is stored at most
 * once, however late a retry arrives, and never after a service has deleted the unused permit.
 */
export class Permits {
  readonly #records: Records

  constructor(records: Records) {
    this.#records = records
  }

  /** Whether the permit exists for this sender, and no message has used it. */
  isOpen(rows: RowReader, at: SessionRef, permit: number, uid: string): boolean {
    const { value } = this.#read(rows, at, permit)
    return value?.uid === uid && value.msgid === 0
  }

  /** Stores the msgid in a permit, which must be open. */
  use(entry: Parameters<Records['put']>[0], at: SessionRef, permit: number, msgid: number): void {
    const { owner, key, value, dueAtMs } = this.#read(entry.rows, at, permit)
    const content = { value: encodeValue({ ...value, msgid }), dueAtMs, isTask: true }
    this.#records.put(entry, owner, key, content)
  }

  #read(rows: RowReader, { slot, session }: SessionRef, permit: number) {
    const owner = { slot, owner: parseSession(session).routingKey }
    const key = keyIn(scheduleRecords.permit, `${permit}`)
    const record = this.#records.get(rows, owner, key)
    const value = record && recordFields(scheduleRecords.permit, record.value)
    return { owner, key, value, dueAtMs: record?.dueAtMs ?? 0 }
  }
}
