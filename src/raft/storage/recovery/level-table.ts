import { type FileHandle, open } from 'node:fs/promises'
import { RingsetError } from '@ringset/base'
import { inSteps } from '@ringset/base/async'
import { atOnce } from '@ringset/base/collections'
import { ByteReader } from '@ringset/base/encoding'
import { crc32c, unmasked } from './crc32c.ts'
import { keySuffixBytes, type LiveTable } from './manifest-edit.ts'

/**
 * Reads and verifies LevelDB's tables without LevelDB. LevelDB verifies checksums only on request,
 * and the binding has no option for it. A table is data blocks · filter block · index of other
 * blocks · index of data blocks · footer. Each block is followed by its type u8 and a CRC-32C u32
 * (`doc/table_format.md` of LevelDB).
 */
const footerBytes = 48
const magic = Buffer.from('57fb808b247547db', 'hex')
const trailerBytes = 5
const uncompressed = 0
/** A placeholder for the content of a compressed block. It has no entries. */
export const compressedBlock = Buffer.alloc(4)
/** Consecutive blocks are read together up to this size. */
const readBytes = 64 * 1024
/** The key suffix type that marks a value. The other type is a deletion. */
export const valueType = 1

/** A part of a table's file. */
export interface Extent {
  readonly offset: number
  readonly sizeBytes: number
}

export interface TableRow {
  readonly key: Buffer
  /** Undefined for a deletion. */
  readonly value: Buffer | undefined
}

/** The metadata stored after a table's data blocks. */
export interface TableFrame {
  /**
   * The index block, which maps a key at or after each data block's last key to the block's extent.
   */
  readonly index: Buffer
  /** The extents of the other blocks, by their names. */
  readonly others: ReadonlyMap<string, Extent>
}

/**
 * Reads parts of a table without I/O of its own, so that it can run synchronously or
 * asynchronously. It yields extents, and gets their bytes, which are valid until it yields again.
 */
export type TableRead<T> = Generator<Extent, T, Buffer>

/** Verifies size, footer and indexes. Throws DATA_DAMAGED, and file system errors. */
export async function checkTableFrame(table: LiveTable): Promise<void> {
  await using file = await open(table.path, 'r')
  Array.from(dataBlocksOf(await runRead(readFrame(table), sourceOf(file)), table))
}

/**
 * Verifies a whole table in parts, and yields the rows of each. Throws the same errors as
 * `checkTableFrame`.
 */
export async function* checkTable(
  table: LiveTable,
  background = atOnce
): AsyncGenerator<{ sizeBytes: number; rows: TableRow[] }> {
  await using file = await open(table.path, 'r')
  const source = sourceOf(file)
  const frame = await runRead(readFrame(table), source)
  for (const extent of frame.others.values()) await runRead(readBlock(table, extent), source)
  for (const run of runsOf(dataBlocksOf(frame, table))) {
    const from = run[0]!.offset
    const end = run.at(-1)!
    const sizeBytes = end.offset + end.sizeBytes - from
    const bytes = await runRead(readExtent(table, { offset: from, sizeBytes }), source)
    const rows: TableRow[] = []
    await inSteps(background, 'scrub', run, ({ offset, sizeBytes }) => {
      const block = bytes.subarray(offset - from, offset - from + sizeBytes)
      rows.push(...rowsOf(contentOf(block, table, offset), table, offset))
    })
    yield { sizeBytes, rows }
  }
}

/**
 * Throws DATA_DAMAGED, and the errors of `source`.
 * @param source reads an extent. It returns fewer bytes at the end of the file.
 */
export async function runRead<T>(
  read: TableRead<T>,
  source: (extent: Extent) => Promise<Buffer>
): Promise<T> {
  let step = read.next()
  while (!step.done) step = read.next(await source(step.value))
  return step.value
}

/** Like `runRead`, but blocks the event loop. */
export function runReadSync<T>(read: TableRead<T>, source: (extent: Extent) => Buffer): T {
  let step = read.next()
  while (!step.done) step = read.next(source(step.value))
  return step.value
}

export function* readFrame(table: LiveTable): TableRead<TableFrame> {
  const at = table.sizeBytes - footerBytes
  const footer = yield* readExtent(table, { offset: at, sizeBytes: footerBytes })
  if (!footer.subarray(-magic.length).equals(magic)) throw damaged(table, at, 'has no footer')
  const reader = new ByteReader(footer)
  const [names, index] = parsed(table, at, () => [readHandle(reader), readHandle(reader)])
  const others = extentsIn(yield* readBlock(table, names!), table, names!.offset)
  return { others: new Map(others), index: yield* readBlock(table, index!) }
}

/** The verified content of a block. */
export function* readBlock(table: LiveTable, extent: Extent): TableRead<Buffer> {
  return contentOf(yield* readExtent(table, extent), table, extent.offset)
}

