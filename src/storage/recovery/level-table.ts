import { type FileHandle, open } from 'node:fs/promises'
import { ByteReader } from '../../base/bytes.ts'
import { RingsetError } from '../../base/errors.ts'
import { crc32c, unmasked } from './crc32c.ts'
import type { LiveTable } from './level-manifest.ts'

/**
 * Verifies LevelDB's tables without LevelDB. LevelDB verifies checksums only on request, and the
 * binding has no option for it. A table is data blocks · filter block · index of other blocks ·
 * index of data blocks · footer. After each block follow its type u8 and a CRC-32C u32
 * (`doc/table_format.md` of LevelDB).
 */
const footerBytes = 48
const magic = Buffer.from('57fb808b247547db', 'hex')
const trailerBytes = 5
const uncompressed = 0
const emptyBlock = Buffer.alloc(4)
/** Consecutive blocks are read together up to this size. */
const readBytes = 64 * 1024
/** After the key of a row: its type u8, and the sequence number of the write u56. */
const suffixBytes = 8
const valueType = 1

interface BlockHandle {
  readonly offset: number
  readonly sizeBytes: number
}

export interface TableRow {
  readonly key: Buffer
  /** Undefined for a deletion. */
  readonly value: Buffer | undefined
}

/** Verifies size, footer and indexes. Throws DATA_DAMAGED, and errors of the file system. */
export async function checkTableFrame(table: LiveTable): Promise<void> {
  const file = await open(table.path, 'r')
  try {
    await readFrame(file, table)
  } finally {
    await file.close()
  }
}

/** Verifies a whole table in parts, and yields the rows of each. Throws as `checkTableFrame`. */
export async function* checkTable(
  table: LiveTable
): AsyncGenerator<{ sizeBytes: number; rows: TableRow[] }> {
  const file = await open(table.path, 'r')
  try {
    const { dataBlocks, otherBlocks } = await readFrame(file, table)
    for (const handle of otherBlocks) await readBlock(file, table, handle)
    for (const run of runsOf(dataBlocks)) {
      const from = run[0]!.offset
      const end = run.at(-1)!
      const sizeBytes = end.offset + end.sizeBytes + trailerBytes - from
      const bytes = await readAt(file, table, from, sizeBytes)
      const rows = run.flatMap(handle => {
        const at = handle.offset - from
        const block = bytes.subarray(at, at + handle.sizeBytes + trailerBytes)
        return rowsOf(checked(block, table, handle.offset), table, handle.offset)
      })
      yield { sizeBytes, rows }
    }
  } finally {
    await file.close()
  }
}

async function readFrame(
  file: FileHandle,
  table: LiveTable
): Promise<{ dataBlocks: BlockHandle[]; otherBlocks: BlockHandle[] }> {
  const at = table.sizeBytes - footerBytes
  const footer = await readAt(file, table, at, footerBytes)
  if (!footer.subarray(-magic.length).equals(magic)) throw damaged(table, at, 'has no footer')
  const reader = new ByteReader(footer)
  const [others, index] = parsed(table, at, () => [readHandle(reader), readHandle(reader)])
  const read = async (handle: BlockHandle): Promise<BlockHandle[]> => {
    const entries = entriesOf(await readBlock(file, table, handle), table, handle.offset)
    return entries.map(([, value]) =>
      parsed(table, handle.offset, () => readHandle(new ByteReader(value)))
    )
  }
  return { otherBlocks: await read(others!), dataBlocks: await read(index!) }
}

function readHandle(reader: ByteReader): BlockHandle {
  return { offset: reader.varint(), sizeBytes: reader.varint() }
}

/** Groups blocks that can be read together. */
function runsOf(handles: readonly BlockHandle[]): BlockHandle[][] {
  const runs: BlockHandle[][] = []
  for (const handle of handles) {
    const run = runs.at(-1)
    const end = handle.offset + handle.sizeBytes
    if (run !== undefined && end - run[0]!.offset <= readBytes) run.push(handle)
    else runs.push([handle])
  }
  return runs
}

async function readBlock(
  file: FileHandle,
  table: LiveTable,
  { offset, sizeBytes }: BlockHandle
): Promise<Buffer> {
  return checked(await readAt(file, table, offset, sizeBytes + trailerBytes), table, offset)
}

async function readAt(
  file: FileHandle,
  table: LiveTable,
  offset: number,
  sizeBytes: number
): Promise<Buffer> {
  if (offset < 0 || offset + sizeBytes > table.sizeBytes) {
    throw damaged(table, offset, 'refers to a block behind its end')
  }
  const bytes = Buffer.allocUnsafe(sizeBytes)
  const { bytesRead } = await file.read(bytes, 0, sizeBytes, offset)
  if (bytesRead < sizeBytes) throw damaged(table, offset + bytesRead, 'is too short')
  return bytes
}

/**
 * The content of a block, which is followed by its trailer. Empty when it is compressed: ringset
 * never writes compressed blocks.
 */
function checked(block: Buffer, table: LiveTable, offset: number): Buffer {
  const end = block.length - trailerBytes
  if (unmasked(block.readUInt32LE(end + 1)) !== crc32c(block, 0, end + 1)) {
    throw damaged(table, offset, 'has a block that fails its checksum')
  }
  return block[end] === uncompressed ? block.subarray(0, end) : emptyBlock
}

function rowsOf(block: Buffer, table: LiveTable, offset: number): TableRow[] {
  return entriesOf(block, table, offset).map(([key, value]) => {
    const end = key.length - suffixBytes
    return { key: key.subarray(0, end), value: key[end] === valueType ? value : undefined }
  })
}

/**
 * Entries: length shared with the previous key · length of the rest · length of the value, all
 * varint · rest of the key · value. After them the offsets of the complete keys, and their number,
 * each u32.
 */
function entriesOf(block: Buffer, table: LiveTable, offset: number): [Buffer, Buffer][] {
  return parsed(table, offset, () => {
    const restarts = block.readUInt32LE(block.length - 4)
    const reader = new ByteReader(block, 0, block.length - 4 * (restarts + 1))
    const entries: [Buffer, Buffer][] = []
    let key = Buffer.alloc(0)
    while (reader.remaining > 0) {
      const shared = reader.varint()
      const rest = reader.varint()
      const valueBytes = reader.varint()
      key = Buffer.concat([key.subarray(0, shared), reader.raw(rest)])
      entries.push([key, reader.raw(valueBytes)])
    }
    return entries
  })
}

/** Bytes with a correct checksum that cannot be parsed were written that way. */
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
