import { RingsetError } from '@ringset/base'
import { redundantEntries, salvage } from '../store/damage.ts'
import { applyChanges, type ClientStore, type StoredValues } from '../store/store.ts'

/** The subset of `AsyncStorage` that the SDK uses. Each call must be atomic. */
export interface KeyValueStorage {
  getItem(key: string): Promise<string | null | undefined>
  setItem(key: string, value: string): Promise<unknown>
  removeItem(key: string): Promise<unknown>
}

/** The maximum length of one part. Android cannot read values larger than 2 MB. */
const partLength = 500_000

/** The names of the stores that are in use. */
const locks = new WeakMap<KeyValueStorage, Set<string>>()

/**
 * A store built on key-value storage without transactions. The state is written in parts,
 * alternately as copy 0 and copy 1. A separate value records the copy that is complete, and the
 * number of its parts.
 */
export class KeyValueStore implements ClientStore {
  readonly #storage: KeyValueStorage
  readonly #name: string
  #values = new Map<string, string>()
  #copy = 0
  #isLocked = false
  #last: Promise<unknown> = Promise.resolve()

  constructor(storage: KeyValueStorage, name: string) {
    this.#storage = storage
    this.#name = name
  }

  /** Rejects with DATA_LOCKED and STORE_FAILED. For a damaged store, it returns what is intact. */
  load(): Promise<StoredValues> {
    return this.#inTurn(async () => {
      const head = await this.#storage.getItem(this.#name)
      const [, named, count = 0] = /^([01]) (\d{1,3})$/.exec(head ?? '') ?? []
      // Only one copy exists except during a write, so it can be found even if the head is corrupt.
      this.#copy = Number(
        named ?? (head && (await this.#storage.getItem(this.#keyOf(1, 0))) ? 1 : 0)
      )
      this.#values = head ? parse(await this.#read(this.#copy, Number(count))) : new Map()
      return new Map(this.#values)
    })
  }

  save(changes: ReadonlyMap<string, string | undefined>): Promise<void> {
    return this.#inTurn(async () => {
      const values = new Map(this.#values)
      applyChanges(values, changes)
      // Escape surrogates, so that a part cannot end in the middle of a pair.
      const json = JSON.stringify(redundantEntries(values)).replace(
        /[\ud800-\udfff]/g,
        half => `\\u${half.charCodeAt(0).toString(16)}`
      )
      const copy = 1 - this.#copy
      // First remove any parts left by a failed write, which take up space and contain old
      // messages.
      await this.#remove(copy)
      let count = 0
      for (let at = 0; at < json.length; at += partLength) {
        await this.#storage.setItem(this.#keyOf(copy, count++), json.slice(at, at + partLength))
      }
      await this.#storage.setItem(this.#name, `${copy} ${count}`)
      this.#copy = copy
      this.#values = values
      await this.#remove(1 - copy)
    })
  }

  clear(): Promise<void> {
    return this.#inTurn(async () => {
      await this.#storage.removeItem(this.#name)
      this.#values = new Map()
      for (const copy of [0, 1]) await this.#remove(copy)
      this.#unlock()
    })
  }

  async close(): Promise<void> {
    await this.#last
    this.#unlock()
  }

  /**
   * Reads the text of a copy. A zero byte stands for a missing part, so that no value spans the
   * gap.
   */
  async #read(copy: number, count: number): Promise<string> {
    let json = ''
    for (let i = 0; ; i++) {
      const part = await this.#storage.getItem(this.#keyOf(copy, i))
      if (!part && i >= count) return json
      // Fill the gap, because `#remove` stops at the first missing part.
      if (!part) await this.#storage.setItem(this.#keyOf(copy, i), '\0')
      json += part || '\0'
    }
  }

  /** Removes parts from last to first, so that an interruption leaves no orphans. */
  async #remove(copy: number): Promise<void> {
    let count = 0
    while (await this.#storage.getItem(this.#keyOf(copy, count))) count++
    while (count > 0) await this.#storage.removeItem(this.#keyOf(copy, --count))
  }

  #keyOf(copy: number, part: number): string {
    return `${copy}.${part} ${this.#name}`
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(() => this.#lock()).then(work)
    this.#last = result.catch(() => {})
    return result.catch(cause => {
      throw cause instanceof RingsetError
        ? cause
        : new RingsetError('STORE_FAILED', `${cause}`, {}, cause)
    })
  }

  #lock(): void {
    const names = locks.get(this.#storage) ?? new Set()
    if (!this.#isLocked && names.has(this.#name))
      throw new RingsetError('DATA_LOCKED', 'another client is using this store; close it first')
    locks.set(this.#storage, names.add(this.#name))
    this.#isLocked = true
  }

  #unlock(): void {
    if (this.#isLocked) locks.get(this.#storage)!.delete(this.#name)
    this.#isLocked = false
  }
}

function parse(json: string): Map<string, string> {
  try {
    return new Map(JSON.parse(json))
  } catch {
    return salvage(json)
  }
}
