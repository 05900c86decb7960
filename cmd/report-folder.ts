import { accessSync, constants, mkdirSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { RingsetError } from '@ringset/base'

/**
 * Creates the folder for reports, including its parents, before the run starts. Throws USAGE when
 * that fails.
 */
export function makeReportFolder(path: string): void {
  try {
    make(resolve(path))
    accessSync(path, constants.W_OK)
  } catch (cause) {
    const { code = '' } = cause as NodeJS.ErrnoException
    throw new RingsetError('USAGE', `cannot write a report to ${path} (${code})`, {}, cause)
  }
}

/**
 * Creates one level at a time: Node's recursive option hangs for folders that fail with ENOENT,
 * such as those of /proc.
 */
function make(path: string): void {
  const found = statSync(path, { throwIfNoEntry: false })
  if (found === undefined) make(dirname(path))
  if (found?.isDirectory() !== true) mkdirSync(path)
}
