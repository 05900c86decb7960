import { randomInt } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { parseRecordKey, type RecordChange } from '@ringset/protocol/packets'
import {
  type CollectionFormat,
  encodeValue,
  indexRecords,
  keyIn,
  type ValueOfCollection
} from '@ringset/protocol/records'
import type { Collection, FindOptions, FoundPage, Item } from './collection.ts'
import { compareAndSet, conflict } from './compare-and-set.ts'
import { type Records, taskRetryMs } from './records.ts'
import { ignoreUnavailable } from './sets.ts'

type Change = ValueOfCollection<typeof indexRecords.change>

/** An entry of an index. Without a value it is deleted. */
export interface IndexEntry<T> {
  readonly owner: string
  readonly key?: string
  readonly value?: T | undefined
  readonly dueAtMs?: number
}

/**
 * An index that maps to users, and whose record owners may be in any set. Each user has a copy of
 * their own entries. While an owner's set is down, the other sets serve lookups from these copies
 * (ADR 113).
 */
export class SharedIndex<T> {
  readonly entries: Collection<T>
  readonly #records: Records
  readonly #format: CollectionFormat<T>
  readonly #copies: Collection<unknown>
  readonly #changes: Collection<Change>

  constructor(records: Records, format: CollectionFormat<T>) {
    this.#records = records
    this.#format = format
    this.entries = records.collection(format)
    this.#copies = records.collection(indexRecords.copy)
    this.#changes = records.collection(indexRecords.change)
    // Any instance can complete the changes of all indexes.
    records.onDue(this.#changes, ({ owner, key, value }) => this.#complete(owner, key, value))
  }

  /**
   * Writes an entry. Only the user's set must be available: if the entry's set is down, a task
   * writes the entry later.
   */
  async write(uid: string, entry: IndexEntry<T>): Promise<void> {
    const records = this.#records
    const { owner, key = '' } = entry
    const change = { owner, key: keyIn(this.#format, key) }
    const copyKey = this.#copyKey(owner, key)
    const version = randomInt(1, 2 ** 48)
    const task = this.#changes.putting(copyKey, change, { dueAtMs: records.wallMs() + taskRetryMs })
    await records.write(uid, [this.copying(entry), task], version)
    await this.#complete(uid, copyKey, change)
      .then(() => this.#changes.delete(uid, copyKey, version))
      .catch(ignoreUnavailable)
  }

  /** The change to the user's copy, for a service that writes the entry itself. */
  copying({ owner, key = '', value, dueAtMs }: IndexEntry<T>): RecordChange {
    const copyKey = this.#copyKey(owner, key)
    if (value === undefined) return this.#copies.deleting(copyKey)
    return this.#copies.putting(copyKey, value, { dueAtMs })
  }

  /** The entries of an owner, or their copies if its set does not answer. */
  async list(owner: string, options: FindOptions = {}): Promise<FoundPage<T>> {
    try {
      return { ...(await this.entries.list(owner, options)), isPartial: false }
    } catch (error) {
      ignoreUnavailable(error)
      return await this.copies(owner, options)
    }
  }

  /** Like `list`, including entries that a task has yet to write. It queries every set. */
  async listAll(owner: string, options: FindOptions & { limit: number }): Promise<FoundPage<T>> {
    const pages = await Promise.all([this.list(owner, options), this.copies(owner, options)])
    const stored = (key: string): string => keyIn(this.#format, key)
    const byKey = new Map(pages.flatMap(({ items }) => items.map(item => [stored(item.key), item])))
    const keys = [...byKey.keys()].sort()
    const ends = pages.flatMap(({ next }) => (next === undefined ? [] : stored(next)))
    if (keys.length > options.limit) ends.push(keys[options.limit - 1]!)
    const [end] = ends.sort()
    return {
      items: keys.filter(key => end === undefined || key <= end).map(key => byKey.get(key)!),
      next: end && parseRecordKey(end).key,
      isPartial: pages.some(page => page.isPartial)
    }
  }

  /** Lists the users' copies of an owner's entries. Each item's `owner` is its user. */
  async copies(owner: string, options: FindOptions = {}): Promise<FoundPage<T>> {
    const { prefix = '', after } = options
    const start = this.#copyKey(owner, '')
    const range = { ...options, prefix: start + prefix, after: after && start + after }
    const { items, next, isPartial } = await this.#copies.find(range)
    const entryOf = (item: Item<unknown>): Item<T> => ({
      ...item,
      key: item.key.slice(start.length),
      value: this.#format.schema.parse(item.value)
    })
    return { items: items.map(entryOf), next: next?.slice(start.length), isPartial }
  }

  #copyKey(owner: string, key: string): string {
    return `${this.#format.name}/${owner}/${key}`
  }

  /** Reconciles an entry with its copy. */
  #complete(uid: string, copyKey: string, change: Change): Promise<void> {
    return compareAndSet<void>(async () => {
      const copy = await this.#copies.get(uid, copyKey)
      await this.#writeEntry(change, copy ?? {})
      // Check again, because this write may have overwritten a later change.
      const present = await this.#copies.get(uid, copyKey)
      return JSON.stringify(present?.value) === JSON.stringify(copy?.value) ? undefined : conflict
    })
  }

  async #writeEntry(
    { owner, key }: Change,
    { value, dueAtMs = 0 }: Partial<IndexEntry<unknown>>
  ): Promise<void> {
    const content =
      value === undefined
        ? undefined
        : { value: encodeValue(value), dueAtMs: Math.ceil(dueAtMs), isTask: false }
    await this.#records.write(owner, [{ key, version: undefined, content }])
  }
}

/**
 * Returns the page's first value, or undefined if there is none. Throws SET_UNAVAILABLE if an
 * unavailable set may hold the value.
 */
export function firstValue<T>({ items, isPartial }: FoundPage<T>): T | undefined {
  if (items.length === 0 && isPartial) throw new RingsetError('SET_UNAVAILABLE')
  return items[0]?.value
}
