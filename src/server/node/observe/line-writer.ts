import { writeFileSync } from 'node:fs'

/**
 * Writes log lines synchronously. Lines that a full disk or a full pipe does not accept are dropped
 * and counted: logging must neither block nor stop the node.
 */
export class LineWriter {
  readonly #file: number
  #lost = 0

  constructor(file: number) {
    this.#file = file
  }

  write(line: string): void {
    try {
      writeFileSync(this.#file, this.#lost === 0 ? line : `${this.#gap()}${line}`)
      this.#lost = 0
    } catch {
      this.#lost++
    }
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
