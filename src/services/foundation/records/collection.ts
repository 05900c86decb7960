import { randomInt } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import {
  type PayloadOf,
  parseRecordKey,
  type RecordChange,
  recordLimits,
  type StoredRecord
} from '@ringset/protocol/packets'
import { type CollectionFormat, encodeValue, keyIn } from '@ringset/protocol/records'
import { compareAndSet, conflict } from './compare-and-set.ts'
import { isHousekeeping } from './housekeeping.ts'
import { findInSets, type Sets } from './sets.ts'

/**
 * The transport that carries record requests to the routers. The calls reject with the error code.
 */
export interface RecordPort {
  /** Sends a request to the set that owns the slot of `owner`. */
  call<K extends 'RECORDS_READ' | 'RECORDS_WRITE'>(
    owner: string,
    kind: K,
    payload: PayloadOf<K>
  ): Promise<PayloadOf<`${K}_OK`>>
  wallMs(): number
  /** Available only on nodes that have a routing table. */
  sets?(): Sets | undefined
}

/** A record, with its value decoded. */
export interface Item<T> {
  readonly owner: string
  readonly key: string
  readonly value: T
  /** Changes with each write. Versions are not ordered. */
  readonly version: number
  /** The wall-clock time at which the record becomes due, or 0 for never. */
  readonly dueAtMs: number
}

export interface WriteOptions {
  /**
   * The version that the record must have; 0 if it must not exist. By default, any version is
   * accepted.
   */
  readonly version?: number | undefined
  /** Defaults to 0, which means never. */
  readonly dueAtMs?: number | undefined
}

export interface ListOptions {
  readonly prefix?: string
  /** The `next` value of the previous page. */
  readonly after?: string | undefined
  /** At most `recordLimits.page`, which is the default. */
  readonly limit?: number
}

export interface FindOptions extends ListOptions {
  /** See `Sets.ids`. */
  readonly tenant?: string | undefined
}

export interface FoundPage<T> {
  readonly items: Item<T>[]
  readonly next: string | undefined
  /** True if a set did not respond, so that its records are missing. */
  readonly isPartial: boolean
}

/** A key component that sorts later times first. */
export const newestFirst = (atMs: number): string =>
  (2 ** 48 - 1 - atMs).toString(16).padStart(12, '0')

/**
 * Atomically applies changes to one owner's records. On a version conflict, applies none and
 * returns false. After a rejection with an unknown outcome, the write may have been applied.
 */
export async function writeRecords(
  port: RecordPort,
  owner: string,
  changes: readonly RecordChange[],
  id = randomInt(1, 2 ** 48)
): Promise<boolean> {
  checkSize('the owner of a record', Buffer.byteLength(owner), recordLimits.ownerBytes)
  const write = { owner, id, changes: [...changes], isHousekeeping: isHousekeeping() }
  return (await port.call(owner, 'RECORDS_WRITE', write)).isApplied
}

/**
 * The records of one kind, with values in JSON: see docs/internals/records.md. Reads are
 * linearizable. All methods reject with INVALID_ARGUMENT above `recordLimits`, and with router
 * errors.
 */
export class Collection<T> {
  readonly name: string
  readonly #port: RecordPort
  readonly #format: CollectionFormat<T>

  constructor(port: RecordPort, format: CollectionFormat<T>) {
    this.name = format.name
    this.#port = port
    this.#format = format
  }

  async get(owner: string, key = ''): Promise<Item<T> | undefined> {
    const stored = await this.#stored(owner, key)
    return stored && this.#isLive(stored) ? this.decode(stored) : undefined
  }

