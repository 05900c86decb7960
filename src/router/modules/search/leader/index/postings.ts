/*
 * An immutable inverted index over a few thousand texts, in one buffer:
 *
 * 1. The directory: for each bucket of keys, the bit offset at which it begins, and then the end.
 * 2. The documents, in the order of results, in columns of fixed width.
 * 3. The buckets. Each key has its low bits, its number of documents, and their gaps as Rice codes.
 *    A list is padded to a size that follows from its length, so that a look-up can skip it.
 *
 * A look-up reads two small ranges, so the buffer need not be in memory.
 */

import { compare, keyBits, type SearchPosition } from '@ringset/protocol/features'
import { BitReader, BitWriter, log2, paddingBytes } from './bits.ts'

/** One version of a message's text. Its position is that of the message. */
export interface Document extends SearchPosition {
  /** The msgid of the edit that has this text, or else the message's own. */
  readonly version: number
  /** For a withheld text, the `viewerBit` of its sender. Otherwise 0. */
  readonly onlyFor: number
}

/** Consecutive messages of a session. */
export interface Range {
  readonly session: string
  readonly from: number
  readonly to: number
}

export interface NewDocument extends Document {
  /** The index of the range that contains `version`. */
  readonly range: number
  /** The document's part of the list of all keys. */
  readonly keysFrom: number
  readonly keysTo: number
}

/** What a reader must know besides the bytes and the ranges. */
export interface Layout {
  readonly count: number
  readonly oldestMs: number
  readonly newestMs: number
  readonly bucketBits: number
  /** The bytes in each of the `columns`. */
  readonly widths: readonly number[]
}

/** Returns a part of the buffer. */
export type ReadBytes = (offset: number, length: number) => Buffer

const keysPerBucket = 64
const radixBits = keyBits / 2
const digitMask = 2 ** radixBits - 1
/** The postings, documents and digits that one step handles, in about 0.1 ms. */
const postingsPerStep = 16_384
const documentsPerStep = 512
const digitsPerStep = 256

const columns: readonly ((document: NewDocument, range: Range, newestMs: number) => number)[] = [
  ({ atMs }, _, newestMs) => newestMs - atMs,
  ({ range }) => range,
  ({ version, onlyFor }, { to }) => 4 * (to - version) + onlyFor,
  ({ version, msgid }) => version - msgid
]

const directoryBytes = ({ bucketBits }: Layout): number => 4 * (2 ** bucketBits + 1)
const rowBytes = ({ widths }: Layout): number => widths.reduce((sum, width) => sum + width)
const riceBits = (length: number, count: number): number => log2(Math.floor(count / length))

/** The most bits that a list can take, since its gaps add up to less than `count`. */
function listBits(length: number, count: number): number {
  const bits = riceBits(length, count)
  return length * (bits + 1) + ((count - 1) >>> bits)
}

/** The lists of all keys, in ascending order of the keys. */
interface Lists {
  readonly keys: number[]
  /** Where each list ends in `numbers`. */
  readonly ends: number[]
  readonly numbers: Int32Array
}

/** Calls `work` for consecutive parts of `size` items, and yields between them. */
function* inSteps(size: number, perStep: number, work: (from: number, to: number) => void) {
  for (let from = 0; from < size; from += perStep) {
    if (from > 0) yield
    work(from, Math.min(from + perStep, size))
  }
}

