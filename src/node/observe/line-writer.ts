import { writeSync } from 'node:fs'

/** The most that is kept for a reader that has fallen behind. A single line may exceed it. */
const backlogBytesMax = 1024 * 1024
const retryMs = 50

/**
 * Writes log lines at once, so that a crash loses none, but never waits: logging must neither block
 * nor stop the node. While a terminal or a pipe accepts nothing, for example after Ctrl-S, lines
 * wait in a backlog. Lines that exceed it, or that a full disk refuses, are dropped and counted.
 */
export class LineWriter {
  readonly #file: number
  /** Each entry stands for a number of lines, which are lost if it cannot be written. */
  #backlog: { bytes: Buffer; readonly lines: number }[] = []
  #backlogBytes = 0
  #lost = 0
  #retry: NodeJS.Timeout | undefined

  constructor(file: number) {
    this.#file = file
  }

  write(line: string): void {
    if (this.#backlogBytes < backlogBytesMax) this.#add(line, 1)
    else this.#lost++
    this.#flush()
  }

  #add(text: string, lines: number): void {
    const bytes = Buffer.from(this.#lost === 0 ? text : `${this.#gap()}${text}`)
    this.#backlog.push({ bytes, lines: lines + this.#lost })
    this.#backlogBytes += bytes.length
    this.#lost = 0
  }

  #flush(): void {
    if (this.#file === 1) unblockOutput()
    try {
      for (let first = this.#backlog[0]; first !== undefined; first = this.#backlog[0]) {
        const written = writeSync(this.#file, first.bytes)
        this.#backlogBytes -= written
        first.bytes = first.bytes.subarray(written)
        if (first.bytes.length === 0) this.#backlog.shift()
        if (this.#backlog.length === 0 && this.#lost > 0) this.#add('', 0)
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EAGAIN') this.#retryLater()
      else this.#dropBacklog()
    }
  }

  #retryLater(): void {
    this.#retry ??= setTimeout(() => {
      this.#retry = undefined
      this.#flush()
    }, retryMs).unref()
  }

  #dropBacklog(): void {
    for (const { lines } of this.#backlog) this.#lost += lines
    this.#backlog = []
    this.#backlogBytes = 0
  }

  /**
   * The log line that reports dropped lines. It starts with a line break, because part of the first
   * dropped line may have been written.
   */
  #gap(): string {
    const time = new Date().toISOString()
    const gap = { level: 'warn', time, event: 'log_lines_lost', lines: this.#lost }
    return `\n${JSON.stringify(gap)}\n`
  }
}

/**
 * Makes stdout and stderr non-blocking. Node.js blocks on writes to a terminal, and has no public
 * option to change that. Call this before each write, because another process that shares a pipe
 * can change the mode. Stderr is included because Node.js writes warnings and fatal errors to it.
 */
function unblockOutput(): void {
  for (const stream of [process.stdout, process.stderr]) {
    const { _handle: handle } = stream as { _handle?: { setBlocking?(isOn: boolean): void } }
    handle?.setBlocking?.(false)
  }
}
