import { LiveView } from './live-view.ts'
import { StopSignals } from './stop-signals.ts'
import { canRedraw, note } from './terminal.ts'

const everyMs = 1_000

/** Shows progress: in place on a terminal, otherwise at most one line per second. */
export class ProgressLine {
  readonly #view = canRedraw(process.stderr) ? new LiveView(process.stderr) : undefined
  readonly #hint: string
  #shown = ''
  #shownMs = Number.NEGATIVE_INFINITY

  /** @param hint the effect of Ctrl-C, shown on a terminal. */
  constructor(hint: string) {
    this.#hint = hint
  }

  show(text: string): void {
    const nowMs = performance.now()
    if (this.#view !== undefined) this.#view.draw([`${text} (${this.#hint})`])
    else if (text !== this.#shown && nowMs - this.#shownMs >= everyMs) {
      note(text)
      this.#shown = text
      this.#shownMs = nowMs
    }
  }

  end(): void {
    this.#view?.clear()
  }
}

/**
 * Runs long-running work. The first Ctrl-C raises `stop`, the second one terminates the process.
 * @param hint as above.
 */
export async function withProgress<T>(
  hint: string,
  work: (line: ProgressLine, stop: AbortSignal) => Promise<T>
): Promise<T> {
  const signals = new StopSignals()
  const line = new ProgressLine(hint)
  try {
    return await work(line, signals.stop)
  } finally {
    line.end()
    signals.release()
  }
}