/** Encodes at most 65,536 documents, and sorts the array. */
export function* encodePostings(
  documents: NewDocument[],
  allKeys: ArrayLike<number>,
  ranges: readonly Range[]
): Generator<undefined, { layout: Layout; bytes: Buffer }> {
  documents.sort(compare)
  const count = documents.length
  const { keys, ends, numbers } = yield* listsOf(documents, allKeys)
  let bits = 0
  const bucketBits = Math.max(log2(Math.ceil(ends.length / keysPerBucket)), 2)
  const lowBits = keyBits - bucketBits
  yield* inSteps(ends.length, postingsPerStep, (from, to) => {
    for (let i = from; i < to; i++) {
      const length = ends[i]! - (i === 0 ? 0 : ends[i - 1]!)
      bits += lowBits + 2 * log2(length) + 1 + listBits(length, count)
    }
  })
  const layout = yield* layoutOf(documents, ranges, bucketBits)
  const listsAt = directoryBytes(layout) + count * rowBytes(layout)
  const bytes = Buffer.alloc(listsAt + Math.ceil(bits / 8) + paddingBytes)
  yield* writeDocuments(bytes, layout, documents, ranges)
  const writer = new BitWriter(bytes, 8 * listsAt)
  let bucket = 0
  yield* inSteps(ends.length, documentsPerStep, (from, to) => {
    for (let i = from; i < to; i++) {
      const start = i === 0 ? 0 : ends[i - 1]!
      while (bucket <= keys[i]! >>> lowBits) bytes.writeUInt32LE(writer.position, 4 * bucket++)
      writer.fixed(keys[i]!, lowBits)
      writeList(writer, numbers, start, ends[i]!, count)
    }
  })
  while (bucket <= 2 ** bucketBits) bytes.writeUInt32LE(writer.position, 4 * bucket++)
  return { layout, bytes }
}

/**
 * Inverts the documents with a radix sort in two passes. It is stable, so each list is ascending.
 * An item has a document's number, and the half of the key that its place does not imply.
 */
function* listsOf(
  documents: readonly NewDocument[],
  allKeys: ArrayLike<number>
): Generator<undefined, Lists> {
  const [lowEnds, highEnds] = yield* digitStarts(allKeys)
  const [byLow, items] = [new Int32Array(allKeys.length), new Int32Array(allKeys.length)]
  yield* inSteps(documents.length, documentsPerStep, (from, to) => {
    for (let number = from; number < to; number++) {
      const { keysFrom, keysTo } = documents[number]!
      for (let i = keysFrom; i < keysTo; i++) {
        const key = allKeys[i]!
        byLow[lowEnds[key & digitMask]!++] = ((key >>> radixBits) << 16) | number
      }
    }
  })
  yield* inSteps(digitMask + 1, digitsPerStep, (from, to) => {
    for (let low = from, i = from === 0 ? 0 : lowEnds[from - 1]!; low < to; low++) {
      for (const end = lowEnds[low]!; i < end; i++) {
        items[highEnds[byLow[i]! >>> 16]!++] = (low << 16) | (byLow[i]! & 0xffff)
      }
    }
  })
  const lists: Lists = { keys: [], ends: [], numbers: byLow }
  yield* inSteps(digitMask + 1, digitsPerStep, (from, to) => {
    let size = lists.ends.at(-1) ?? 0
    for (let high = from, i = from === 0 ? 0 : highEnds[from - 1]!; high < to; high++) {
      for (const end = highEnds[high]!; i < end; lists.ends.push(size)) {
        const low = items[i]! >>> 16
        lists.keys.push((high << radixBits) | low)
        for (let previous = -1; i < end && items[i]! >>> 16 === low; previous = items[i++]!) {
          if (items[i] !== previous) lists.numbers[size++] = items[i]! & 0xffff
        }
      }
    }
  })
  return lists
}

/** For the low and the high half of the keys, where the items with each value begin. */
function* digitStarts(keys: ArrayLike<number>): Generator<undefined, [Int32Array, Int32Array]> {
  const [low, high] = [new Int32Array(digitMask + 2), new Int32Array(digitMask + 2)]
  yield* inSteps(keys.length, postingsPerStep, (from, to) => {
    for (let i = from; i < to; i++) {
      low[(keys[i]! & digitMask) + 1]!++
      high[(keys[i]! >>> radixBits) + 1]!++
    }
  })
  for (let digit = 0; digit < digitMask; digit++) {
    low[digit + 1]! += low[digit]!
    high[digit + 1]! += high[digit]!
  }
  return [low, high]
}

function* layoutOf(
  documents: readonly NewDocument[],
  ranges: readonly Range[],
  bucketBits: number
): Generator<undefined, Layout> {
  const newestMs = documents[0]?.atMs ?? 0
  const widths = columns.map(() => 0)
  yield* inSteps(documents.length, documentsPerStep, (from, to) => {
    for (const [column, cellOf] of columns.entries()) {
      let most = 0
      for (let i = from; i < to; i++) {
        most = Math.max(most, cellOf(documents[i]!, ranges[documents[i]!.range]!, newestMs))
      }
      while (most >= 256 ** widths[column]!) widths[column]!++
    }
  })
  const oldestMs = documents.at(-1)?.atMs ?? 0
  return { count: documents.length, oldestMs, newestMs, bucketBits, widths }
}

