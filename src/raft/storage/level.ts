import { createRequire } from 'node:module'
import { RingsetError } from '@ringset/base/errors.ts'
import { type DatabaseOptions, type Iterator, Level as LevelBinding } from 'level'

/**
 * The version of `classic-level` in package.json. `level` accepts any 3.x, but the storage calls
 * private methods of the binding, and reads the files of its LevelDB. Before you change it, check
 * the private calls in write-batch.ts and the file formats in reads/, and run test/contract.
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
 * browser-compatible API; this interface adds what the storage needs from LevelDB itself.
 */
export interface Level extends LevelBinding<Buffer, Buffer> {
  /** The size of the files that hold the range, including deleted rows. */
  approximateSize(start: Buffer, end: Buffer): Promise<number>
  compactRange(start: Buffer, end: Buffer): Promise<void>
}

export type LevelIterator = Iterator<Level, Buffer, Buffer>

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
  options: Pick<DatabaseOptions<Buffer, Buffer>, 'writeBufferSize' | 'cacheSize'> = {}
): Level {
  return new LevelBinding<Buffer, Buffer>(directory, {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
    compression: false,
    ...options
  }) as Level
}
