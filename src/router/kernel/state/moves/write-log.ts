/*
 * The *write log* of a slot that is moving out lists the keys of its rows in the order in which
 * they change. The new set copies the slot once, and then follows this log, so that only the last
 * few changes remain when the slot is sealed.
 *
 * All writes of the state machine pass through `note`, and the row catalog says which of them move.
 * A new kind of row therefore needs no code here.
 *
 * Invariants:
 * - The log is replicated, so a position in it stays valid across elections and restarts.
 * - It is a ring of fixed size. A reader that falls too far behind must copy the slot again.
 * - While no slot is tracked, an entry reads and writes nothing for it.
 */

import { list, struct, text, u16, uint } from '@ringset/base/encoding'
import { parseSession } from '@ringset/protocol'
import { hardLimits } from '@ringset/protocol/packets'
import { decodeStored, encodeRow, type Rows } from '@ringset/raft'
import { slotOfKey } from '@ringset/routing-table'
import type { Ownership } from '../ownership.ts'
import { groupPrefix, slotRowKey, slotRowName } from '../rows/row-keys.ts'
import { isCopied, type Row, type RowCache, type RowCatalog, storedAs } from '../rows/row-kind.ts'
import { noRows, type RowReader, SlotTable } from '../rows/row-table.ts'
import type { GroupCopies } from '../sessions/group-copies.ts'

interface Tables {
  readonly catalog: RowCatalog
  readonly ownership: Ownership
  readonly copies: GroupCopies
}

/** A slot with a write log, and the epoch of its move. */
export interface TrackedSlot {
  readonly slot: number
  readonly move: number
}

/** The state of one write log. Positions count its keys from 0. */
export interface WriteLogHead {
  /** The index of the Raft entry that started the log, or 0 if the slot has none. */
  id: number
  move: number
  /** The number of keys that the ring keeps for certain. */
  capacity: number
  /** The position after the last change that moves with the slot. It is final after the seal. */
  end: number
  /**
   * The position after the last key. Those from `end` on are sessions that changed after the seal:
   * their homes go on accepting messages for the slot's users.
   */
  count: number
}

const keysPerBlock = 64
const trackedRow = {
  name: 'tracked-slots',
  version: 1,
  holds: 'internal',
  grantsAccess: false,
  codec: list(struct({ slot: u16(), move: uint() }))
} as const
const trackedKey = `${groupPrefix}/${trackedRow.name}`
// The names sort last, so that the old set deletes these rows last: `SlotSettler` still reads them.
const headRows = 'write-log-head'
const blockRows = 'write-log'

/** Records the changes of the tracked slots, on every replica. */
export class WriteLog implements RowCache {
  readonly reportsChanges = true
  readonly #tables: Tables
  readonly #heads: SlotTable<Row & WriteLogHead>
  readonly #blocks: SlotTable<Row & { keys: string[] }>
  #tracked: readonly TrackedSlot[] | undefined
  /** The slots that the current entry may change. A seal takes effect only after its entry. */
  readonly #open = new Map<number, { readonly isSealed: boolean; readonly keys: Set<string> }>()
  /** The keys of the session rows that the current entry has changed, in any slot. */
  readonly #sessionKeys = new Set<string>()

