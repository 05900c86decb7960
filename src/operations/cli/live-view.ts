import { colourCodes, emit, harmless } from './emit.ts'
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
    emit(this.#stream, `${shown.join('\n')}\n`, { erasedAbove: this.#height })
    this.#height = shown.length
  }

  /** Removes the drawn lines. */
  clear(): void {
    if (this.#height > 0) emit(this.#stream, '', { erasedAbove: this.#height })
    this.#height = 0
  }
}

/**
 * Shortens a line to `columns` columns. Colour codes take no width, and any open colour is reset.
 */
export function cutLine(line: string, columns: number): string {
  let shown = 0
  let cut = ''
  const parts = harmless(line).split(new RegExp(`(${colourCodes.source})`))
  for (const [i, part] of parts.entries()) {
    if (i % 2 === 1) cut += part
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