function writeDocuments(
  bytes: Buffer,
  layout: Layout,
  documents: readonly NewDocument[],
  ranges: readonly Range[]
): Generator<undefined, void> {
  let at = directoryBytes(layout)
  return inSteps(documents.length, documentsPerStep, (from, to) => {
    for (let i = from; i < to; i++) {
      for (let column = 0; column < columns.length; column++) {
        let rest = columns[column]!(documents[i]!, ranges[documents[i]!.range]!, layout.newestMs)
        for (let left = layout.widths[column]!; left > 0; left--) {
          bytes[at++] = rest % 256
          rest = Math.floor(rest / 256)
        }
      }
    }
  })
}

function writeList(
  writer: BitWriter,
  numbers: Int32Array,
  from: number,
  to: number,
  count: number
): void {
  writer.gamma(to - from)
  const end = writer.position + listBits(to - from, count)
  const bits = riceBits(to - from, count)
  for (let i = from, next = 0; i < to; next = numbers[i++]! + 1) {
    writer.rice(numbers[i]! - next, bits)
  }
  writer.position = end
}

/** A key's list, positioned at its first gap. */
interface List {
  readonly length: number
  readonly reader: BitReader
}

/** Queries encoded postings. Its methods throw what `read` throws. */
export class Postings {
  readonly layout: Layout
  readonly #ranges: readonly Range[]
  readonly #read: ReadBytes

  constructor(layout: Layout, ranges: readonly Range[], read: ReadBytes) {
    this.layout = layout
    this.#ranges = ranges
    this.#read = read
  }

  /** Returns the numbers of the documents that have all the keys, ascending. */
  withAll(keys: readonly number[]): number[] {
    const lists: List[] = []
    for (const key of keys) {
      const list = this.#listOf(key)
      if (list === undefined) return []
      lists.push(list)
    }
    let found: number[] | undefined
    for (const list of lists.sort((a, b) => a.length - b.length)) found = this.#decode(list, found)
    return found ?? []
  }

  document(number: number): Document {
    const { layout } = this
    const sizeBytes = rowBytes(layout)
    const row = this.#read(directoryBytes(layout) + number * sizeBytes, sizeBytes)
    let end = 0
    const [ageMs, range, offset, editedAfter] = layout.widths.map(width => {
      let value = 0
      end += width
      for (let i = 1; i <= width; i++) value = 256 * value + row[end - i]!
      return value
    }) as [number, number, number, number]
    const { session, to } = this.#ranges[range]!
    const version = to - Math.floor(offset / 4)
    const atMs = layout.newestMs - ageMs
    return { atMs, session, msgid: version - editedAfter, version, onlyFor: offset % 4 }
  }

  #listOf(key: number): List | undefined {
    const { bucketBits, count } = this.layout
    const lowBits = keyBits - bucketBits
    const bounds = this.#read(4 * (key >>> lowBits), 8)
    const [from, to] = [bounds.readUInt32LE(0), bounds.readUInt32LE(4)]
    if (from === to) return undefined
    const offset = from >>> 3
    const bytes = this.#read(offset, Math.ceil(to / 8) - offset + paddingBytes)
    const reader = new BitReader(bytes, from & 7)
    const wanted = key & ((1 << lowBits) - 1)
    while (reader.position < to - 8 * offset) {
      const low = reader.fixed(lowBits)
      const length = reader.gamma()
      if (low >= wanted) return low === wanted ? { length, reader } : undefined
      reader.position += listBits(length, count)
    }
    return undefined
  }

  /** Decodes a list. @param among if set, only these numbers are returned. */
  #decode({ length, reader }: List, among: readonly number[] | undefined): number[] {
    const bits = riceBits(length, this.layout.count)
    const found: number[] = []
    for (let i = 0, number = -1, at = 0; i < length && at !== among?.length; i++) {
      number += reader.rice(bits) + 1
      while (among !== undefined && at < among.length && among[at]! < number) at++
      if (among === undefined || among[at] === number) found.push(number)
    }
    return found
  }
}
