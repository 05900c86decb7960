import { RingsetError } from '@ringset/base'
import { withTimeout } from '../promises.ts'
import type { ClientStore, StoredValues } from '../store/store.ts'

const table = 'values'
/** The timeout for opening the database, which a hung tab can block indefinitely. */
const openTimeoutMs = 5_000

/** Keeps the state of a device in a browser database, which may be shared by several tabs. */
export class IndexedDbStore implements ClientStore {
  readonly #name: string
  #database: Promise<IDBDatabase> | undefined
  /** Set when another tab deletes the database, so that a later write does not recreate it. */
  #isDeleted = false

  constructor(name: string) {
    this.#name = name
  }

  async load(): Promise<StoredValues> {
    const [keys, values] = await this.#runTransaction('readonly', store => [
      store.getAllKeys(),
      store.getAll()
    ])
    return new Map(keys!.result.map((key, i) => [key as string, values!.result[i] as string]))
  }

  async save(changes: ReadonlyMap<string, string | undefined>): Promise<void> {
    await this.#runTransaction('readwrite', store => {
      for (const [key, value] of changes) {
        if (value === undefined) store.delete(key)
        else store.put(value, key)
      }
      return []
    })
  }

  async clear(): Promise<void> {
    await this.#runTransaction('readwrite', store => [store.clear()])
  }

  async close(): Promise<void> {
    const database = this.#database
    this.#database = undefined
    const opened = await database?.catch(() => undefined)
    opened?.close()
  }

  /** Deletes the database, whose name contains the user's name. Other tabs write nothing more. */
  async destroy(): Promise<void> {
    this.#database ??= this.#open()
    // There is nothing to delete if the browser blocks all storage.
    if (!(await withTimeout(this.#database, openTimeoutMs).catch(() => undefined))) return
    try {
      // Clear the values first, because deleting the database has to wait for all tabs.
      await this.clear()
    } finally {
      await this.close()
      await new Promise(resolve => {
        const request = indexedDB.deleteDatabase(this.#name)
        for (const end of ['success', 'blocked', 'error']) request.addEventListener(end, resolve)
      })
    }
  }

  /** Resolves when the transaction is complete. */
  async #runTransaction<T extends IDBRequest[]>(
    mode: IDBTransactionMode,
    work: (store: IDBObjectStore) => T
  ): Promise<T> {
    if (this.#isDeleted) throw new RingsetError('STORE_FAILED', 'the database was deleted')
    this.#database ??= this.#open()
    const database = await withTimeout(this.#database, openTimeoutMs)
    return await new Promise<T>((resolve, reject) => {
      const transaction = database.transaction(table, mode)
      const requests = work(transaction.objectStore(table))
      transaction.oncomplete = () => resolve(requests)
      transaction.onabort = () => reject(transaction.error)
    })
  }

  #open(): Promise<IDBDatabase> {
    return new Promise((resolve, reject) => {
      const request = indexedDB.open(this.#name, 1)
      request.onupgradeneeded = () => request.result.createObjectStore(table)
      request.onerror = () => {
        this.#database = undefined
        reject(request.error)
      }
      request.onsuccess = () => {
        const database = request.result
        const forget = (): void => {
          database.close()
          this.#database = undefined
        }
        // This event fires when the user clears the site's data.
        database.onclose = forget
        database.onversionchange = () => {
          this.#isDeleted = true
          forget()
        }
        resolve(database)
      }
    })
  }
}
