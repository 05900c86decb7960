import { crc32 } from 'node:zlib'
import { putU32 } from '@ringset/base/encoding'
import type { PointReads } from '../reads/point-reads.ts'
import { hashOf } from '../reads/table-search.ts'
import { rowDamaged, unseal } from '../seal.ts'
import type { WriteBatch } from '../write-batch.ts'
import { Scratch } from './scratch.ts'

/** The number of rows between clock reads. Reading the clock costs as much as one or two rows. */
const rowsBetweenLooks = 32

const keyScratch = new Scratch()
const rowScratch = new Scratch()

/** The rows of one generation in the database. */
export class StoredRows {
  /** Prefix of the database keys. */
  readonly prefix: Buffer
  readonly #reads: PointReads

  constructor(reads: PointReads, prefix: Buffer) {
    this.#reads = reads
    this.prefix = prefix
  }

  /** Throws database errors, and DATA_DAMAGED. */
  get(key: string): Buffer | undefined {
    const rowKey = this.#rowKey(key)
    return checked(key, rowKey, this.#reads.get(rowKey))
  }

  /** See `ReplicaStore.isAbsent`. */
  isAbsent(key: string): boolean {
    return this.#reads.isAbsent(this.#rowKey(key))
  }

  /** Like `get`, but reads in another thread. */
  async getMany(keys: readonly string[]): Promise<(Buffer | undefined)[]> {
    const rowKeys = keys.map(key => Buffer.from(this.#rowKey(key)))
    const stored = await this.#reads.getMany(rowKeys)
    return stored.map((value, i) => checked(keys[i]!, rowKeys[i]!, value))
  }

  /** @param value the row's new value, or undefined to delete the row. */
  stage(batch: WriteBatch, key: string, value: Buffer | undefined): void {
    const rowKey = this.#rowKey(key)
    batch.rowHashes.push(hashOf(rowKey))
    if (value === undefined) {
      batch.delete(rowKey)
      return
    }
    // Key and value are placed next to each other, so that one CRC call is enough.
    const both = rowScratch.take(rowKey.length + value.length)
    both.set(rowKey)
    both.set(value, rowKey.length)
    const checksum = crc32(both)
    const sealed = rowScratch.take(value.length + 4)
    sealed.set(value)
    putU32(sealed, value.length, checksum)
    batch.put(rowKey, sealed)
  }

  /**
   * Moves rows into the batch until the time is up, but always at least a few. Use this for rows
   * that need not be written in one batch.
   */
  stageSome(batch: WriteBatch, rows: (readonly [string, Buffer])[], forMs: number): void {
    const untilMs = performance.now() + forMs
    let taken = 0
    while (taken < rows.length) {
      this.stage(batch, ...rows[taken++]!)
      if (taken % rowsBetweenLooks === 0 && performance.now() >= untilMs) break
    }
    rows.splice(0, taken)
  }

  /**
   * Builds a database key, which is valid until the next call. For ASCII, a loop is faster than a
   * call into native code.
   */
  #rowKey(key: string): Buffer {
    const { prefix } = this
    const rowKey = keyScratch.take(prefix.length + key.length)
    rowKey.set(prefix)
    for (let i = 0; i < key.length; i++) {
      const code = key.charCodeAt(i)
      if (code > 0x7f) return Buffer.concat([prefix, Buffer.from(key)])
      rowKey[prefix.length + i] = code
    }
    return rowKey
  }
}

function checked(key: string, rowKey: Buffer, stored: Buffer | undefined): Buffer | undefined {
  if (stored === undefined) return undefined
  const value = unseal(rowKey, stored)
  if (value === undefined) throw rowDamaged(key)
  return value
}
