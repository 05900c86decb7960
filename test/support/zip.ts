import { createWriteStream } from 'node:fs'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { ZipFile } from 'yazl'

/** Writes a ZIP file. Each file's content is generated on demand. Objects and lists become JSON. */
export async function writeZip(
  path: string,
  files: Iterable<readonly [string, () => unknown]>
): Promise<void> {
  const zip = new ZipFile()
  for (const [name, make] of files) {
    zip.addReadStreamLazy(name, {}, done => {
      const content = make()
      const isRaw = typeof content === 'string' || content instanceof Buffer
      done(null, Readable.from(Buffer.from(isRaw ? content : JSON.stringify(content))))
    })
  }
  zip.end()
  await pipeline(zip.outputStream, createWriteStream(path))
}
