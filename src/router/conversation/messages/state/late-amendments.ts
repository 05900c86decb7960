import { list, uint } from '@ringset/base/encoding'
import { type Message, messageKinds } from '@ringset/protocol/packets'
import type { Row, RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SlotTable } from '#kernel/state/rows/row-table.ts'
import { readMessage, type SessionRef } from '#kernel/state/sessions/timelines.ts'

const msgidList = list(uint())

/**
 * The index of the stored amendments whose targets had already moved to the archive. Each copy
 * derives it from its timeline. Applying a message is idempotent.
 */
export class LateAmendments {
  readonly #targets: SlotTable<Row & { msgids: number[] }>
  readonly #sessions: SlotTable<Row & { newest: number }>

  constructor(catalog: RowCatalog) {
    this.#targets = new SlotTable<Row & { msgids: number[] }>(catalog, {
      name: 'late-amendments',
      version: 1,
      holds: 'copies',
      grantsAccess: false,
      move: 'derived',
      of: rowOwners.session,
      extraBytes: row => 8 * row.msgids.length,
      blank: key => ({ key, dirty: false, msgids: [] }),
      read: (row, reader) => Object.assign(row, { msgids: msgidList.read(reader) }),
      write: ({ msgids }, writer) => {
        if (msgids.length > 0) msgidList.write(writer, msgids)
      }
    })
    this.#sessions = new SlotTable<Row & { newest: number }>(catalog, {
      name: 'late-session',
      version: 1,
      holds: 'copies',
      grantsAccess: false,
      move: 'derived',
      of: rowOwners.session,
      blank: key => ({ key, dirty: false, newest: 0 }),
      read: (row, reader) => Object.assign(row, { newest: reader.varint() }),
      write: ({ newest }, writer) => {
        if (newest > 0) writer.varint(newest)
      }
    })
  }

  /** The msgid of the last late amendment in a session, even if it has expired; 0 for none. */
  newest(rows: RowReader, { slot, session }: SessionRef): number {
    return this.#sessions.peek(rows, slot, session).newest
  }

  /**
   * Returns the msgids of a target's late amendments, ascending. A recall supersedes the others.
   */
  msgids(rows: RowReader, { slot, session }: SessionRef, target: number): readonly number[] {
    return this.#targets.peek(rows, slot, `${session}/${target}`).msgids
  }

  /** Yields a target's amendments with msgids above `after`. */
  *after(rows: RowReader, at: SessionRef, target: number, after: number): Generator<Message> {
    for (const msgid of this.msgids(rows, at, target)) {
      const message = msgid > after ? readMessage(rows, at, msgid) : undefined
      if (message?.header?.target === target) yield message
    }
  }

  add(rows: RowReader, { slot, session }: SessionRef, { msgid, header }: Message): void {
    if (header?.late === undefined) return
    const row = this.#targets.ofSlot(rows, slot, `${session}/${header.target}`)
    const others = header.kind === messageKinds.recall ? [] : row.msgids.filter(id => id !== msgid)
    this.#targets.touch(Object.assign(row, { msgids: [...others, msgid].sort((a, b) => a - b) }))
    const own = this.#sessions.ofSlot(rows, slot, session)
    this.#sessions.touch(Object.assign(own, { newest: Math.max(own.newest, msgid) }))
  }

  /** Removes a deleted or erased message from the index. Accepts messages of any kind. */
  remove(rows: RowReader, { slot, session }: SessionRef, { msgid, header }: Message): void {
    if (header?.late === undefined) return
    const row = this.#targets.ofSlot(rows, slot, `${session}/${header.target}`)
    this.#targets.touch(Object.assign(row, { msgids: row.msgids.filter(id => id !== msgid) }))
  }

  dropSession(rows: RowReader, at: SessionRef): void {
    if (this.newest(rows, at) === 0) return
    const row = this.#sessions.ofSlot(rows, at.slot, at.session)
    this.#sessions.touch(Object.assign(row, { newest: 0 }))
  }
}
