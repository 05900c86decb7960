import { readSync, statSync } from 'node:fs'
import { StringDecoder } from 'node:string_decoder'
import { openFile } from '@ringset/control/machine'

const blockBytes = 1024 * 1024
/** Log and hop lines longer than this are skipped. */
const lineLengthMax = 64 * 1024

/** Yields a file's current content in blocks. A missing file is empty. */
export function* blocksOf(file: string): Generator<Buffer> {
  const sizeBytes = statSync(file, { throwIfNoEntry: false })?.size ?? 0
  if (sizeBytes === 0) return
  using opened = openFile(file, 'r')
  for (let at = 0; at < sizeBytes;) {
    const block = Buffer.allocUnsafe(blockBytes)
    const read = readSync(opened.descriptor, block, 0, blockBytes, at)
    if (read === 0) break
    at += read
    yield block.subarray(0, read)
  }
}

/** Streams the lines of a file, which may be larger than memory. */
export function* linesOf(file: string): Generator<string> {
  const decoder = new StringDecoder()
  let rest = ''
  for (const block of blocksOf(file)) {
    const lines = (rest + decoder.write(block)).split('\n')
    rest = lines.pop()!
    if (rest.length > lineLengthMax) rest = ''
    yield* lines
  }
  yield rest
}
