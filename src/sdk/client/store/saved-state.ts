import { type Clock, RingsetError } from '@ringset/base'
import { withTimeout } from '../promises.ts'
import type { ClientStore, StoredValues } from './store.ts'

/** Timeout for a write. */
const storeTimeoutMs = 10_000
/** Cursors and other values that may be lost are written at most this often. */
const pauseMs = 500

/** Delay after a write that has failed. */
const retryMs = 2_000

/** The key prefix of everything that `MessageStore` keeps. */
export const keptPrefix = 'kept/'

interface SavedStateOptions {
  readonly clock: Pick<Clock, 'nowMs'>
  /**
   * If true, the client continues in memory if the store fails: `load` and `save` do not reject.
   */
  readonly isOptional: boolean
  /** Turns the loaded values into those to use and store. If it throws, nothing is written. */
  readonly admit?: (found: StoredValues) => StoredValues
  /** Called with an error when the store starts failing, and with undefined when it recovers. */
  readonly onError: (error: RingsetError | undefined) => void
}

interface SharedStore {
  erase(selects: (key: string) => boolean): Promise<void>
}

type Changes = Map<string, string | undefined>

/**
 * Cached copies of cluster data. They are written together with the other values, and are deleted
 * if a write fails: they must neither crowd out unsent messages, nor remain in an outdated form.
 */
export interface Copies {
  readonly hasChanges: boolean
  /**
   * Takes the changes to write.
   * @param isFailing true if the last write failed, in which case no copies are written.
   */
  takeChanges(isFailing: boolean): ReadonlyMap<string, string | undefined>
  /** Called when the last changes have been written. */
  accepted(): void
  /** Called when a write fails. Returns the keys of the copies in the store. */
  refused(): readonly string[]
}

/**
 * Collects the changes for the store of an application, whose methods may be synchronous, throw, or
 * return nothing. All errors become rejected promises with a code.
 */
