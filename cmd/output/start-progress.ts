import type { Readiness } from '@ringset/operations/launch'
import { canRedraw, LiveView, note } from '@ringset/operations/terminal'

const barWidth = 30

/** Shows the progress of a start: a bar on a terminal, otherwise a line for each change. */
export class StartProgress {
  readonly #view = canRedraw(process.stderr) ? new LiveView(process.stderr) : undefined
  #lastDone = -1

  show({ done, total, waitingFor }: Readiness): void {
    const waiting = waitingFor.length === 0 ? '' : `, waiting until ${waitingFor[0]}`
    if (this.#view !== undefined) {
      const filled = Math.round((barWidth * done) / total)
      const bar = '█'.repeat(filled) + '░'.repeat(barWidth - filled)
      this.#view.draw([`${bar} ${done}/${total}${waiting}`])
    } else if (done !== this.#lastDone) note(`${done}/${total} ready${waiting}`)
    this.#lastDone = done
  }

  end(): void {
    this.#view?.clear()
  }
}
