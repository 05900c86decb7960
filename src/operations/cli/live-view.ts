import { widthOf } from './wrap.ts'
/** Redraws a few lines in place on a terminal. Earlier output stays visible. */
export class LiveView {
  readonly #stream: NodeJS.WriteStream
  #height = 0

  constructor(stream: NodeJS.WriteStream) {
    this.#stream = stream
  }

  draw(lines: readonly string[]): void {
    // A terminal of unknown size reports 0.
    const columns = this.#stream.columns || 80
    const rows = this.#stream.rows || 24
    const shown = lines.slice(0, Math.max(1, rows - 1)).map(line => cutLine(line, columns))
    const up = this.#height === 0 ? '' : `\u001b[${this.#height}A`
    this.#stream.write(`${up}\r\u001b[J${shown.join('\n')}\n`)
    this.#height = shown.length
  }

  /** Removes the drawn lines. */
  clear(): void {
    if (this.#height > 0) this.#stream.write(`\u001b[${this.#height}A\r\u001b[J`)
    this.#height = 0
  }
}

/**
 * Shortens a line to `columns` columns. Colour codes take no width, and any open colour is reset.
 */
export function cutLine(line: string, columns: number): string {
  let shown = 0
  let cut = ''
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the escape of a colour.
  for (const part of line.split(/(\u001b\[\d+m)/)) {
    if (part.startsWith('\u001b[')) cut += part
    else {
      for (const character of part) {
        shown += widthOf(character)
        if (shown > columns) break
        cut += character
      }
    }
  }
  return cut
}
