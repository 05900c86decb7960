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

  /** @param hint explains what Ctrl-C does. It is shown only on a terminal. */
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

  [Symbol.dispose](): void {
    this.end()
  }
}

/**
 * Runs a long task with a progress line. The first Ctrl-C aborts `stop`, and the second terminates
 * the process.
 * @param hint explains what Ctrl-C does. It is shown only on a terminal.
 */
export async function withProgress<T>(
  hint: string,
  work: (line: ProgressLine, stop: AbortSignal) => Promise<T>
): Promise<T> {
  using signals = new StopSignals()
  using line = new ProgressLine(hint)
  return await work(line, signals.stop)
}
