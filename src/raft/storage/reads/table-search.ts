import { RingsetError } from '@ringset/base'
import { ByteReader, platformBytes } from '@ringset/base/encoding'
import {
  compressedBlock,
  type Extent,
  readBlock,
  readBlocks,
  readFrame,
  readHandle,
  type TableRead,
  valueType
} from '../recovery/level-table.ts'
import { keySuffixBytes, type LiveTable, type PlacedTable } from '../recovery/manifest-edit.ts'

/*
 * Finds one key in one LevelDB table. The formats are those of `doc/table_format.md`,
 * `table/block_builder.cc`, `table/filter_block.cc` and `util/bloom.cc` of LevelDB.
 */

/** One write of a key. */
export interface Version {
  /** The write's sequence number. LevelDB numbers all writes of a database. */
  readonly sequence: number
  /** Undefined for a deletion. */
  readonly value: Buffer | undefined
}

const filterName = 'filter.leveldb.BuiltinBloomFilter2'
const hashSeed = 0xbc9f1d34
const hashFactor = 0xc6a4a793
/**
 * The maximum probe count in a Bloom filter. LevelDB reserves higher values for other kinds of
 * filters.
 */
const probesMax = 30

/** The key hash used by LevelDB's Bloom filters, as a signed 32-bit integer. */
export function hashOf(key: Buffer, length = key.length): number {
  let hash = hashSeed ^ Math.imul(length, hashFactor)
  for (let at = 0; at < length; at += 4) {
    const end = Math.min(at + 4, length)
    let word = 0
    for (let i = end - 1; i >= at; i--) word = (word << 8) | key[i]!
    hash = Math.imul(hash + word, hashFactor)
    hash ^= hash >>> (end - at === 4 ? 16 : 24)
  }
  return hash
}

/**
 * Compares `bytes[from … to)` and a key as LevelDB does. A loop is faster than a native call.
 * @param skipped the number of leading key bytes to ignore.
 */
export function compareTo(
  key: Buffer,
  bytes: Buffer,
  from = 0,
  to = bytes.length,
  skipped = 0
): number {
  const length = Math.min(key.length - skipped, to - from)
  for (let i = 0; i < length; i++) {
    const difference = bytes[from + i]! - key[skipped + i]!
    if (difference !== 0) return difference
  }
  return to - from - (key.length - skipped)
}

/** The index and the Bloom filters of a table. They take about 2% of its size. */
export class TableIndex {
  /** For each data block, a key at or after the block's last key, without the common prefix. */
  readonly #keys: Buffer
  /** The start offset of each key, followed by the end offset of the last key. */
  readonly #keyStarts: Uint32Array
  /** The file offset of each block, followed by the end offset of the last block. */
  readonly #blockStarts: Uint32Array
  readonly #sharedBytes: number
  /**
   * The filter block: the filters, their offsets (u32 each), the offset of that array (u32), and a
   * shift (u8).
   */
  readonly #filters: Buffer
  readonly #filterOffsetsAt: number

  constructor(table: PlacedTable, index: Buffer, filters: Buffer) {
    const { smallest, largest } = table
    let shared = 0
    while (shared < smallest.length && smallest[shared] === largest[shared]) shared++
    // In an index, each entry has its complete key.
    const count = index.readUInt32LE(index.length - 4)
    const keys = Buffer.allocUnsafe(index.length)
    const keyStarts = new Uint32Array(count + 1)
    const blockStarts = new Uint32Array(count + 1)
    const entries = new ByteReader(index)
    for (let block = 0, at = 0; block < count; block++) {
      if (entries.varint() !== 0) throw unsupported(table)
      const keyBytes = entries.varint()
      entries.varint()
      const from = entries.skip(keyBytes)
      for (let i = shared; i < keyBytes - keySuffixBytes; i++) keys[at++] = index[from + i]!
      const { offset, sizeBytes } = readHandle(entries)
      if (offset !== blockStarts[block]) throw unsupported(table)
      keyStarts[block + 1] = at
      blockStarts[block + 1] = offset + sizeBytes
    }
    this.#keys = platformBytes.own(keys.subarray(0, keyStarts[count]))
    this.#keyStarts = keyStarts
    this.#blockStarts = blockStarts
    this.#sharedBytes = shared
    this.#filters = platformBytes.own(filters)
    this.#filterOffsetsAt = filters.readUInt32LE(filters.length - 5)
  }

  get sizeBytes(): number {
    return this.#keys.length + 2 * this.#keyStarts.byteLength + this.#filters.length
  }

  /**
   * The only block that can have a key's newest version. Undefined if the table lacks the key,
   * which the filters detect 99% of the time.
   * @param key the key to find, which must be within the table's key range.
   */
  blockOf(key: Buffer, hash: number): Extent | undefined {
    const block = this.blockAt(key)
    return this.#mayHave(this.#blockStarts[block]!, hash) ? this.#extentOf(block) : undefined
  }

  get blockCount(): number {
    return this.#blockStarts.length - 1
  }

