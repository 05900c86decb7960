import { readSync } from 'node:fs'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { openFile } from '@ringset/control/machine'
import type { SearchFile, SearchFiles } from '@ringset/router'

/** The unit that is read and verified. */
const pageBytes = 4_096

/**
 * The files of one router's search index. Their checksums stay in memory, so a file is useless to
 * any other process, and the folder is emptied at the start. Nothing is synced to the disk.
 */
export class SearchFolder implements SearchFiles {
  readonly #folder: string
  readonly #run: (event: () => void) => void
  readonly #emptied: Promise<void>
  #count = 0

  /** @param run handles a result as an event of the router. */
  constructor(folder: string, run: (event: () => void) => void) {
    this.#folder = folder
    this.#run = run
    this.#emptied = remove(folder)
  }

  write(bytes: Buffer, done: (file: SearchFile | undefined) => void): void {
    const path = join(this.#folder, `${++this.#count}`)
    void this.#write(path, bytes)
      .catch(() => remove(path))
      .then(file => this.#run(() => done(file ?? undefined)))
  }

  async #write(path: string, bytes: Buffer): Promise<SearchFile> {
    await this.#emptied
    await mkdir(this.#folder, { recursive: true, mode: 0o700 })
    await writeFile(path, bytes, { mode: 0o600 })
    return fileAt(path, checksumsOf(bytes))
  }
}

/** A file that cannot be deleted now is deleted at the next start. */
function remove(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true }).catch(() => {})
}

function checksumsOf(bytes: Buffer): Uint32Array {
  return Uint32Array.from({ length: Math.ceil(bytes.length / pageBytes) }, (_, page) =>
    crc32(bytes.subarray(page * pageBytes, (page + 1) * pageBytes))
  )
}

function fileAt(path: string, checksums: Uint32Array): SearchFile {
  return {
    read(offset, length) {
      const first = Math.floor(offset / pageBytes)
      const count = Math.ceil((offset + length) / pageBytes) - first
      const pages = readRange(path, first * pageBytes, count * pageBytes)
      const found = pages && checksumsOf(pages)
      if (found?.length !== count || found.some((sum, i) => sum !== checksums[first + i])) return
      return pages!.subarray(offset % pageBytes, (offset % pageBytes) + length)
    },
    delete: () => void remove(path)
  }
}

/** Opens the file for each read, so that the index holds no file descriptors. */
function readRange(path: string, offset: number, length: number): Buffer | undefined {
  try {
    using file = openFile(path, 'r')
    const bytes = Buffer.allocUnsafe(length)
    return bytes.subarray(0, readSync(file.descriptor, bytes, 0, length, offset))
  } catch {
    return undefined
  }
}