/** Like `readBlock`, for consecutive blocks. They are read at once, and verified on demand. */
export function* readBlocks(
  table: LiveTable,
  extents: readonly Extent[]
): TableRead<IteratorObject<Buffer>> {
  const from = extents[0]!.offset
  const last = extents.at(-1)!
  const sizeBytes = last.offset + last.sizeBytes - from
  const bytes = yield* readExtent(table, { offset: from, sizeBytes })
  return extents
    .values()
    .map(({ offset, sizeBytes }) =>
      contentOf(bytes.subarray(offset - from, offset - from + sizeBytes), table, offset)
    )
}

/** Reads a block handle, which consists of the block's offset and content size. */
export function readHandle(reader: ByteReader): Extent {
  return { offset: reader.varint(), sizeBytes: reader.varint() + trailerBytes }
}

/** Parses the index on demand, because that of a large table would take tens of milliseconds. */
function* dataBlocksOf({ index }: TableFrame, table: LiveTable): Generator<Extent> {
  for (const [, extent] of extentsIn(index, table, table.sizeBytes - footerBytes)) yield extent
}

function* extentsIn(block: Buffer, table: LiveTable, offset: number): Generator<[string, Extent]> {
  for (const [key, value] of entriesOf(block, table, offset)) {
    yield [key.toString('latin1'), parsed(table, offset, () => readHandle(new ByteReader(value)))]
  }
}

/** Groups blocks that can be read together. */
function* runsOf(blocks: Iterable<Extent>): Generator<Extent[]> {
  let run: Extent[] = []
  for (const block of blocks) {
    if (run.length > 0 && block.offset + block.sizeBytes - run[0]!.offset > readBytes) {
      yield run
      run = []
    }
    run.push(block)
  }
  if (run.length > 0) yield run
}

export function sourceOf(file: FileHandle): (extent: Extent) => Promise<Buffer> {
  return async ({ offset, sizeBytes }) => {
    const bytes = Buffer.allocUnsafe(sizeBytes)
    return bytes.subarray(0, (await file.read(bytes, 0, sizeBytes, offset)).bytesRead)
  }
}

function* readExtent(table: LiveTable, extent: Extent): TableRead<Buffer> {
  const { offset, sizeBytes } = extent
  if (offset < 0 || offset + sizeBytes > table.sizeBytes) {
    throw damaged(table, offset, 'refers to a block past its end')
  }
  const bytes = yield extent
  if (bytes.length < sizeBytes) throw damaged(table, offset + bytes.length, 'is too short')
  return bytes
}

/**
 * The content of a block, which is followed by its trailer. Empty when it is compressed: ringset
 * never writes compressed blocks.
 */
function contentOf(block: Buffer, table: LiveTable, offset: number): Buffer {
  const end = block.length - trailerBytes
  if (unmasked(block.readUInt32LE(end + 1)) !== crc32c(block, 0, end + 1)) {
    throw damaged(table, offset, 'has a block that fails its checksum')
  }
  return block[end] === uncompressed ? block.subarray(0, end) : compressedBlock
}

function rowsOf(block: Buffer, table: LiveTable, offset: number): TableRow[] {
  return Array.from(entriesOf(block, table, offset), ([key, value]) => {
    const end = key.length - keySuffixBytes
    return { key: key.subarray(0, end), value: key[end] === valueType ? value : undefined }
  })
}

/**
 * Parses a block's entries. Each has three varints (the key length shared with the previous key,
 * the remaining key length and the value length), then the rest of the key, then the value. The
 * block ends with the offsets of the complete keys and their count, each a u32.
 */
function* entriesOf(block: Buffer, table: LiveTable, offset: number): Generator<[Buffer, Buffer]> {
  const reader = parsed(table, offset, () => {
    const restarts = block.readUInt32LE(block.length - 4)
    return new ByteReader(block, 0, block.length - 4 * (restarts + 1))
  })
  let key = Buffer.alloc(0)
  const readEntry = (): [Buffer, Buffer] => {
    const shared = reader.varint()
    const rest = reader.varint()
    const valueBytes = reader.varint()
    key = Buffer.concat([key.subarray(0, shared), reader.raw(rest)])
    return [key, reader.raw(valueBytes)]
  }
  while (reader.remaining > 0) yield parsed(table, offset, readEntry)
}

/**
 * Runs a parser on verified bytes. If they are unparsable despite a valid checksum, they were
 * written that way.
 */
function parsed<T>(table: LiveTable, offset: number, parse: () => T): T {
  try {
    return parse()
  } catch (error) {
    throw damaged(table, offset, 'is malformed', error)
  }
}

function damaged({ path }: LiveTable, offset: number, how: string, cause?: unknown): RingsetError {
  return new RingsetError('DATA_DAMAGED', `${path} ${how}`, { file: path, offset }, cause)
}