  /** Sorted by key. A page may be short, or empty, even if `next` is set. */
  async list(owner: string, options: ListOptions = {}): Promise<Omit<FoundPage<T>, 'isPartial'>> {
    const { records, more } = await this.#read(owner, this.#rangeOf(options))
    const items = records.filter(record => this.#isLive(record)).map(record => this.decode(record))
    return { items, next: more ? parseRecordKey(records.at(-1)!.key).key : undefined }
  }

  /** Like `list`, over all owners. It queries every set. Only for collections named `local-…`. */
  async find(options: FindOptions = {}): Promise<FoundPage<T>> {
    const sets = this.#port.sets?.()
    if (sets === undefined) throw new RingsetError('NO_TABLE')
    const { records, next, isPartial } = await findInSets(
      sets,
      options.tenant,
      this.#rangeOf(options)
    )
    const items = records.filter(record => this.#isLive(record)).map(record => this.decode(record))
    return { items, next: next && parseRecordKey(next).key, isPartial }
  }

  /** Iterates over all pages of `list`. */
  async *all(owner: string, prefix = ''): AsyncGenerator<Item<T>> {
    for await (const { items } of pagesAfter(after => this.list(owner, { prefix, after }))) {
      yield* items
    }
  }

  /**
   * Returns false on a version conflict. With version 0, it also replaces a record that has
   * expired.
   */
  async put(owner: string, key: string, value: T, options: WriteOptions = {}): Promise<boolean> {
    const write = (version: number | undefined) =>
      writeRecords(this.#port, owner, [this.putting(key, value, { ...options, version })])
    if (await write(options.version)) return true
    if (options.version !== 0) return false
    const stored = await this.#stored(owner, key)
    return stored !== undefined && this.#isLive(stored) ? false : write(stored?.version ?? 0)
  }

  /**
   * Returns false on a version conflict. Among concurrent deletions of the same version, only one
   * succeeds.
   */
  async delete(owner: string, key: string, version?: number): Promise<boolean> {
    return writeRecords(this.#port, owner, [this.deleting(key, version)])
  }

  /**
   * Reads a record and writes the result of `change`, retrying if the record changed in between. A
   * result of undefined deletes the record. An unchanged value is not written. `change` may throw.
   * @param dueAtMs the new due time. By default, the due time is unchanged.
   */
  async update<R extends T | undefined>(
    owner: string,
    key: string,
    change: (value: T | undefined) => R | Promise<R>,
    dueAtMs?: number
  ): Promise<R> {
    return compareAndSet<R>(async () => {
      const stored = await this.#stored(owner, key)
      const before = stored && this.#isLive(stored) ? this.decode(stored) : undefined
      const json = JSON.stringify(before?.value)
      const value = await change(before?.value)
      const keepsTime = before === undefined || (dueAtMs ?? before.dueAtMs) === before.dueAtMs
      if (JSON.stringify(value) === json && keepsTime) return value
      const version = stored?.version ?? 0
      const write =
        value === undefined
          ? this.deleting(key, version)
          : this.putting(key, value, { version, dueAtMs: dueAtMs ?? before?.dueAtMs })
      if (await writeRecords(this.#port, owner, [write])) return value
      return conflict
    })
  }

  /** Builds a put for `Records.write`. */
  putting(key: string, value: T, { version, dueAtMs = 0 }: WriteOptions = {}): RecordChange {
    const json = encodeValue(value)
    checkSize('the value of a record', json.length, recordLimits.valueBytes)
    const isTask = this.#format.hasTasks === true
    const content = { value: json, dueAtMs: Math.ceil(dueAtMs), isTask }
    return { key: this.#keyOf(key), version, content }
  }

  /** Builds a deletion for `Records.write`. */
  deleting(key: string, version?: number): RecordChange {
    return { key: this.#keyOf(key), version, content: undefined }
  }

  decode({ owner, key, value, version, dueAtMs }: StoredRecord): Item<T> {
    const parsed = this.#format.schema.parse(JSON.parse(value.toString()))
    return { owner, key: parseRecordKey(key).key, value: parsed, version, dueAtMs }
  }

  async #stored(owner: string, key: string): Promise<StoredRecord | undefined> {
    return (await this.#read(owner, { key: this.#keyOf(key), after: '', limit: 0 })).records[0]
  }

  #read(owner: string, request: Omit<PayloadOf<'RECORDS_READ'>, 'owner'>) {
    checkSize('the owner of a record', Buffer.byteLength(owner), recordLimits.ownerBytes)
    return this.#port.call(owner, 'RECORDS_READ', { owner, ...request })
  }

  #rangeOf({ prefix = '', after, limit = recordLimits.page }: ListOptions) {
    return {
      key: this.#keyOf(prefix),
      after: after === undefined ? '' : this.#keyOf(after),
      limit: Math.max(1, Math.min(limit, recordLimits.page))
    }
  }

  #isLive({ isTask, dueAtMs }: StoredRecord): boolean {
    return isTask || dueAtMs === 0 || dueAtMs > this.#port.wallMs()
  }

  #keyOf(key: string): string {
    const stored = keyIn(this.#format, key)
    checkSize('the key of a record', stored.length, recordLimits.keyBytes)
    return stored
  }
}

function checkSize(what: string, sizeBytes: number, limitBytes: number): void {
  if (sizeBytes > limitBytes) throw new RingsetError('INVALID_ARGUMENT', `${what} is too long`)
}
