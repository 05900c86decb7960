import {
  appendFileSync,
  existsSync,
  fstatSync,
  ftruncateSync,
  readSync,
  renameSync,
  rmSync,
  statSync
} from 'node:fs'
import { copyFile } from 'node:fs/promises'
import type { Log } from '@ringset/base'
import { openFile } from '@ringset/control/machine'

/** Number of rotated log files that a node keeps. */
const rotatedFiles = 3

export interface LogRotationOptions {
  /** The file is rotated only if `output` writes to it. */
  readonly path: string
  /** File descriptor of the log. */
  readonly output: number
  /** The limits, which are reread on each check. */
  readonly limits: { readonly fileBytes: number }
  readonly log: Log
  nowMs(): number
}

/** Delay after a failure, for example on a full disk. */
const retryMs = 60_000

/**
 * Rotates the log file of a node to `PATH.1`, `PATH.2` and so on. The file is copied and truncated,
 * not renamed, because stdout and stderr of the process stay open on it. No line is lost: the lines
 * that were written during the copy are added in the same turn in which the file is truncated.
 */
export class LogRotation {
  readonly #options: LogRotationOptions
  #notBeforeMs = Number.NEGATIVE_INFINITY

  constructor(options: LogRotationOptions) {
    this.#options = options
  }

  /** Must be called every second. Never rejects. */
  async check(): Promise<void> {
    const { log, nowMs, path } = this.#options
    if (nowMs() < this.#notBeforeMs) return
    try {
      if (!this.#isDue()) return
      this.#notBeforeMs = Number.POSITIVE_INFINITY
      await this.#rotate()
      log.warn('log_rotated', { older: `${path}.1` })
      // Without O_APPEND the descriptor keeps its offset, so the file regains its length.
      if (this.#isDue()) log.warn('log_rotation_failed', { reason: 'not opened for appending' })
      else this.#notBeforeMs = Number.NEGATIVE_INFINITY
    } catch (error) {
      this.#notBeforeMs = nowMs() + retryMs
      log.warn('log_rotation_failed', { reason: String(error) })
    }
  }

  #isDue(): boolean {
    const { output, path, limits } = this.#options
    const open = fstatSync(output)
    if (!open.isFile() || open.size < limits.fileBytes) return false
    const named = statSync(path, { throwIfNoEntry: false })
    return named?.ino === open.ino && named.dev === open.dev
  }

  async #rotate(): Promise<void> {
    const { output, path } = this.#options
    const draft = `${path}.draft`
    try {
      await copyFile(path, draft)
      appendFileSync(draft, tailOf(path, statSync(draft).size))
    } catch (error) {
      rmSync(draft, { force: true })
      throw error
    }
    for (let n = rotatedFiles; existsSync(`${path}.${n}`); n++) rmSync(`${path}.${n}`)
    for (let n = rotatedFiles - 1; n >= 1; n--) {
      if (existsSync(`${path}.${n}`)) renameSync(`${path}.${n}`, `${path}.${n + 1}`)
    }
    renameSync(draft, `${path}.1`)
    ftruncateSync(output)
  }
}

function tailOf(path: string, offset: number): Buffer {
  using file = openFile(path, 'r')
  const tail = Buffer.alloc(Math.max(0, fstatSync(file.descriptor).size - offset))
  return tail.subarray(0, readSync(file.descriptor, tail, 0, tail.length, offset))
}
