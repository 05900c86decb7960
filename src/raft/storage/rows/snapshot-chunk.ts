import { RingsetError } from '@ringset/base'
import { ByteReader, ByteWriter } from '@ringset/base/encoding'

/**
 * A chunk of a snapshot: a sequence of rows, each with varint length and key, varint length and
 * value.
 */
export class ChunkWriter {
  readonly #writer: ByteWriter

  constructor(sizeBytes: number) {
    this.#writer = new ByteWriter(sizeBytes)
  }

  get sizeBytes(): number {
    return this.#writer.length
  }

  add(key: Buffer, value: Buffer): void {
    this.#writer.bytes(key)
    this.#writer.bytes(value)
  }

  finish(): Buffer {
    return this.#writer.finish()
  }
}

/**
 * All rows of a chunk; the values are views of `data`. Throws DATA_DAMAGED when it is malformed.
 */
export function readChunk(data: Buffer): [key: string, value: Buffer][] {
  const rows: [string, Buffer][] = []
  const reader = new ByteReader(data)
  try {
    while (reader.remaining > 0) {
      const raw = reader.bytes(data.length)
      const key = raw.toString('utf8')
      if (Buffer.byteLength(key, 'utf8') !== raw.length) throw new Error('a key is not UTF-8')
      rows.push([key, reader.bytes(data.length)])
    }
  } catch (cause) {
    throw new RingsetError('DATA_DAMAGED', 'a snapshot chunk is malformed', {}, cause)
  }
  return rows
}
