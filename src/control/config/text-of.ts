import { closeSync, openSync, readFileSync, readSync } from 'node:fs'

/** A file's content; undefined if it cannot be read. */
export function textOf(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return undefined
  }
}

const chunkBytes = 64 * 1024

/**
 * A file's text; undefined if it has more than `maxBytes`. The limit also applies to pipes and
 * devices, which have no size. Throws file system errors.
 */
export function textUpTo(path: string, maxBytes: number): string | undefined {
  const descriptor = openSync(path, 'r')
  try {
    const buffer = Buffer.allocUnsafe(chunkBytes)
    const chunks: Buffer[] = []
    for (let sizeBytes = 0; sizeBytes <= maxBytes; ) {
      const readBytes = readSync(descriptor, buffer)
      if (readBytes === 0) return Buffer.concat(chunks).toString()
      chunks.push(Buffer.from(buffer.subarray(0, readBytes)))
      sizeBytes += readBytes
    }
    return undefined
  } finally {
    closeSync(descriptor)
  }
}
