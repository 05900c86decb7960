import { execFileSync } from 'node:child_process'
import { closeSync, constants, openSync, readSync, rmSync, writeSync } from 'node:fs'

const pollMs = 5
/**
 * The pipe capacity on Linux. Each poll reads at most this much, so floods cannot stall the drill.
 */
const pipeBytes = 65_536
const pageBytes = 4_096

/**
 * A named pipe for the standard output of a program. The drill can fill it, so that the program's
 * next write blocks. That stops a program of any language while it processes a message.
 */
export class OutputPipe {
  readonly #path: string
  readonly #onData: (data: Buffer) => void
  readonly #reader: number
  /**
   * The descriptor through which the drill fills the pipe. It also keeps the pipe open while the
   * program has not opened it.
   */
  readonly #filler: number
  readonly #buffer = Buffer.alloc(pipeBytes)
  readonly #timer: NodeJS.Timeout

  constructor(path: string, onData: (data: Buffer) => void) {
    this.#path = path
    this.#onData = onData
    execFileSync('mkfifo', [path])
    this.#reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    this.#filler = openSync(path, constants.O_WRONLY | constants.O_NONBLOCK)
    this.#timer = setInterval(() => this.#read(), pollMs)
  }

  /** Opens a descriptor whose writes block while the pipe is full. The caller closes it. */
  openWriter(): number {
    return openSync(this.#path, constants.O_WRONLY)
  }

  /** Reads nothing more until `close`, and fills the pipe with zero bytes. */
  block(): void {
    clearInterval(this.#timer)
    this.#read()
    for (const zeros of [Buffer.alloc(pageBytes), Buffer.alloc(1)]) {
      while (unlessWaiting(() => writeSync(this.#filler, zeros)) > 0);
    }
  }

  /** Flushes any remaining output and closes the pipe. */
  close(): void {
    clearInterval(this.#timer)
    // Read repeatedly, because with larger memory pages a pipe holds up to sixteen times as much.
    for (let i = 0; i < 16; i++) this.#read()
    closeSync(this.#reader)
    closeSync(this.#filler)
    rmSync(this.#path)
  }

  #read(): void {
    const length = unlessWaiting(() => readSync(this.#reader, this.#buffer))
    if (length > 0) this.#onData(Buffer.from(this.#buffer.subarray(0, length).filter(byte => byte)))
  }
}

/** The number of bytes transferred, or 0 if the call would block. */
function unlessWaiting(move: () => number): number {
  try {
    return move()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return 0
    throw error
  }
}
