import { statSync } from 'node:fs'
import { type FileHandle, open, readdir } from 'node:fs/promises'
import { normalize, sep } from 'node:path'
import { alignedDelayMs } from '@ringset/base/timers'

/** The maximum number of held files, enough for about 16 GiB of tables. */
const heldFilesMax = 8_192
/** Held files use at most this fraction of the client file descriptors. */
const heldFilesShare = 0.125
const quietIntervalMs = 1_000
/** The poll interval while files change. One compaction's output is often the next one's input. */
const changingIntervalMs = 200

/**
 * Keeps the tables and logs of a LevelDB open until it has deleted them. LevelDB deletes files
 * while it holds the mutex that each read and write needs, and the file system takes milliseconds
 * to free a file. An open file is freed only when it is closed, which this class does in the thread
 * pool.
 */
export class HeldFiles {
  readonly #directory: string
  readonly #descriptors: number
  readonly #onChange: () => Promise<void>
  /** The open files, by path. */
  readonly #files = new Map<string, FileHandle>()
  #modifiedAtMs = 0
  #timer: NodeJS.Timeout | undefined
  #updating: Promise<void> | undefined
  #isClosed = false

  /**
   * @param descriptors only file descriptors below this number are kept.
   * @param onChange called when the directory may have changed. Deleted files stay open until it
   * resolves.
   */
  constructor(directory: string, descriptors: number, onChange = async () => {}) {
    this.#onChange = onChange
    this.#directory = normalize(directory)
    this.#descriptors = descriptors
  }

  start(): void {
    this.#look(true)
  }

  /** A file's descriptor; undefined unless the file is held. It may be closed in any later turn. */
  descriptorOf(path: string): number | undefined {
    return this.#files.get(path)?.fd
  }

  /** Closes deleted files, and opens the newest remaining files. Never rejects. */
  async update(): Promise<void> {
    const listed = await readdir(this.#directory).catch(() => [])
    const limit = Math.min(heldFilesMax, Math.floor(heldFilesShare * this.#descriptors))
    const names = listed.filter(name => name.endsWith('.ldb') || name.endsWith('.log'))
    if (names.length > limit) names.sort(newestFirst).length = limit
    const wanted = new Set(names.map(name => `${this.#directory}${sep}${name}`))
    for (const path of wanted) if (!this.#files.has(path)) await this.#hold(path)
    await this.#onChange()
    if (this.#isClosed) return
    for (const path of this.#files.keys()) if (!wanted.has(path)) await this.#release(path)
  }

  /** Stops watching the directory. All held files stay open until `close`. */
  freeze(): void {
    this.#isClosed = true
    clearTimeout(this.#timer)
  }

  async close(): Promise<void> {
    this.freeze()
    await this.#updating
    for (const path of this.#files.keys()) await this.#release(path)
  }

  /** @param wasChanging true if the last poll saw a change, so another may have the same mtime. */
  #look(wasChanging: boolean): void {
    const before = this.#modifiedAtMs
    this.#modifiedAtMs = modifiedAtMs(this.#directory)
    const isChanging = this.#modifiedAtMs !== before
    const schedule = (): void => {
      if (this.#isClosed) return
      const delayMs = isChanging ? changingIntervalMs : alignedDelayMs(quietIntervalMs)
      this.#timer = setTimeout(() => this.#look(isChanging), delayMs).unref()
    }
    if (isChanging || wasChanging) this.#updating = this.update().then(schedule)
    else schedule()
  }

  /** Errors are ignored, because failing to hold a file only makes its deletion slower. */
  async #hold(path: string): Promise<void> {
    if (this.#isClosed) return
    const file = await open(path).catch(() => undefined)
    if (file === undefined) return
    this.#files.set(path, file)
    if (file.fd >= this.#descriptors) await this.#release(path)
  }

  async #release(path: string): Promise<void> {
    const file = this.#files.get(path)
    this.#files.delete(path)
    await file?.close().catch(() => {})
  }
}

function newestFirst(a: string, b: string): number {
  return Number.parseInt(b, 10) - Number.parseInt(a, 10)
}

/**
 * Returns a directory's modification time. This does not block on the disk, because a directory in
 * active use is cached.
 */
function modifiedAtMs(directory: string): number {
  try {
    return statSync(directory).mtimeMs
  } catch {
    return 0
  }
}
