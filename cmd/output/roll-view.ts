import { counted, grouped } from '@ringset/base'
import type { RolledNode, RollProgress } from '@ringset/operations/roll'
import { canRedraw, clean, durationText, LiveView, note, paint } from '@ringset/operations/terminal'
import type { Probe, Proof } from '@ringset/verify/traffic'
import { drainProgressText } from './drain-progress.ts'

/**
 * Shows the progress of a rolling restart: a line for each completed node and, on a terminal, the
 * node in progress.
 */
export class RollView {
  readonly #view = canRedraw(process.stderr) ? new LiveView(process.stderr) : undefined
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
    if (this.#view === undefined) note('stopping when the current node is running again')
  }

  judging(): void {
    this.#view?.draw(['checking the probe messages'])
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
      return 'transferring leadership and stopping'
    case 'start':
      return 'starting'
    default:
      return `waiting until it is up to date${waitingFor === undefined ? '' : `: ${waitingFor}`}`
  }
}

interface Restarted {
  readonly nodes: readonly RolledNode[]
  /** The nodes that were not restarted because of Ctrl-C. */
  readonly left: readonly string[]
  readonly seconds: number
}

/** The one record from which the text, the JSON and the exit code are derived. */
interface RollReport extends Restarted, Omit<Proof, 'ok'> {
  readonly effect: 'none' | 'delays' | 'failures'
}

/** The latency at which users start to notice a delay. */
const noticedMs = 1_000
const noTraffic: Proof = {
  acked: 0,
  lost: 0,
  duplicated: 0,
  errors: 0,
  longestGapMs: 0,
  ok: true,
  findings: []
}

export function rollReport(restarted: Restarted, { ok, ...stats } = noTraffic): RollReport {
  const withoutFailures = stats.longestGapMs < noticedMs ? 'none' : 'delays'
  return { ...restarted, ...stats, effect: ok ? withoutFailures : 'failures' }
}

export function rollLines(report: RollReport): string[] {
  const { nodes, left, acked, lost, duplicated, errors, longestGapMs, seconds } = report
  const stopped = left.length === 0 ? '' : `, not restarted: ${clean(left.join(' '))}`
  const gap = `${grouped(longestGapMs)} ms`
  const verdicts = {
    none: paint('no effect on users', 'green'),
    delays: paint(`users waited up to ${gap}, and nothing was lost`, 'yellow'),
    failures: paint('users were affected:', 'red')
  }
  return [
    ...nodes.flatMap(({ id, versionBefore, version }) =>
      version === versionBefore ? [] : clean(`${id}: ${versionBefore} → ${version}`)
    ),
    `${counted(nodes.length, 'node')} restarted in ${seconds.toFixed(1)} s${stopped}`,
    `${counted(acked, 'message')} acknowledged during the restarts: ${lost} lost, ${duplicated} duplicated, ${counted(errors, 'error')} reported to users, longest gap ${gap}`,
    verdicts[report.effect],
    ...report.findings.map(finding => `  ${finding}`)
  ]
}
