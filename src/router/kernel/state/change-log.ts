import { SmallMap } from '@ringset/base/collections'
import { type ByteReader, type ByteWriter, struct, uint } from '@ringset/base/encoding'
import { escapeUid } from '@ringset/protocol'
import { hardLimits } from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { type Row, type RowCache, type RowCatalog, storedAs } from './rows/row-kind.ts'
import { noRows, type RowReader, SetWideTable } from './rows/row-table.ts'

/** The size of a block and the number of kept changes are both part of the storage format. */
export const changesPerBlock = 64
export const changesKept = 8_192 * changesPerBlock

/** The id prefix for a change that only one user sees: `own/UID/SESSION`, with the uid escaped. */
export const ownPrefix = 'own/'

/** Records that a log entry changed what a session's members see. */
export interface SessionChange {
  /** The index of the entry in the Raft log. */
  readonly index: number
  /** The id of the session, or an id that begins with `ownPrefix`. */
  readonly session: string
  /** Bit i is set if member i of a direct session sees the change. In a group, all members do. */
  members: number
}

interface CountRow extends Row {
  /** The total number of changes ever recorded. */
  count: number
}

interface BlockRow extends Row {
  changes: SessionChange[]
  /** The total length of these changes' ids. */
  textBytes: number
}

/**
 * The most recent session changes, in Raft log order. A heartbeat uses them to find what a device
 * has missed, without reading all of the user's sessions. Changes are numbered from 0 and stored in
 * a ring of blocks, so one row covers many messages and no row is deleted.
 */
export class ChangeLog implements RowCache {
  readonly #count: SetWideTable<CountRow>
  readonly #blocks: SetWideTable<BlockRow>
  /** The changes of the entry that is being applied, by session. */
  readonly #adding = new SmallMap<string, SessionChange>()

  constructor(catalog: RowCatalog) {
    // Register this cache before its tables, so that they are flushed after `flush` changes them.
    catalog.addCache(this)
    this.#count = new SetWideTable<CountRow>(catalog, {
      name: 'change-count',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, count: 0 }),
      ...storedAs(struct({ count: uint() }))
    })
    this.#blocks = new SetWideTable<BlockRow>(catalog, {
      name: 'change-block',
      version: 1,
      holds: 'content',
      grantsAccess: false,
      extraBytes: row => 90 * row.changes.length + row.textBytes,
      blank: key => ({ key, dirty: false, changes: [], textBytes: 0 }),
      read: readBlock,
      write: writeBlock
    })
  }

  add(index: number, session: string, members: number): void {
    const known = this.#adding.get(session)
    if (known === undefined) this.#adding.set(session, { index, session, members })
    else known.members |= members
  }

  /** Records a session change that only this user sees. */
  addOwn(index: number, uid: string, session: string): void {
    this.add(index, `${ownPrefix}${escapeUid(uid)}/${session}`, 1)
  }

  /** Returns the total number of changes ever recorded. */
  count(rows: RowReader): number {
    return this.#count.ofGroup(rows).count
  }

  /**
   * Returns a change's block. The change must be among the last `changesKept - changesPerBlock`.
   */
  block(rows: RowReader, change: number): readonly SessionChange[] {
    return this.#blocks.peek(rows, blockId(change)).changes
  }

  flush(rows: Rows): void {
    if (this.#adding.size === 0) return
    const counted = this.#count.ofGroup(rows)
    let block: BlockRow | undefined
    const changes = this.#adding.values()
    for (const change of changes) {
      const isFirst = counted.count % changesPerBlock === 0
      if (block === undefined || isFirst) {
        // The first change in a block discards what the previous pass around the ring left there.
        block = this.#blocks.ofGroup(isFirst ? noRows : rows, blockId(counted.count))
        this.#blocks.touch(block)
      }
      if (isFirst) Object.assign(block, { changes: [], textBytes: 0 })
      block.textBytes += change.session.length
      block.changes.push(change)
      counted.count++
    }
    this.#count.touch(counted)
    this.#adding.clear()
  }

  reset(): void {
    this.#adding.clear()
  }
}

function blockId(change: number): string {
  return `${Math.floor((change % changesKept) / changesPerBlock)}`
}

function readBlock(row: BlockRow, reader: ByteReader): void {
  let index = 0
  while (reader.remaining > 0) {
    index += reader.varint()
    const session = reader.string(2 * hardLimits.sessionBytes)
    row.textBytes += session.length
    row.changes.push({ index, session, members: reader.u8() })
  }
}

function writeBlock({ changes }: BlockRow, writer: ByteWriter): void {
  let previous = 0
  for (const { index, session, members } of changes) {
    writer.varint(index - previous)
    writer.string(session)
    writer.u8(members)
    previous = index
  }
}
