/** Stored values by key. Keys and values are short strings, except values that hold messages. */
export type StoredValues = ReadonlyMap<string, string>

/**
 * Keeps the state of one device across restarts. A custom store needs no knowledge of its content.
 * It must not be used by two clients at the same time.
 */
export interface ClientStore {
  /** Loads all values. */
  load(): Promise<StoredValues>
  /** Resolves when the changes are persisted atomically. `undefined` deletes a value. */
  save(changes: ReadonlyMap<string, string | undefined>): Promise<void>
  /** Deletes all values. */
  clear(): Promise<void>
  /** Called once the client has closed and saved everything. Another client may then load it. */
  close?(): Promise<void>
}

/**
 * Keeps the state in memory: for tests, and for passing the state of a device from one client to
 * another.
 */
export class MemoryStore implements ClientStore {
  readonly #values = new Map<string, string>()

  load(): Promise<StoredValues> {
    return Promise.resolve(new Map(this.#values))
  }

  save(changes: ReadonlyMap<string, string | undefined>): Promise<void> {
    applyChanges(this.#values, changes)
    return Promise.resolve()
  }

  clear(): Promise<void> {
    this.#values.clear()
    return Promise.resolve()
  }
}

export function applyChanges(
  values: Map<string, string>,
  changes: ReadonlyMap<string, string | undefined>
): void {
  for (const [key, value] of changes) {
    if (value === undefined) values.delete(key)
    else values.set(key, value)
  }
}
