import { assert } from '@ringset/base'
import { SmallMap } from '@ringset/base/collections'
import { list, struct, u16, uint } from '@ringset/base/encoding'
import { name, session } from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { decodeStored, encodeRow, readStored } from '@ringset/raft'
import { groupPrefix } from './rows/row-keys.ts'
import { type Row, type RowCache, type RowCatalog, storedAs } from './rows/row-kind.ts'
import { type RowReader, SetWideTable } from './rows/row-table.ts'

/**
 * The sending side of a channel. Positions count 1, 2, 3 …; an item refers to a message, which
 * stays in its timeline.
 */
export interface OutboxRow extends Row {
  readonly targetSet: string
  last: number
  /** Everything up to this position is applied at the target and trimmed here. */
  acked: number
  /** First position of the oldest remaining block: it contains position `acked + 1`. */
  firstBlock: number
}

export interface OutboxItem {
  readonly slot: number
  readonly session: string
  /** The item's msgid, or 0 if the item carries only the cursors of the session's members. */
  readonly msgid: number
}

interface InboxRow extends Row {
  /** Items of the source set up to this position have been applied. */
  applied: number
}

interface NamesRow extends Row {
  names: string[]
}

const blockRows = {
  name: 'outbox-block',
  version: 1,
  holds: 'content',
  grantsAccess: false,
  codec: list(struct({ slot: u16(), session, msgid: uint() }))
} as const

/**
 * Channels to and from other sets. All items that one entry adds to an outbox form one block,
 * stored under its first position, so that a burst costs one row per target set. Acknowledged
 * blocks are deleted from the front.
 */
export class Channels implements RowCache {
  readonly #outboxes: SetWideTable<OutboxRow>
  readonly #inboxes: SetWideTable<InboxRow>
  /** For each source set, the `channelEpoch` that its inbox position belongs to. */
  readonly #inboxEpochs: SetWideTable<Row & { epoch: number }>
  readonly #targets: SetWideTable<NamesRow>
  /** Items that the current entry adds, per target set. */
  readonly #adding = new SmallMap<string, { targetSet: string; items: OutboxItem[] }>()

  constructor(catalog: RowCatalog) {
    catalog.addGroupRows(blockRows, this)
    this.#outboxes = new SetWideTable<OutboxRow>(catalog, {
      name: 'outbox',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({
        key,
        dirty: false,
        targetSet: key.slice(`${groupPrefix}/outbox/`.length),
        last: 0,
        acked: 0,
        firstBlock: 1
      }),
      ...storedAs(struct({ last: uint(), acked: uint(), firstBlock: uint() }))
    })
    this.#inboxes = new SetWideTable<InboxRow>(catalog, {
      name: 'inbox',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, applied: 0 }),
      ...storedAs(struct({ applied: uint() }))
    })
    this.#inboxEpochs = new SetWideTable<Row & { epoch: number }>(catalog, {
      name: 'inbox-epoch',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, epoch: 0 }),
      ...storedAs(struct({ epoch: uint() }))
    })
    this.#targets = new SetWideTable<NamesRow>(catalog, {
      name: 'targets',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, names: [] }),
      ...storedAs(struct({ names: list(name) }))
    })
  }

  /** Sets to which this group ever sent items. */
  targetSets(rows: RowReader): readonly string[] {
    return this.#targets.ofGroup(rows).names
  }

  outbox(rows: RowReader, targetSet: string): OutboxRow {
    return this.#outboxes.ofGroup(rows, targetSet)
  }

  /** Appends to the outbox; returns the item's position. */
  push(rows: RowReader, targetSet: string, item: OutboxItem): number {
    const outbox = this.outbox(rows, targetSet)
    const adding = this.#adding.get(targetSet)
    if (adding === undefined) this.#adding.set(targetSet, { targetSet, items: [item] })
    else adding.items.push(item)
    if (outbox.last === 0) {
      const names = this.#targets.ofGroup(rows)
      names.names.push(targetSet)
      this.#targets.touch(names)
    }
    this.#outboxes.touch(outbox)
    return ++outbox.last
  }

  /** The block whose first position is `first`; only blocks from `firstBlock` on exist. */
  block(rows: RowReader, targetSet: string, first: number): OutboxItem[] {
    const key = blockKey(targetSet, first)
    const bytes = rows.get(key)
    assert(bytes !== undefined, 'an unacknowledged outbox block exists', { key })
    const items = decodeStored(blockRows, key, bytes)
    assert(items.length > 0, 'an outbox block has items', { key })
    return items
  }

  /** Deletes the blocks that are fully acknowledged, now that the target has reached `position`. */
  acknowledge(rows: Rows, targetSet: string, position: number): void {
    const outbox = this.outbox(rows, targetSet)
    // Exclude the items that the current entry adds. They are not in a row yet, and cannot have
    // been sent.
    const upTo = Math.min(position, outbox.last - (this.#adding.get(targetSet)?.items.length ?? 0))
    if (upTo <= outbox.acked) return
    while (outbox.firstBlock <= upTo) {
      const key = blockKey(targetSet, outbox.firstBlock)
      const bytes = rows.get(key)
      // The block may be missing if a lost set's last replica is damaged. In that case, advance one
      // position at a time to find the next block.
      const next = outbox.firstBlock + (bytes === undefined ? 1 : itemCountOf(key, bytes))
      if (next - 1 > upTo) break
      rows.delete(key)
      outbox.firstBlock = next
    }
    outbox.acked = upTo
    this.#outboxes.touch(outbox)
  }

  /** Position up to which the items of `sourceSet` are applied here. */
  applied(rows: RowReader, sourceSet: string): number {
    return this.#inboxes.ofGroup(rows, sourceSet).applied
  }

  setApplied(rows: RowReader, sourceSet: string, position: number): void {
    const inbox = this.#inboxes.ofGroup(rows, sourceSet)
    inbox.applied = position
    this.#inboxes.touch(inbox)
  }

  inboxEpoch(rows: RowReader, sourceSet: string): number {
    return this.#inboxEpochs.ofGroup(rows, sourceSet).epoch
  }

  /** Restarts the channel from `sourceSet` after `position`. Takes effect only once per epoch. */
  restartInbox(rows: RowReader, sourceSet: string, epoch: number, position: number): void {
    const row = this.#inboxEpochs.ofGroup(rows, sourceSet)
    if (row.epoch === epoch) return
    this.#inboxEpochs.touch(Object.assign(row, { epoch }))
    this.setApplied(rows, sourceSet, position)
  }

  flush(rows: Rows): void {
    if (this.#adding.size === 0) return
    for (const { targetSet, items } of this.#adding.values()) {
      const first = this.outbox(rows, targetSet).last - items.length + 1
      rows.put(blockKey(targetSet, first), encodeRow(blockRows, items))
    }
    this.#adding.clear()
  }

  reset(): void {
    this.#adding.clear()
  }
}

const blockKey = (targetSet: string, first: number): string =>
  `${groupPrefix}/${blockRows.name}/${targetSet}/${first}`

function itemCountOf(key: string, block: Buffer): number {
  const count = readStored(blockRows, key, block, reader => reader.varint())
  assert(count > 0, 'an outbox block has items', { key })
  return count
}
