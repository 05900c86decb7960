import { grouped } from '@ringset/base'
import { canRedraw, clean, paint, print, redrawLine } from '@ringset/operations/terminal'
import { type CoveragePoint, type SimOptions, type SimVerdict, simulate } from '@ringset/verify/sim'

/** A seed that violated an invariant, and the command that reproduces it. */
export interface SimFailureReport {
  readonly seed: number
  readonly check: string
  readonly text: string
  readonly replay: string
}

/** The results of all seeds in one invocation. */
export interface SimSummary {
  readonly seeds: number
  readonly failures: readonly SimFailureReport[]
  readonly virtualSeconds: number
  readonly realSeconds: number
  readonly events: number
  /** The number of runs that reached each coverage point. */
  readonly marks: Readonly<Partial<Record<CoveragePoint, number>>>
  /** The coverage points that no run reached. */
  readonly missing: readonly CoveragePoint[]
}

/** The number of events shown. They are the last events of the run, where the violation is. */
const storyLinesMax = 30

export function printVerdict(verdict: SimVerdict): void {
  eraseProgress()
  const { seed, ok, hash, events, virtualMs, acked, received, elections, counts } = verdict
  const mark = ok ? paint('ok    ', 'green') : paint('FAILED', 'red')
  const faults = Object.entries(counts)
    .filter(([name]) => name.startsWith('fault_'))
    .map(([name, count]) => `${name.slice('fault_'.length)} ${count}`)
  const numbers = [
    `${grouped(events)} events`,
    `${(virtualMs / 1_000).toFixed(1)} s`,
    `${grouped(acked)} acked`,
    `${grouped(received)} received`,
    `${elections} elections`
  ]
  print(`${mark}  seed ${seed}  ${hash}  ${numbers.join(', ')}`)
  print(`        ${paint(faults.join(', '), 'dim')}`)
  if (!ok) printBroken(verdict.check ?? '', verdict.text ?? '')
}

/** @param smallest the verdict of the shrunken run. */
export function printFailure(
  { replay }: SimFailureReport,
  smallest: SimVerdict,
  story: readonly string[]
): void {
  eraseProgress()
  const { faults, virtualMs } = smallest
  const times = faults.map(
    ({ number, kind, atMs }) => `${kind} (fault ${number}) at ${(atMs / 1_000).toFixed(3)} s`
  )
  print(`        the smallest run that still fails, ${(virtualMs / 1_000).toFixed(1)} s:`)
  print(`          ${times.length === 0 ? 'no faults' : times.join(', ')}`)
  for (const line of story.slice(-storyLinesMax)) print(`          ${paint(clean(line), 'dim')}`)
  printBroken(smallest.check ?? '', smallest.text ?? '')
  print(`        replay: ${replay}`)
  print('        to see what happened to a message, replace --trace with --message MESSAGE')
}

function printBroken(check: string, text: string): void {
  for (const line of text.split('\n')) print(`        ${paint(`${check}: ${clean(line)}`, 'red')}`)
}

/** The events of a run, obtained by replaying it. */
export function storyOf(options: SimOptions): string[] {
  const lines: string[] = []
  simulate({ ...options, story: line => lines.push(line) })
  return lines
}

export function printSummary(summary: SimSummary): void {
  eraseProgress()
  const { failures } = summary
  const result =
    failures.length === 0 ? paint('ok', 'green') : paint(`${failures.length} FAILED`, 'red')
  print(`${result}: ${totalsText(summary)}`)
}

/**
 * Prints the coverage points that the runs reached, and those that they missed and so left
 * untested.
 */
export function printCoverage({ marks, missing }: SimSummary): void {
  const hit = Object.entries(marks)
  print(`reached ${hit.length} of ${hit.length + missing.length} rare situations:`)
  for (const [mark, times] of hit) print(`  ${grouped(times).padStart(9)}  ${mark}`)
  for (const mark of missing) print(`  ${paint(`    never  ${mark}`, 'dim')}`)
}

export function showProgress(summary: SimSummary): void {
  if (!canRedraw(process.stderr)) return
  const { failures } = summary
  redrawLine(process.stderr, `${totalsText(summary)}, ${failures.length} failed`)
}

function eraseProgress(): void {
  redrawLine(process.stderr)
}

function totalsText({ seeds, virtualSeconds, realSeconds }: SimSummary): string {
  const times = Number((virtualSeconds / Math.max(realSeconds, 0.001)).toPrecision(2))
  return `${grouped(seeds)} seeds, ${grouped(virtualSeconds)} virtual seconds in ${grouped(realSeconds)} (${times} times as fast)`
}
