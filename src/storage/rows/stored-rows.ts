import { crc32 } from 'node:zlib'
import type { Level } from '../level.ts'
import { rowDamaged, unseal } from '../seal.ts'
import type { WriteBatch } from '../write-batch.ts'

/** Reading the clock costs as much as one or two rows. */
const rowsBetweenLooks = 32

/** The rows of one generation in the database. */
export class StoredRows {
  /** Prefix of the database keys. */
  readonly prefix: Buffer
  readonly #level: Level
  #scratch = Buffer.allocUnsafe(4096)

  constructor(level: Level, prefix: Buffer) {
    this.#level = level
    this.prefix = prefix
    this.#scratch.set(prefix)
  }

  /** Throws errors of the database, and DATA_DAMAGED. */
  get(key: string): Buffer | undefined {
    this.#reserve(key.length * 3)
    const rowKey = this.#scratch.subarray(0, this.#writeKey(key))
    return checked(key, rowKey, this.#level.getSync(rowKey))
  }

  /** Like `get`, in another thread. */
  async getMany(keys: readonly string[]): Promise<(Buffer | undefined)[]> {
    const rowKeys = keys.map(key => Buffer.concat([this.prefix, Buffer.from(key)]))
    const stored = await this.#level.getMany(rowKeys)
    return stored.map((value, i) => checked(keys[i]!, rowKeys[i]!, value))
  }

  /**
   * Places key, value and checksum next to each other, so that one CRC call per row is enough.
   * @param value undefined deletes the row.
   */
  stage(batch: WriteBatch, key: string, value: Buffer | undefined): void {
    this.#reserve(key.length * 3 + (value?.length ?? 0) + 4)
    const scratch = this.#scratch
    const valueStart = this.#writeKey(key)
    if (value === undefined) {
      batch.delete(scratch.subarray(0, valueStart))
      return
    }
    const end = valueStart + value.length
    scratch.set(value, valueStart)
    scratch.writeUInt32BE(crc32(scratch.subarray(0, end)), end)
    batch.put(scratch.subarray(0, valueStart), scratch.subarray(valueStart, end + 4))
  }

  /**
   * Moves the first rows to the batch until it has that age, but always a few. For rows that need
   * not be written in one batch.
   */
  stageSome(batch: WriteBatch, rows: (readonly [string, Buffer])[], ageMs: number): void {
    let taken = 0
    while (taken < rows.length) {
      this.stage(batch, ...rows[taken++]!)
      if (taken % rowsBetweenLooks === 0 && batch.ageMs >= ageMs) break
    }
    rows.splice(0, taken)
  }

  /** Returns the end of the key in the scratch buffer. */
  #writeKey(key: string): number {
    return this.prefix.length + this.#scratch.write(key, this.prefix.length, 'utf8')
  }

  /** Makes room after the prefix. */
  #reserve(sizeBytes: number): void {
    const neededBytes = this.prefix.length + sizeBytes
    if (neededBytes <= this.#scratch.length) return
    this.#scratch = Buffer.allocUnsafe(neededBytes * 2)
    this.#scratch.set(this.prefix)
  }
}

function checked(key: string, rowKey: Buffer, stored: Buffer | undefined): Buffer | undefined {
  if (stored === undefined) return undefined
  const value = unseal(rowKey, stored)
  if (value === undefined) throw rowDamaged(key)
  return value
}
