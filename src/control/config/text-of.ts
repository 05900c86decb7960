import { readFileSync, readSync } from 'node:fs'
import { fileText } from '@ringset/base/input'
import { openFile } from './open-file.ts'

/** The content of a file that a program has written; undefined if it cannot be read. */
export function textOf(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return undefined
  }
}

/**
 * The text of a file that people edit; undefined if it cannot be read. Throws CONFIG_INVALID unless
 * it is UTF-8.
 */
export function editedTextOf(path: string): string | undefined {
  let bytes: Buffer
  try {
    bytes = readFileSync(path)
  } catch {
    return undefined
  }
  return fileText(bytes, path)
}

const chunkBytes = 64 * 1024

/**
 * A file's bytes; undefined if it has more than `maxBytes`. The limit also applies to pipes and
 * devices, which have no size. Throws file system errors.
 */
export function bytesUpTo(path: string, maxBytes: number): Buffer | undefined {
  using file = openFile(path, 'r')
  const buffer = Buffer.allocUnsafe(chunkBytes)
  const chunks: Buffer[] = []
  for (let sizeBytes = 0; sizeBytes <= maxBytes;) {
    const readBytes = readSync(file.descriptor, buffer)
    if (readBytes === 0) return Buffer.concat(chunks)
    chunks.push(Buffer.from(buffer.subarray(0, readBytes)))
    sizeBytes += readBytes
  }
  return undefined
}