  /** The extents of the blocks from number `first` on, until they have `sizeBytes`. */
  extentsFrom(first: number, sizeBytes: number): Extent[] {
    const extents: Extent[] = []
    const end = this.#blockStarts[first]! + sizeBytes
    for (let block = first; block < this.blockCount && this.#blockStarts[block]! < end; block++) {
      extents.push(this.#extentOf(block))
    }
    return extents
  }

  /** The number of the block in which a search for a key of the table's key range begins. */
  blockAt(key: Buffer): number {
    const starts = this.#keyStarts
    // The last block covers all keys after the previous block. Its index key may be truncated.
    let low = 0
    let high = starts.length - 2
    while (low < high) {
      const middle = (low + high) >>> 1
      const order = compareTo(
        key,
        this.#keys,
        starts[middle],
        starts[middle + 1],
        this.#sharedBytes
      )
      if (order < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  #extentOf(block: number): Extent {
    const offset = this.#blockStarts[block]!
    return { offset, sizeBytes: this.#blockStarts[block + 1]! - offset }
  }

  #mayHave(blockOffset: number, hash: number): boolean {
    const filters = this.#filters
    const at = this.#filterOffsetsAt + 4 * (blockOffset >>> filters[filters.length - 1]!)
    if (at >= filters.length - 5) return true
    // A filter consists of its bit array followed by the probe count (u8).
    const from = filters.readUInt32LE(at)
    const to = filters.readUInt32LE(at + 4) - 1
    if (to <= from || filters[to]! > probesMax) return true
    const step = (hash >>> 17) | (hash << 15)
    for (let probe = 0; probe < filters[to]!; probe++) {
      const bit = ((hash + Math.imul(probe, step)) >>> 0) % (8 * (to - from))
      if ((filters[from + (bit >>> 3)]! & (1 << (bit & 7))) === 0) return false
    }
    return true
  }
}

/** Throws DATA_DAMAGED, and UNSUPPORTED for a table that ringset would not have written. */
export function* readIndex(table: PlacedTable): TableRead<TableIndex> {
  const { index, others } = yield* readFrame(table)
  const filters = others.get(filterName)
  if (filters === undefined || index === compressedBlock) throw unsupported(table)
  // Copy the block, because the next read may overwrite it.
  return new TableIndex(table, Buffer.from(index), yield* readBlock(table, filters))
}

/** The newest version of a key in a data block. Throws the same errors as `readIndex`. */
export function* readVersion(
  table: LiveTable,
  extent: Extent,
  key: Buffer
): TableRead<Version | undefined> {
  return versionIn(yield* readDataBlock(table, extent), key)
}

/** The next read may overwrite the result. Throws the same errors as `readIndex`. */
export function* readDataBlock(table: LiveTable, extent: Extent): TableRead<Buffer> {
  const block = yield* readBlock(table, extent)
  if (block === compressedBlock) throw unsupported(table)
  return block
}

/** Like `readDataBlock`, for consecutive blocks. See `readBlocks`. */
export function* readDataBlocks(
  table: LiveTable,
  extents: readonly Extent[]
): TableRead<Iterator<Buffer>> {
  return (yield* readBlocks(table, extents)).map(block => {
    if (block === compressedBlock) throw unsupported(table)
    return block
  })
}

/** Like `readVersion`, in a block that has been read. */
export function versionIn(block: Buffer, key: Buffer): Version | undefined {
  if (!seek(block, key) || compareTo(key, entryKey, 0, entryKeyEnd) !== 0) return undefined
  const sequence = entryKey.readUIntLE(entryKeyEnd + 1, 6)
  if (entryKey[entryKeyEnd] !== valueType) return { sequence, value: undefined }
  // Copy the value, because a view would keep the whole block in memory.
  return { sequence, value: Buffer.from(reader.raw(reader.remaining)) }
}

/** The entry that `seek` has found: its key, where the suffix of the key begins, and its value. */
let entryKey = Buffer.allocUnsafeSlow(1_024)
let entryKeyEnd = 0
const reader = new ByteReader(entryKey)

/**
 * Finds a block's first entry whose key is at or after `key`. A key's versions are sorted newest
 * first. See `entriesOf` in level-table.ts for the layout.
 */
function seek(block: Buffer, key: Buffer): boolean {
  const restarts = block.readUInt32LE(block.length - 4)
  const entriesEnd = block.length - 4 * (restarts + 1)
  let low = 0
  let high = restarts - 1
  while (low < high) {
    const middle = (low + high + 1) >>> 1
    reader.over(block, block.readUInt32LE(entriesEnd + 4 * middle), entriesEnd).varint()
    const keyBytes = reader.varint() - keySuffixBytes
    reader.varint()
    if (compareTo(key, block, reader.position, reader.position + keyBytes) < 0) low = middle
    else high = middle - 1
  }
  reader.over(block, block.readUInt32LE(entriesEnd + 4 * low), entriesEnd)
  while (reader.remaining > 0) {
    const sharedBytes = reader.varint()
    const restBytes = reader.varint()
    const valueBytes = reader.varint()
    const keyBytes = sharedBytes + restBytes
    if (keyBytes > entryKey.length) entryKey = Buffer.concat([entryKey], keyBytes)
    const rest = reader.skip(restBytes)
    for (let i = 0; i < restBytes; i++) entryKey[sharedBytes + i] = block[rest + i]!
    entryKeyEnd = keyBytes - keySuffixBytes
    const value = reader.skip(valueBytes)
    if (compareTo(key, entryKey, 0, entryKeyEnd) < 0) continue
    reader.over(block, value, value + valueBytes)
    return true
  }
  return false
}

function unsupported({ path }: LiveTable): RingsetError {
  return new RingsetError('UNSUPPORTED', `${path} is in an unsupported format`)
}
