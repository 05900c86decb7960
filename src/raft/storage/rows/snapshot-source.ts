import type { SnapshotSource } from '../../replica/store.ts'
import type { SnapshotMeta } from '../../types.ts'
import type { KeyRange } from '../keys.ts'
import type { Level, LevelIterator } from '../level.ts'
import type { TableWalk } from '../reads/table-walk.ts'
import { rowDamaged, unseal } from '../seal.ts'
import { ChunkWriter } from './snapshot-chunk.ts'

/** Number of rows read at once: a slice takes one or two milliseconds. */
const sliceRows = 256
const sliceBytes = 128 * 1024

export interface LevelSnapshotParts {
  readonly level: Level
  readonly meta: SnapshotMeta
  readonly range: KeyRange
  readonly walk: TableWalk
  readonly prefixBytes: number
  /** Whether a row that fails its checksum is returned empty, which no format can decode. */
  readonly emptiesDamaged: boolean
  /** Called when rows cannot be read back; stops the process. */
  unreadable(error: Error): void
  closed(): void
}

type Row = readonly [key: Buffer, value: Buffer]

/** The rows as of when the source was opened: a LevelDB iterator reads a consistent view. */
export class LevelSnapshotSource implements SnapshotSource {
  readonly meta: SnapshotMeta
  readonly #parts: LevelSnapshotParts
  readonly #iterator: LevelIterator
  #rows: Row[] = []
  #at = 0
  #closed = false

  constructor(parts: LevelSnapshotParts) {
    this.meta = parts.meta
    this.#parts = parts
    this.#iterator = parts.level.iterator({
      ...parts.range,
      fillCache: false,
      highWaterMarkBytes: sliceBytes
    })
  }

  next(maxBytes: number, done: (chunk: { data: Buffer; last: boolean }) => void): void {
    const writer = new ChunkWriter(maxBytes)
    this.#fill(writer, maxBytes).then(
      last => {
        if (!this.#closed) done({ data: writer.finish(), last })
      },
      error => {
        if (!this.#closed) this.#parts.unreadable(error)
      }
    )
  }

  close(): void {
    void this.release()
  }

  async release(): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    this.#parts.closed()
    await this.#iterator.close()
  }

  /**
   * Fills a chunk, and returns true if no rows are left. A row larger than `maxBytes` is a chunk of
   * its own.
   */
  async #fill(writer: ChunkWriter, maxBytes: number): Promise<boolean> {
    for (;;) {
      while (this.#at < this.#rows.length) {
        const [key, value] = this.#rows[this.#at]!
        if (writer.sizeBytes > 0 && writer.sizeBytes + key.length + value.length > maxBytes) {
          return false
        }
        writer.add(key, value)
        this.#at++
      }
      if (!(await this.#slice())) return true
    }
  }

  /** Reads the next rows; false when there are none. */
  async #slice(): Promise<boolean> {
    const { walk } = this.#parts
    await walk.verify(sliceRows, sliceBytes)
    const stored = await this.#iterator.nextv(sliceRows)
    walk.returned(stored)
    this.#rows = stored.map(([rowKey, sealed]) => {
      const key = rowKey.subarray(this.#parts.prefixBytes)
      const value = unseal(rowKey, sealed)
      if (value === undefined && !this.#parts.emptiesDamaged) throw rowDamaged(key.toString('utf8'))
      return [key, value ?? Buffer.alloc(0)]
    })
    this.#at = 0
    return stored.length > 0
  }
}
