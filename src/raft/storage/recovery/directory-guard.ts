/*
 * Writes to an open file succeed after it has been deleted, moved or lazily unmounted, although
 * the next start will not find them. The guard therefore checks that the paths of the database
 * still lead to the files that it has opened.
 *
 * Deleted files exist only until the process exits, so the guard copies them first. If the data has
 * no other replica, it also leaves a marker: a supervisor restarts the node at once, and an empty
 * or stale database would issue the same message ids again.
 */

import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  statSync,
  writeFileSync
} from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { RingsetError } from '@ringset/base'

/**
 * The files that identify the directory. They stay open and are never replaced, so their inode
 * numbers cannot be reused.
 */
const witnesses = ['meta', 'level/LOCK']
/** This delay lets a running `rm -r` finish, which would otherwise delete the copy too. */
const settleMs = 500
const descriptors = '/proc/self/fd'
const deletedSuffix = ' (deleted)'

const markerOf = (directory: string): string => `${directory}.gone`

/**
 * Throws DATA_GONE instead of letting the only replica of a group start with the wrong data.
 * @param hasRun whether the node is known to have had a database.
 */
export function refuseGoneDirectory(directory: string, hasRun: boolean): void {
  const marker = markerOf(directory)
  if (existsSync(marker)) throw goneError(directory, readFileSync(marker, 'utf8').trim())
  if (!hasRun || witnesses.some(name => existsSync(join(directory, name)))) return
  const text = `the database in ${directory} is missing, and no other replica has its messages`
  throw new RingsetError('DATA_GONE', text, { directory })
}

function goneError(directory: string, remedy: string): RingsetError {
  const text = `${directory} was deleted, replaced or unmounted while the node was running`
  return new RingsetError('DATA_GONE', text, { directory, remedy })
}

/** Watches the directory of an open database. */
export class DirectoryGuard {
  readonly #directory: string
  readonly #realDirectory: string
  readonly #identity: string
  readonly #format: Buffer
  readonly #copy: string
  #logName = 'none'

  constructor(directory: string) {
    this.#directory = directory
    this.#realDirectory = realpathSync(directory)
    this.#identity = this.#readIdentity()
    this.#format = readFileSync(join(directory, 'format'))
    this.#copy = `${directory}.rescued-${Date.now()}`
  }

  /**
   * Whether the directory was deleted or replaced. This costs three system calls, which the kernel
   * serves from its cache.
   */
  isGone(): boolean {
    try {
      return this.#readIdentity() !== this.#identity || !this.#hasLog()
    } catch (error) {
      // Other errors, such as running out of file descriptors, are inconclusive.
      return ['ENOENT', 'ENOTDIR', 'ESTALE'].includes(Object(error).code)
    }
  }

  /**
   * Saves what remains, and returns the error with the operator's next steps. It blocks the
   * process, so that no file is closed meanwhile and the other replicas take over. Throws if the
   * only copy of the data cannot be saved.
   */
  rescue(isOnlyCopy: boolean): RingsetError {
    const directory = this.#directory
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, settleMs)
    let isSaved = false
    try {
      // Do not recreate the folder of a replica that was removed entirely.
      isSaved = (isOnlyCopy || existsSync(dirname(directory))) && this.#copyOpenFiles()
    } catch (error) {
      if (isOnlyCopy) throw error
    }
    const restore = isSaved
      ? `The node has saved its open files: move ${this.#copy} to ${directory}, replacing anything there.`
      : 'Mount the original directory again or move it back; if it is lost, restore a backup.'
    if (!isOnlyCopy) {
      const repair =
        'Alternatively, if the other replicas are intact, start the node and they will repair it.'
      return goneError(directory, `${restore} ${repair}`)
    }
    const remedy = `${restore} Then delete ${markerOf(directory)}, and start the node.`
    try {
      mkdirSync(dirname(directory), { recursive: true, mode: 0o700 })
      writeFileSync(markerOf(directory), `${remedy}\n`)
    } catch {
      // Ignoring this is safe: if no marker can be written, no new database can be created either.
    }
    return goneError(directory, remedy)
  }

  #readIdentity(): string {
    const files = witnesses.map(name => statSync(join(this.#directory, name)))
    return files.map(({ dev, ino }) => `${dev}/${ino}`).join()
  }

  /**
   * Whether a write-ahead log exists. LevelDB always creates a new log before it deletes the old
   * log, whereas an external log cleaner just deletes it.
   */
  #hasLog(): boolean {
    const level = join(this.#directory, 'level')
    if (existsSync(join(level, this.#logName))) return true
    const find = () => readdirSync(level).find(name => name.endsWith('.log'))
    // Try twice, because a single listing can miss both logs if LevelDB is rotating them.
    const name = find() ?? find()
    this.#logName = name ?? this.#logName
    return name !== undefined
  }

  /**
   * Saves the open files. Returns false if none of them was deleted, or if the system has no /proc.
   */
  #copyOpenFiles(): boolean {
    const open = openFiles().filter(({ path }) => path.startsWith(`${this.#realDirectory}/`))
    if (!open.some(({ path }) => path.endsWith(deletedSuffix))) return false
    mkdirSync(join(this.#copy, 'level'), { recursive: true, mode: 0o700 })
    writeFileSync(join(this.#copy, 'format'), this.#format)
    for (const { link, path } of open) {
      const name = relative(this.#realDirectory, path).replace(deletedSuffix, '')
      if (!/^meta$|^level\/(MANIFEST-\d+|\d+\.(log|ldb))$/.test(name)) continue
      copyFileSync(link, join(this.#copy, name))
      if (!name.includes('MANIFEST')) continue
      writeFileSync(join(this.#copy, 'level', 'CURRENT'), `${basename(name)}\n`)
    }
    return true
  }
}

function openFiles(): { link: string; path: string }[] {
  return (existsSync(descriptors) ? readdirSync(descriptors) : []).flatMap(number => {
    const link = join(descriptors, number)
    try {
      return { link, path: readlinkSync(link) }
    } catch {
      // The file was closed after it was listed.
      return []
    }
  })
}
