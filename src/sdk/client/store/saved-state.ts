import { RingsetError } from '@ringset/core/base/errors.ts'
import type { Clock } from '@ringset/core/base/ports.ts'
import { withTimeout } from '../promises.ts'
import type { ClientStore, StoredValues } from './store.ts'

/** Timeout of a write. */
const storeTimeoutMs = 10_000
/** Cursors and other values that may be lost are written at most this often. */
const pauseMs = 500

/** Pause after a write that has failed. */
const retryMs = 2_000

interface SavedStateOptions {
  readonly clock: Pick<Clock, 'nowMs'>
  /** The client continues in memory if the store fails: `load` and `save` do not reject. */
  readonly isOptional: boolean
  /** The store has begun to fail, or works again (undefined). */
  readonly onError: (error: RingsetError | undefined) => void
}

type Changes = Map<string, string | undefined>

/**
 * Collects the changes for the store of an application, whose methods may be synchronous, throw, or
 * return nothing. All errors become rejected promises with a code.
 */
export class SavedState {
  readonly #store: ClientStore
  readonly #options: SavedStateOptions
  #changes: Changes = new Map()
  /** Ends the wait of the first write. */
  #allowWrites = (): void => {}
  /** Writes wait for `load`: a store may replace everything that it has not loaded. */
  #lastWrite = new Promise<void>(resolve => {
    this.#allowWrites = resolve
  })
  #dueAtMs = Number.POSITIVE_INFINITY
  #loadStarted = false
  #loaded = false
  #closed = false
  /** Set when the store was cleared, or could not be loaded. */
  #writesNothing = false
  #error: RingsetError | undefined

  constructor(store: ClientStore, options: SavedStateOptions) {
    this.#store = store
    this.#options = options
  }

  /** Why the state is only in memory at present. */
  get error(): RingsetError | undefined {
    return this.#error
  }

  /** Rejects with CONFIG_INVALID for a wrong result, or with the error of the store. */
  async load(): Promise<StoredValues> {
    this.#loadStarted = true
    const loaded = callStore(() => this.#store.load()).catch(error => {
      if (!this.#options.isOptional) throw error
      this.#writesNothing = true
      this.#setError(error)
    })
    const values: unknown = (await loaded) ?? new Map()
    this.#loaded = true
    this.#allowWrites()
    if (this.#closed) await this.#close()
    if (values instanceof Map) return values
    throw new RingsetError('CONFIG_INVALID', 'the store did not return a Map of its values')
  }

  /** Written within half a second. Later values replace earlier ones. */
  set(key: string, value: string | undefined): void {
    this.#changes.set(key, value)
    this.#scheduleWrite(this.#error === undefined ? pauseMs : retryMs)
  }

  tick(nowMs: number): void {
    if (nowMs < this.#dueAtMs) return
    this.#dueAtMs = Number.POSITIVE_INFINITY
    // Until the next attempt, the store is only outdated: a restart delivers some messages again.
    this.save().catch(() => {})
  }

  /** Resolves when these and all earlier changes are persistent. */
  save(changes: Readonly<Record<string, string | undefined>> = {}): Promise<void> {
    for (const [key, value] of Object.entries(changes)) this.#changes.set(key, value)
    const written = this.#enqueue(() => this.#write())
    return this.#options.isOptional ? written.catch(() => {}) : written
  }

  /** Resolves when no later run can load the value. Rejects also if the store is optional. */
  remove(key: string): Promise<void> {
    this.#changes.set(key, undefined)
    if (!this.#loaded) return Promise.resolve()
    // A store that is full refuses the other changes, but not a deletion.
    const deleteAlone = () => callWithTimeout(() => this.#store.save(new Map([[key, undefined]])))
    return this.#enqueue(() => this.#write().catch(deleteAlone))
  }

  /** Deletes everything, and saves nothing more. */
  async clear(): Promise<void> {
    this.#changes = new Map()
    this.#writesNothing = true
    this.#allowWrites()
    await this.#lastWrite
    await callWithTimeout(() => this.#store.clear())
  }

  /**
   * Saves the remaining changes and releases the store. A store that could not be loaded is not
   * closed, because another client may be using it. A load in progress is closed when it ends.
   */
  async close(): Promise<void> {
    this.#closed = true
    if (this.#loaded) await this.#close()
    // Messages of a client that has never connected.
    else if (!this.#loadStarted && this.#changes.size > 0) {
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
    if (changes.size === 0 || this.#writesNothing) return
    this.#dueAtMs = Number.POSITIVE_INFINITY
    try {
      await callWithTimeout(() => this.#store.save(changes))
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

  #scheduleWrite(delayMs: number): void {
    this.#dueAtMs = Math.min(this.#dueAtMs, this.#options.clock.nowMs() + delayMs)
  }

  #setError(error: RingsetError | undefined): void {
    const isChange = (error === undefined) !== (this.#error === undefined)
    this.#error = error
    if (isChange) this.#options.onError(error)
  }
}

function callWithTimeout(call: () => Promise<void>): Promise<void> {
  return withTimeout(callStore(call), storeTimeoutMs, storeTimeoutError)
}

function storeTimeoutError(): RingsetError {
  return new RingsetError('STORE_FAILED', 'the store does not respond')
}

async function callStore<T>(call: () => T | Promise<T>): Promise<T> {
  try {
    return await call()
  } catch (error) {
    if (error instanceof RingsetError) throw error
    throw new RingsetError('STORE_FAILED', `the store failed: ${error}`, {}, error)
  }
}
