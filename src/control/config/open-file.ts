import { closeSync, type Mode, type OpenMode, openSync } from 'node:fs'

/** A file for synchronous I/O. Disposing of it closes the descriptor. */
export interface OpenFile extends Disposable {
  readonly descriptor: number
}

/** `openSync` for a `using` declaration. Throws file system errors. */
export function openFile(path: string, flags: OpenMode, mode?: Mode): OpenFile {
  const descriptor = openSync(path, flags, mode)
  return { descriptor, [Symbol.dispose]: () => closeSync(descriptor) }
}
