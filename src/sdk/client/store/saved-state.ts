import { RingsetError } from '../../../base/errors.ts'
import type { Clock, Log } from '../../../base/ports.ts'
import { inTime } from '../in-time.ts'
import type { ClientStore, StoredValues } from './store.ts'

/** Timeout of a write. */
const storeTimeoutMs = 10_000
/** Cursors and other values that may be lost are written at most this often. */
const pauseMs = 500

type Changes = Map<string, string | undefined>

/**
 * Collects the changes for the store of an application, whose methods may be synchronous, throw, or
 * return nothing. All errors become rejected promises with a code.
 */
export class SavedState {
  readonly #store: ClientStore
  readonly #log: Log
  readonly #clock: Pick<Clock, 'nowMs'>
  #changes: Changes = new Map()
  /** Ends the wait of the first write. */
  #begin = (): void => {}
  /** Writes wait for `load`: a store may replace everything that it has not loaded. */
  #writing = new Promise<void>(resolve => {
    this.#begin = resolve
  })
  #dueAtMs = Number.POSITIVE_INFINITY
  #loadStarted = false
  #loaded = false
  #closed = false
  #cleared = false

  constructor(store: ClientStore, log: Log, clock: Pick<Clock, 'nowMs'>) {
    this.#store = store
    this.#log = log
    this.#clock = clock
  }

  /** Rejects with CONFIG_INVALID for a wrong result, or with the error of the store. */
  async load(): Promise<StoredValues> {
    this.#loadStarted = true
    const values: unknown = (await failing(() => this.#store.load())) ?? new Map()
    this.#loaded = true
    this.#begin()
    if (this.#closed) await this.#close()
    if (values instanceof Map) return values
    throw new RingsetError('CONFIG_INVALID', 'the store did not return a Map of its values')
  }

  /** Written within half a second. Later values replace earlier ones. */
  set(key: string, value: string | undefined): void {
    this.#changes.set(key, value)
    this.#writeLater()
  }

  tick(): void {
    if (this.#clock.nowMs() < this.#dueAtMs) return
    this.#dueAtMs = Number.POSITIVE_INFINITY
    // Until the next attempt, the store is only outdated: a restart delivers some messages again.
    this.save().catch(error => this.#log.warn('client_store_failed', { error: `${error}` }))
  }

  /** Resolves when these and all earlier changes are persistent. */
  save(changes: Readonly<Record<string, string | undefined>> = {}): Promise<void> {
    for (const [key, value] of Object.entries(changes)) this.#changes.set(key, value)
    const written = this.#writing.then(() => this.#write())
    this.#writing = written.catch(() => {})
    return written
  }

  /** Deletes everything, and saves nothing more. */
  async clear(): Promise<void> {
    this.#changes = new Map()
    this.#cleared = true
    this.#begin()
    await this.#writing
    await answered(() => this.#store.clear())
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
      await inTime(this.load(), storeTimeoutMs, notResponding)
    }
  }

  async #close(): Promise<void> {
    try {
      await this.save()
    } finally {
      await answered(async () => await this.#store.close?.())
    }
  }

  async #write(): Promise<void> {
    const changes = this.#changes
    if (changes.size === 0 || this.#cleared) return
    this.#changes = new Map()
    this.#dueAtMs = Number.POSITIVE_INFINITY
    try {
      await answered(() => this.#store.save(changes))
    } catch (error) {
      // Newer values replace those of the failed write.
      for (const [key, value] of this.#changes) changes.set(key, value)
      this.#changes = changes
      this.#writeLater()
      throw error
    }
  }

  #writeLater(): void {
    this.#dueAtMs = Math.min(this.#dueAtMs, this.#clock.nowMs() + pauseMs)
  }
}

function answered(call: () => Promise<void>): Promise<void> {
  return inTime(failing(call), storeTimeoutMs, notResponding)
}

function notResponding(): RingsetError {
  return new RingsetError('STORE_FAILED', 'the store does not respond')
}

async function failing<T>(call: () => T | Promise<T>): Promise<T> {
  try {
    return await call()
  } catch (error) {
    if (error instanceof RingsetError) throw error
    throw new RingsetError('STORE_FAILED', `the store failed: ${error}`, {}, error)
  }
}
