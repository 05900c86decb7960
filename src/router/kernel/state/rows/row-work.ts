import { prices, type WorkMeter } from '@ringset/protocol/packets'
import type { LiveRow, Rows } from '@ringset/raft'
import { groupPrefix } from './row-keys.ts'

/**
 * Counts the work that a router does on its rows, and attributes it to the request that is being
 * served. The count depends on the caches, so a command must never read it.
 */
export class RowWork implements WorkMeter {
  /** The total work since the router started. */
  bytes = 0
  /** The number of rows that were read from the store. The router reports and resets it. */
  storedRows = 0
  /** The key of the row that was used last, which is blamed for a failure: see `asDamage`. */
  lastKey: string = groupPrefix
  /** The work done by each command in the last applied entry. */
  readonly ofCommands: number[] = []
  /** The baseline from which the current request's work is measured. Undefined between requests. */
  #zeroBytes: number | undefined

  /** The work of the current request so far; 0 between requests. */
  get ofRequest(): number {
    return this.bytes - (this.#zeroBytes ?? this.bytes)
  }

  /**
   * Attributes all work to one request until `end` is called.
   * @param earlierBytes the work that the request did in earlier turns.
   */
  begin(earlierBytes: number): void {
    this.#zeroBytes = this.bytes - earlierBytes
  }

  /** Ends the current request, and returns its total work. */
  end(): number {
    const bytes = this.ofRequest
    this.#zeroBytes = undefined
    return bytes
  }

  /** Counts a row that was read from the store, or found missing there, and returns it. */
  read(key: string, row: Buffer | undefined): Buffer | undefined {
    this.lastKey = key
    this.storedRows++
    this.bytes += prices.storedRow + (row?.length ?? 0) * prices.storedByte
    return row
  }

  /** Wraps a callback so that its work in a later turn is attributed to the current request. */
  continuing<T>(callback: (result: T) => void): (result: T) => void {
    const earlierBytes = this.ofRequest
    return result => {
      const outerBytes = this.#zeroBytes
      this.begin(earlierBytes)
      callback(result)
      this.#zeroBytes = outerBytes
    }
  }
}

/** Wraps the rows while entries are applied, translating keys and counting the work. */
export class CountedRows implements Rows {
  readonly rows: Rows
  /** Called with the key of each row that is written or deleted. */
  onWrite: ((key: string) => void) | undefined
  onDelete: ((key: string) => void) | undefined
  readonly #work: RowWork
  readonly #keys: { of(key: string): string }

  constructor(rows: Rows, work: RowWork, keys: { of(key: string): string }) {
    this.#keys = keys
    this.rows = rows
    this.#work = work
  }

  get(key: string): Buffer | undefined {
    return this.#work.read(key, this.rows.get(this.#keys.of(key)))
  }

  put(key: string, value: Buffer | LiveRow): void {
    this.onWrite?.(key)
    this.rows.put(this.#keys.of(key), value)
  }

  add(key: string, value: Buffer): void {
    this.#work.bytes += prices.writtenRow
    this.onWrite?.(key)
    this.rows.add(this.#keys.of(key), value)
  }

  delete(key: string): void {
    this.#work.bytes += prices.writtenRow
    this.onWrite?.(key)
    this.onDelete?.(key)
    this.rows.delete(this.#keys.of(key))
  }
}
