import { randomBytes } from 'node:crypto'
import { fsyncSync, linkSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { openFile } from './open-file.ts'

/**
 * Replaces a file atomically, readable by its owner only. After a crash it has either the old or
 * the new text.
 */
export function replaceFile(path: string, text: string | Buffer): void {
  place(path, text, renameSync)
}

/** Creates a file atomically. An existing file is not changed. */
export function makeFile(path: string, text: string): void {
  place(path, text, (draft, name) => {
    try {
      linkSync(draft, name)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    }
  })
}

function place(
  path: string,
  text: string | Buffer,
  enter: (draft: string, path: string) => void
): void {
  const draft = `${path}.${process.pid}.${randomBytes(4).toString('hex')}`
  try {
    writeSynced(draft, text)
    enter(draft, path)
  } finally {
    rmSync(draft, { force: true })
  }
  syncFolder(dirname(path))
}

function writeSynced(path: string, text: string | Buffer): void {
  using file = openFile(path, 'wx', 0o600)
  writeFileSync(file.descriptor, text)
  fsyncSync(file.descriptor)
}

/** Fsyncs a directory to make its entries durable. */
export function syncFolder(path: string): void {
  using directory = openFile(path, 'r')
  fsyncSync(directory.descriptor)
}