  constructor(tables: Tables) {
    const { catalog } = tables
    const common = { version: 1, move: 'discarded', of: 'slot' } as const
    this.#tables = tables
    catalog.addGroupRows(trackedRow, this)
    this.#heads = new SlotTable<Row & WriteLogHead>(catalog, {
      ...common,
      name: headRows,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, id: 0, move: 0, capacity: 0, end: 0, count: 0 }),
      ...storedAs(
        struct({ id: uint(), move: uint(), capacity: uint(), end: uint(), count: uint() })
      )
    })
    this.#blocks = new SlotTable<Row & { keys: string[] }>(catalog, {
      ...common,
      name: blockRows,
      holds: 'internal',
      grantsAccess: false,
      extraBytes: row => 120 * row.keys.length,
      blank: key => ({ key, dirty: false, keys: [] }),
      ...storedAs(struct({ keys: list(text(hardLimits.rowKeyBytes)) }))
    })
  }

  tracked(rows: RowReader): readonly TrackedSlot[] {
    if (this.#tracked !== undefined) return this.#tracked
    const row = rows.get(trackedKey)
    this.#tracked = row === undefined ? [] : decodeStored(trackedRow, trackedKey, row)
    return this.#tracked
  }

  /** The slot's write log for this move, if it has one. It outlasts the move until the cleanup. */
  head(rows: RowReader, { slot, move }: TrackedSlot): Readonly<WriteLogHead> | undefined {
    const head = this.#heads.peek(rows, slot, `${slot}`)
    return head.id !== 0 && head.move === move ? head : undefined
  }

  /** Yields the keys at the positions [`from`, `to`). They must be among the last `capacity`. */
  *keys(rows: RowReader, slot: number, from: number, to: number): Generator<string, void> {
    const head = this.#heads.peek(rows, slot, `${slot}`)
    for (let position = from; position < to;) {
      const { keys } = this.#blocks.peek(rows, slot, blockId(slot, head, position))
      const first = position % keysPerBlock
      const count = Math.min(keysPerBlock - first, to - position)
      yield* keys.slice(first, first + count)
      position += count
    }
  }

  /**
   * Starts a slot's write log, unless it has one for this move or a later one.
   * @param id the index of the current entry.
   */
  start(rows: Rows, { slot, move }: TrackedSlot, id: number, capacity: number): void {
    const former = this.tracked(rows).find(other => other.slot === slot)
    if (former !== undefined && former.move >= move) return
    if (former !== undefined) this.stop(rows, former)
    const head = this.#heads.ofSlot(rows, slot, `${slot}`)
    this.#heads.touch(Object.assign(head, { id, move, capacity, end: 0, count: 0 }))
    this.#store(rows, [...this.tracked(rows), { slot, move }])
  }

  /** Ends a slot's write log. If the slot has left, its rows are deleted with the slot's others. */
  stop(rows: Rows, { slot, move }: TrackedSlot): void {
    const others = this.tracked(rows).filter(other => other.slot !== slot || other.move !== move)
    if (others.length === this.tracked(rows).length) return
    this.#store(rows, others)
    this.#open.delete(slot)
    if (this.#tables.ownership.state(rows, slot) === 'gone') return
    // Write the head first if this entry has started the log.
    this.#heads.flush(rows)
    const head = this.#heads.peek(rows, slot, `${slot}`)
    const used = Math.min(head.count, ringBlocks(head) * keysPerBlock)
    for (let position = 0; position < used; position += keysPerBlock) {
      const id = blockId(slot, head, position)
      this.#blocks.evict(id)
      rows.delete(slotRowKey(slot, blockRows, id))
    }
    this.#heads.evict(`${slot}`)
    rows.delete(head.key)
  }

  /** The slots that a change of this session concerns: its home, and those of its members here. */
  slotsOf(rows: RowReader, session: string): number[] {
    const { ownership, copies } = this.#tables
    const space = ownership.space(rows)
    const id = parseSession(session)
    const slot = slotOfKey(id.routingKey, space)
    const others =
      id.type === 'p2p'
        ? id.members.map(uid => slotOfKey(uid, space))
        : copies.slotsOf(rows, { slot, session })
    return [...new Set([slot, ...others])]
  }

  /** Called before an entry. Returns whether its writes must be passed to `note`. */
  beginEntry(rows: RowReader): boolean {
    for (const { slot } of this.tracked(rows)) {
      const state = this.#tables.ownership.state(rows, slot)
      if (state !== 'owned' && state !== 'sealed') continue
      this.#open.set(slot, { isSealed: state === 'sealed', keys: new Set() })
    }
    return this.#open.size > 0
  }

  /** Records that the current entry has written or deleted a row. */
  readonly note = (key: string): void => {
    if (key >= groupPrefix) return
    const { slot, kind } = slotRowName(key)
    const { move } = this.#tables.catalog.slotRows(kind).kind
    const open = this.#open.get(slot)
    // Messages and derived rows change only together with their session's row.
    if (move === 'session') this.#sessionKeys.add(key)
    else if (isCopied(move) && open?.isSealed === false) open.keys.add(key)
  }

  /** Logs the noted keys. Called after the entry's other rows are flushed. */
  endEntry(rows: RowReader): void {
    for (const key of this.#sessionKeys) {
      for (const slot of this.slotsOf(rows, slotRowName(key).id)) {
        this.#open.get(slot)?.keys.add(key)
      }
    }
    for (const [slot, { isSealed, keys }] of this.#open) {
      if (keys.size > 0) this.#append(rows, slot, keys, isSealed)
    }
    this.#sessionKeys.clear()
    this.#open.clear()
  }

  flush(): void {}

  reset(): void {
    this.#tracked = undefined
    this.#sessionKeys.clear()
    this.#open.clear()
  }

  #append(rows: RowReader, slot: number, keys: Iterable<string>, isSealed: boolean): void {
    const head = this.#heads.ofSlot(rows, slot, `${slot}`)
    this.#heads.touch(head)
    for (const key of keys) {
      // Keep the changes that the new set still needs. It finds the other sessions later.
      if (isSealed && head.count - head.end >= head.capacity / 2) return
      const isFirst = head.count % keysPerBlock === 0
      const id = blockId(slot, head, head.count)
      const block = this.#blocks.ofSlot(isFirst ? noRows : rows, slot, id)
      if (isFirst) block.keys = []
      block.keys.push(key)
      this.#blocks.touch(block)
      head.count++
      if (!isSealed) head.end = head.count
    }
  }

  #store(rows: Rows, tracked: TrackedSlot[]): void {
    this.#tracked = tracked
    if (tracked.length === 0) rows.delete(trackedKey)
    else rows.put(trackedKey, encodeRow(trackedRow, tracked))
  }
}

/** The ring has a spare block, because the first key of a block discards the block's old keys. */
const ringBlocks = ({ capacity }: WriteLogHead): number => Math.ceil(capacity / keysPerBlock) + 1

const blockId = (slot: number, head: WriteLogHead, position: number): string =>
  `${slot}/${Math.floor(position / keysPerBlock) % ringBlocks(head)}`
