import { grouped } from '@ringset/core/base'
import type { RollProgress } from '@ringset/operations/roll'
import type { Probe } from '@ringset/verify/traffic'
import { drainProgressText } from './drain-progress.ts'
import { LiveView } from './live-view.ts'
import { durationText, note, paint } from './terminal.ts'

/**
 * Shows the progress of a rolling restart: a line for each completed node and, on a terminal, the
 * present one.
 */
export class RollView {
  readonly #view = process.stderr.isTTY ? new LiveView(process.stderr) : undefined
  #stopping = false
  #shown = ''

  show(
    progress: RollProgress,
    probe: Pick<Probe, 'acked' | 'waiting' | 'errors'> | undefined
  ): void {
    const { node, step, done, total, ms } = progress
    const place = `${step === 'done' ? done : done + 1}/${total} ${node}`
    if (step === 'done') {
      this.#view?.clear()
      note(`${place}: restarted in ${durationText(ms)}`)
      this.#shown = ''
      return
    }
    const text = `${place}: ${stepText(progress)}`
    if (this.#view === undefined) {
      const key = `${node} ${step}`
      if (key !== this.#shown) note(text)
      this.#shown = key
      return
    }
    const { acked = 0, waiting = 0, errors = 0 } = probe ?? {}
    this.#view.draw([
      text,
      paint(`probes: ${grouped(acked)} acked, ${waiting} in progress, ${errors} errors`, 'dim'),
      paint(
        this.#stopping ? `stopping when ${node} is running again` : 'Ctrl-C stops after this node',
        'dim'
      )
    ])
  }

  stopping(): void {
    this.#stopping = true
    if (this.#view === undefined) note('stopping when the present node is running again')
  }

  judging(): void {
    this.#view?.draw(['checking the messages of the probes'])
  }

  end(): void {
    this.#view?.clear()
  }
}

function stepText({ step, drain, waitingFor }: RollProgress): string {
  switch (step) {
    case 'drain':
      return drain === undefined ? 'draining' : `draining, ${drainProgressText(drain)}`
    case 'stop':
      return 'handing leadership over and stopping'
    case 'start':
      return 'starting'
    default:
      return `waiting until it is up to date${waitingFor === undefined ? '' : `: ${waitingFor}`}`
  }
}