export class SavedState {
  readonly #store: ClientStore
  readonly #options: SavedStateOptions
  #changes: Changes = new Map()
  /** Unblocks the first write. */
  #allowWrites = (): void => {}
  /** Writes wait for `load`: a store may replace everything that it has not loaded. */
  #lastWrite = new Promise<void>(resolve => {
    this.#allowWrites = resolve
  })
  #dueAtMs = Number.POSITIVE_INFINITY
  /** Settles when `load` does. Undefined until `load` is called. */
  #loading: Promise<unknown> | undefined
  #loaded = false
  #closed = false
  /** Set when the store was cleared, or could not be loaded. */
  #writesNothing = false
  #error: RingsetError | undefined
  #copies: Copies | undefined
  /** The keys that the store may have. */
  #keys = new Set<string>()
  #isErased = (_key: string): boolean => false

  constructor(store: ClientStore, options: SavedStateOptions) {
    this.#store = store
    this.#options = options
  }

  /** The store error that currently prevents the state from being persisted. */
  get error(): RingsetError | undefined {
    return this.#error
  }

  attach(copies: Copies): void {
    this.#copies = copies
  }

  /** Rejects with CONFIG_INVALID for an invalid result, or with the store's error. */
  load(): Promise<StoredValues> {
    const values = this.#load()
    this.#loading = values.then(() => {})
    this.#loading.catch(() => {})
    return values
  }

  /** Returns the stored keys after the client has closed, loading the store first if necessary. */
  async keys(): Promise<string[]> {
    await withTimeout(this.#loading ?? this.load(), storeTimeoutMs, storeTimeoutError)
    return [...this.#keys]
  }

  async #load(): Promise<StoredValues> {
    const loaded = callStore(() => this.#store.load()).catch(error => {
      if (!this.#options.isOptional) throw error
      this.#writesNothing = true
      this.#setError(error)
    })
    const values: unknown = (await loaded) ?? new Map()
    this.#loaded = true
    try {
      return this.#admit(values)
    } catch (error) {
      this.#writesNothing = true
      throw error
    } finally {
      this.#allowWrites()
      if (this.#closed) await this.#close()
    }
  }

  #admit(found: unknown): StoredValues {
    if (!(found instanceof Map)) {
      throw new RingsetError('CONFIG_INVALID', 'the store did not return a Map of its values')
    }
    const values: StoredValues = this.#options.admit?.(found) ?? found
    this.#keys = new Set([...found.keys(), ...values.keys()])
    for (const key of this.#keys) {
      const value = values.get(key)
      if (value !== found.get(key) && !this.#changes.has(key)) this.#changes.set(key, value)
    }
    return values
  }

  /** Sets a value, to be written within half a second. Later values replace earlier ones. */
  set(key: string, value: string | undefined): void {
    this.#changes.set(key, value)
    this.#scheduleWrite(this.#error === undefined ? pauseMs : retryMs)
  }

  tick(nowMs: number): void {
    if (this.#copies?.hasChanges) this.#scheduleWrite(this.#error === undefined ? pauseMs : retryMs)
    if (nowMs < this.#dueAtMs) return
    this.#dueAtMs = Number.POSITIVE_INFINITY
    // A failure only leaves the store outdated, so a restart would redeliver some messages.
    this.save().catch(() => {})
  }

  /** Resolves when these and all earlier changes are persistent. */
  save(changes: Readonly<Record<string, string | undefined>> = {}): Promise<void> {
    for (const [key, value] of Object.entries(changes)) this.#changes.set(key, value)
    const written = this.#enqueue(() => this.#write())
    return this.#options.isOptional ? written.catch(() => {}) : written
  }

  /** Resolves when no later run can load the value. Rejects even if the store is optional. */
  remove(key: string): Promise<void> {
    this.#changes.set(key, undefined)
    if (!this.#loaded) return Promise.resolve()
    // A full store rejects the other changes, but still accepts a deletion on its own.
    const deleteAlone = () => callWithTimeout(() => this.#store.save(new Map([[key, undefined]])))
    return this.#enqueue(() => this.#write().catch(deleteAlone))
  }

  /**
   * Deletes the selected values, and never writes them again.
   * @param shared the store, if other tabs also write to it.
   */
  erase(selects: (key: string) => boolean, shared?: SharedStore): Promise<void> {
    this.#isErased = selects
    return this.#enqueue(async () => {
      if (this.#writesNothing) return
      const deletions: Changes = new Map(
        [...this.#keys].filter(selects).map(key => [key, undefined])
      )
      // Write the deletions separately, because a full store rejects other changes.
      await callWithTimeout(() => shared?.erase(selects) ?? this.#store.save(deletions))
    })
  }

  /** Deletes everything, and saves nothing more. */
  async clear(): Promise<void> {
    this.#changes = new Map()
    this.#writesNothing = true
    this.#allowWrites()
    await this.#lastWrite
    await callWithTimeout(() => this.#store.clear())
    this.#keys.clear()
  }

  /**
   * Saves the remaining changes and releases the store. A store that could not be loaded is not
   * closed, because another client may be using it. A load in progress is closed when it ends.
   */
  async close(): Promise<void> {
    this.#closed = true
    if (this.#loaded) await this.#close()
    // Save the messages of a client that never connected.
    else if (!this.#loading && this.#changes.size > 0) {
      await withTimeout(this.load(), storeTimeoutMs, storeTimeoutError)
    }
  }

  async #close(): Promise<void> {
    try {
      await this.save()
    } finally {
      await callWithTimeout(async () => await this.#store.close?.())
    }
  }

  #enqueue(write: () => Promise<void>): Promise<void> {
    const written = this.#lastWrite.then(write)
    this.#lastWrite = written.catch(() => {})
    return written
  }

  async #write(): Promise<void> {
    const changes = this.#changes
    this.#changes = new Map()
    const copies = this.#copies?.takeChanges(this.#error !== undefined) ?? new Map()
    if (changes.size + copies.size === 0 || this.#writesNothing) return
    this.#dueAtMs = Number.POSITIVE_INFINITY
    try {
      await this.#writeWith(changes, copies)
      this.#setError(undefined)
    } catch (error) {
      // Newer values replace those of the failed write.
      for (const [key, value] of this.#changes) changes.set(key, value)
      this.#changes = changes
      this.#scheduleWrite(retryMs)
      this.#setError(error as RingsetError)
      throw error
    }
  }

  /**
   * Writes the changes together with the copies. After a failure, `changes` also has the deletion
   * of all copies.
   */
  async #writeWith(
    changes: Changes,
    copies: ReadonlyMap<string, string | undefined>
  ): Promise<void> {
    try {
      await this.#saveNow(copies.size === 0 ? changes : new Map([...changes, ...copies]))
      if (copies.size > 0) this.#copies!.accepted()
    } catch (error) {
      const keys = [...(this.#copies?.refused() ?? []), ...copies.keys()]
      if (keys.length === 0) throw error
      for (const key of keys) changes.set(key, undefined)
      // A full store rejects the other changes, but still accepts deletions on their own.
      await this.#saveNow(new Map(keys.map(key => [key, undefined])))
      await this.#saveNow(changes)
    }
  }

  async #saveNow(changes: Changes): Promise<void> {
    for (const [key, value] of changes) {
      if (this.#isErased(key)) changes.delete(key)
      else if (value !== undefined) this.#keys.add(key)
    }
    await callWithTimeout(() => this.#store.save(changes))
    for (const [key, value] of changes) if (value === undefined) this.#keys.delete(key)
  }

  #scheduleWrite(delayMs: number): void {
    this.#dueAtMs = Math.min(this.#dueAtMs, this.#options.clock.nowMs() + delayMs)
  }

  #setError(error: RingsetError | undefined): void {
    const isChange = (error === undefined) !== (this.#error === undefined)
    this.#error = error
    if (isChange) this.#options.onError(error)
  }
}

/** Calls a store. Rejects with STORE_FAILED if the store does not respond in time. */
export function callWithTimeout<T>(call: () => Promise<T>): Promise<T> {
  return withTimeout(callStore(call), storeTimeoutMs, storeTimeoutError)
}

function storeTimeoutError(): RingsetError {
  return new RingsetError('STORE_FAILED', 'the store is not responding')
}

async function callStore<T>(call: () => T | Promise<T>): Promise<T> {
  try {
    return await call()
  } catch (error) {
    if (error instanceof RingsetError) throw error
    throw new RingsetError('STORE_FAILED', `the store failed: ${error}`, {}, error)
  }
}
