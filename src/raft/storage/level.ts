import { createRequire } from 'node:module'
import { RingsetError } from '@ringset/base'
import { type DatabaseOptions, type Iterator, Level as LevelBinding } from 'level'

/**
 * The version of `classic-level` in package.json. `level` accepts any 3.x, but the storage calls
 * private methods of the binding, and reads the files of its LevelDB. Before you change it, check
 * the private calls here and the file formats in reads/, and run test/contract.
 */
export const bindingVersion = '3.0.0'

/** Throws WRONG_BINDING. @param found the version of the installed binding. */
export function checkBinding(found = loadedVersion()): void {
  if (found === bindingVersion) return
  const text = `ringset needs classic-level ${bindingVersion}, but ${found} is installed`
  throw new RingsetError('WRONG_BINDING', text, { needed: bindingVersion, found })
}

function loadedVersion(): string {
  return createRequire(import.meta.url)('classic-level/package.json').version
}

/**
 * On Node, `level` is a LevelDB binding (`classic-level`). Its types cover only the
 * browser-compatible API; this interface adds what the storage needs from LevelDB itself. It omits
 * the methods that would hold a snapshot: see `WithoutSnapshots`.
 */
export interface Level extends Omit<LevelBinding<Buffer, Buffer>, SnapshotHolder> {
  /** The size of the files that hold the range, including deleted rows. */
  approximateSize(start: Buffer, end: Buffer): Promise<number>
  compactRange(start: Buffer, end: Buffer): Promise<void>
}

type SnapshotHolder = 'get' | 'getMany' | 'has' | 'hasMany' | 'snapshot'

export type LevelIterator = Iterator<unknown, Buffer, Buffer>

/** The methods that `classic-level` implements for `abstract-level`. */
interface BindingInternals {
  snapshot(): { _close(): Promise<void> }
  detachResource(resource: object): void
  _iterator(options: object): unknown
  _clear(options: object): Promise<void>
}

const Binding = LevelBinding as unknown as new (
  directory: string,
  options: DatabaseOptions<Buffer, Buffer>
) => BindingInternals

/**
 * A LevelDB in which no snapshot stays open. While one is open, a compaction keeps several versions
 * of a key, and may end a table between them. LevelDB 1.20 can later compact the first table
 * without the second, which brings a deleted or overwritten value back (google/leveldb#320).
 *
 * The binding holds a snapshot for the lifetime of each iterator, including that of `clear`. An
 * iterator does not need it: it pins its tables and write buffers, and copies the snapshot's
 * sequence number when it is created.
 */
class WithoutSnapshots extends Binding {
  override _iterator(options: object): unknown {
    return this.#withBriefSnapshot(snapshot => super._iterator({ ...options, snapshot }))
  }

  override _clear(options: object): Promise<void> {
    return this.#withBriefSnapshot(snapshot => super._clear({ ...options, snapshot }))
  }

  /** @param create must create its LevelDB iterator before it returns. */
  #withBriefSnapshot<T>(create: (snapshot: object) => T): T {
    const snapshot = this.snapshot()
    try {
      return create(snapshot)
    } finally {
      // This releases it synchronously. The public `close` would also disable the iterator.
      void snapshot._close()
      this.detachResource(snapshot)
    }
  }
}

/**
 * A batch with the methods that `abstract-level` requires of an implementation. The public methods
 * cost three times as much, for encodings, hooks and events that the storage does not use.
 * `checkBinding` ensures that the private methods exist, and that a written batch can be reused.
 */
export interface LevelBatch {
  _put(key: Buffer, value: Buffer): void
  _del(key: Buffer): void
  _clear(): void
  /** Closing the database waits for a pending write. */
  _write(options: { readonly sync: boolean }): Promise<void>
}

/** Creates a batch. It need not be closed, because the garbage collector frees it. */
export function createBatch(level: Level): LevelBatch {
  const batch = level.batch()
  level.detachResource(batch)
  return batch as unknown as LevelBatch
}

/**
 * Creates a LevelDB instance, which opens with the first operation, or with `open`. Blocks are not
 * compressed.
 */
export function createLevel(
  directory: string,
  options: Pick<
    DatabaseOptions<Buffer, Buffer>,
    'writeBufferSize' | 'cacheSize' | 'errorIfExists'
  > = {}
): Level {
  return new WithoutSnapshots(directory, {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
    compression: false,
    ...options
  }) as unknown as Level
}
