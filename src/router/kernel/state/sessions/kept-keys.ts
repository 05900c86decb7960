/*
 * Keeps the idempotency keys that applications choose, for a limited time. `Dedup` remembers only a
 * sender's last 255 keys, which is too few for a queue consumer that replays its backlog.
 *
 * The keys of one sender in one session form a tree of small *buckets*. A key goes into the first
 * bucket with room on its path, and each level of the path takes one more hex digit of the key's
 * id. Most senders thus need a single row, 100,000 keys need four levels, and no choice of ids can
 * make a row large. The root also stores the number of keys and the depth of the tree.
 *
 * An index orders the set's buckets by their oldest key, so `keyExpiry` visits only those that are
 * due. Buckets move with their slot, and the index is updated to match.
 *
 * A sender's *retry ids* form a second tree, with an index of its own. They expire after minutes,
 * and have no quota.
 *
 * Invariants:
 * - Only `expire` removes a key. Retention, recalls and other keys never do.
 * - A bucket has exactly one index row while it has keys.
 */

import {
  ByteReader,
  id48,
  list,
  optional,
  struct,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import { escapeUid } from '@ringset/protocol'
import type { Rows } from '@ringset/raft'
import { rowContent } from '@ringset/raft'
import { groupPrefix, slotRowName, sortable } from '../rows/row-keys.ts'
import type { Row, RowCatalog } from '../rows/row-kind.ts'
import { rowOwners } from '../rows/row-owners.ts'
import { type RowReader, SlotTable } from '../rows/row-table.ts'
import type { SessionRef } from './timelines.ts'

const bucketKeysMax = 64

const bucketFields = struct({
  /** Set only in the root bucket: the number of keys in the tree, and the tree's depth. */
  count: uint(),
  depth: uint(),
  /**
   * The keys, in arrival order. Only a group change has a `digest`, since it may store no message.
   */
  keys: list(struct({ id: uint(), msgid: uint(), atMs: uint(), digest: optional(id48()) }))
})
type Bucket = ValueOf<typeof bucketFields>
type KeptKey = Bucket['keys'][number]

const bucketRows = { name: 'kept-keys', version: 1, holds: 'numbers', grantsAccess: false } as const
const indexRows = {
  name: 'key-expiry',
  version: 1,
  holds: 'internal',
  grantsAccess: false
} as const
const indexPrefix = `${groupPrefix}/${indexRows.name}/`

/** In a command, this value of `keysMax` says that the id is a retry id. */
export const retryIdsMax = 2 ** 32
/** No uid contains it. */
const retryMark = '\0'

/** The name of the tree that has an id of this sender. */
export const keyHolder = (uid: string, keysMax: number | undefined): string =>
  keysMax === retryIdsMax ? uid + retryMark : uid

export type KeyKind = 'key' | 'retryId'

/** The index rows of buckets whose oldest key is from before `atMs` sort below this key. */
export const keyIndexAt = (kind: KeyKind, atMs: number): string =>
  `${indexPrefix}${kind === 'key' ? '' : '~'}${sortable(atMs)}/`

/** The id of the bucket that an index row refers to. */
export const bucketOfIndex = (key: string): string =>
  key.slice(key.indexOf('/', indexPrefix.length) + 1)

/** See the top of this file. The id of a bucket is `<session>/<escaped holder>/<path>`. */
export class KeptKeys {
  readonly #buckets: SlotTable<Row & Bucket>

  constructor(catalog: RowCatalog) {
    catalog.addGroupRows(indexRows)
    this.#buckets = new SlotTable<Row & Bucket>(catalog, {
      ...bucketRows,
      move: 'copied',
      of: rowOwners.session,
      onReplace: (rows, key, row) =>
        reindex(rows, slotRowName(key).id, oldestIn(rows.get(key)), oldestIn(row)),
      extraBytes: row => 80 * row.keys.length,
      blank: key => ({ key, dirty: false, count: 0, depth: 0, keys: [] }),
      read: (row, reader) => Object.assign(row, bucketFields.read(reader)),
      write: (row, writer) => row.count + row.keys.length > 0 && bucketFields.write(writer, row)
    })
  }

  /** The number of keys that a sender has in a session. */
  count(rows: RowReader, at: SessionRef, holder: string): number {
    return this.#buckets.ofSlot(rows, at.slot, rootOf(at, holder)).count
  }

  /** The msgid of the message with this key; undefined if the key is unknown. */
  find(rows: RowReader, at: SessionRef, holder: string, id: number): number | undefined {
    return this.get(rows, at, holder, id)?.msgid
  }

  get(rows: RowReader, at: SessionRef, holder: string, id: number): KeptKey | undefined {
    const rootId = rootOf(at, holder)
    const { depth } = this.#buckets.ofSlot(rows, at.slot, rootId)
    for (let level = 0; level <= depth; level++) {
      const { keys } = this.#buckets.ofSlot(rows, at.slot, rootId + pathOf(id, level))
      const found = keys.find(key => key.id === id)
      if (found !== undefined) return found
    }
    return undefined
  }

  /** Adds a key, which must not be present yet. */
  add(rows: Rows, at: SessionRef, holder: string, key: KeptKey): void {
    const rootId = rootOf(at, holder)
    const root = this.#buckets.ofSlot(rows, at.slot, rootId)
    let level = 0
    let bucket = root
    while (bucket.keys.length === bucketKeysMax) {
      bucket = this.#buckets.ofSlot(rows, at.slot, rootId + pathOf(key.id, ++level))
    }
    if (bucket.keys.push(key) === 1) reindex(rows, rootId + pathOf(key.id, level), undefined, key)
    root.count++
    root.depth = Math.max(root.depth, level)
    this.#buckets.touch(bucket)
    this.#buckets.touch(root)
  }

  /** Removes the keys of a bucket that were added before `beforeMs`. */
  expire(rows: Rows, slot: number, bucketId: string, beforeMs: number): void {
    const bucket = this.#buckets.ofSlot(rows, slot, bucketId)
    const kept = bucket.keys.filter(({ atMs }) => atMs >= beforeMs)
    if (kept.length === bucket.keys.length) return
    const root = this.#buckets.ofSlot(rows, slot, bucketId.slice(0, bucketId.lastIndexOf('/') + 1))
    reindex(rows, bucketId, bucket.keys[0], kept[0])
    root.count -= bucket.keys.length - kept.length
    if (root.count === 0) root.depth = 0
    bucket.keys = kept
    this.#buckets.touch(bucket)
    this.#buckets.touch(root)
  }
}

const rootOf = ({ session }: SessionRef, holder: string): string =>
  `${session}/${escapeUid(holder)}/`

const pathOf = (id: number, level: number): string =>
  level === 0 ? '' : id.toString(16).slice(-level)

function oldestIn(stored: Buffer | undefined): KeptKey | undefined {
  return stored && bucketFields.read(new ByteReader(rowContent(bucketRows, stored))).keys[0]
}

/** Moves the index row of a bucket whose oldest key has changed. */
function reindex(rows: Rows, bucketId: string, before?: KeptKey, after?: KeptKey): void {
  const kind = bucketId.includes(retryMark) ? 'retryId' : 'key'
  if (before) rows.delete(keyIndexAt(kind, before.atMs) + bucketId)
  if (after) rows.put(keyIndexAt(kind, after.atMs) + bucketId, Buffer.of(indexRows.version))
}
