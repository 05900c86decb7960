import { counted, grouped } from '@ringset/base'
import {
  type Cells,
  canRedraw,
  clean,
  columnsOf,
  cutLine,
  noteText,
  paint,
  print,
  printText,
  redrawLine,
  tableLines,
  widthOf,
  wrap
} from '@ringset/operations/terminal'
import {
  adviceText,
  type ChaosProgress,
  type ChaosReport,
  type ComparedMetric,
  type Comparison,
  duration,
  impactCells,
  impactColumns,
  isFailure,
  longestWaitText,
  type Percentiles,
  pathCells,
  pathColumns,
  type RecoveryTimes,
  type SuiteReport,
  useText,
  verdictText
} from '@ringset/verify/chaos'
import { ledgerCells, ledgerColumns } from '@ringset/verify/traffic'

/** The documented fields of the JSON output: the report without its time series. */
export function contractOf(report: ChaosReport): object {
  const { scenario, seed, verdict, checks, messages, operations } = report
  const { recoveryMs, wrongOnlineMs, usersBackMs, sealedMs, processors, durationSeconds } = report
  const { acked, lost, duplicated, ack, delivery, live } = messages
  return {
    scenario,
    seed,
    verdict,
    safety: report.safety,
    time: report.time,
    claims: report.claims,
    ledger: report.ledger,
    checks: checks.map(({ name, ok, detail, examples, timeLimit = false }) => {
      return { name, ok, detail, examples, timeLimit }
    }),
    acked,
    lost,
    duplicated,
    ack,
    delivery,
    live,
    rate: report.conditions.rate,
    users: report.conditions.users,
    paths: report.paths,
    impact: report.impact,
    notTested: report.notTested,
    longestWait: report.longestWait,
    recoveryMs,
    wrongOnlineMs,
    usersBackMs,
    sealedMs,
    operations,
    faults: report.injectedFaults,
    processors,
    durationSeconds
  }
}

/** Where the status line cannot be redrawn, it is printed after this much silence. */
const silenceMs = 8_000
let lastPhase = ''
let phaseSinceMs = 0
let lastLineMs = 0

export function showProgress(progress: ChaosProgress): void {
  const { phase, secondsLeft, acked, delivered, ackedPerSecond, disturbed, event } = progress
  const nowMs = performance.now()
  const say = (text: string): void => {
    eraseLine()
    noteText(`  ${text}`)
    lastLineMs = nowMs
  }
  if (phase !== lastPhase) {
    lastPhase = phase
    phaseSinceMs = nowMs
    say(phase)
  }
  if (event !== undefined) say(clean(event))
  const words = [
    phase === 'load'
      ? `${Math.ceil(secondsLeft)} s left`
      : `${phase} for ${Math.floor((nowMs - phaseSinceMs) / 1_000)} s`,
    `${grouped(acked)} acked`,
    `${grouped(delivered)} delivered`,
    `${grouped(ackedPerSecond)}/s`,
    ...(disturbed.length === 0 ? [] : [`hit: ${disturbed.join(', ')}`])
  ]
  if (!canRedraw(process.stderr)) {
    if (nowMs - lastLineMs >= silenceMs) say(clean(words.join(', ')))
    return
  }
  // Truncate the line, because it could not be erased if the terminal wrapped it.
  redrawLine(process.stderr, cutLine(words.join(' · '), columnsOf(process.stderr) - 1))
}

export function eraseLine(): void {
  redrawLine(process.stderr)
}

const findingIndent = ' '.repeat('unknown  '.length)

/**
 * Prints a finding. It may quote JSON or a program's output, so words longer than a line are broken
 * too.
 */
function printFinding(head: string, text: string, indent = `${findingIndent}  `): void {
  const longWord = new RegExp(`[^ ]{${columnsOf() - indent.length}}(?=[^ ])`, 'gu')
  print(wrap(head + clean(text).replaceAll(longWord, '$& '), columnsOf(), indent).join('\n'))
}

function printChecks(report: ChaosReport, isVerbose: boolean): void {
  const { checks: all, notTested } = report
  const checks = all.filter(
    ({ name, ok }) => isVerbose || ok !== true || name.startsWith('program')
  )
  const hidden = all.length - checks.length
  if (hidden > 0)
    printText(
      `${paint('ok     ', 'green')}  ${counted(hidden, 'check')} passed; --verbose lists them`
    )
  for (const check of checks) {
    const { name, ok, detail, examples } = check
    const mark =
      ok === true
        ? paint('ok     ', 'green')
        : ok === 'unknown'
          ? paint('unknown', 'yellow')
          : isFailure(check, report)
            ? paint('FAILED ', 'red')
            : paint('slow   ', 'yellow')
    printFinding(`${mark}  ${name}: `, detail)
    for (const example of examples) printFinding(`${findingIndent}- `, example)
  }
  for (const text of notTested) printText(`not tested: ${text}`)
}

/** @param isVerbose if true, also prints the checks that passed. */
export function printReport(report: ChaosReport, isVerbose: boolean): void {
  const { messages, recoveryMs, impact, faults } = report
  printChecks(report, isVerbose)
  print()
  for (const { result, text, evidence } of report.claims) {
    printText(`${result}: ${text}`)
    printFinding('  ', evidence, '  ')
  }
  print()
  printTable(ledgerColumns, report.ledger.map(ledgerCells))
  for (const { action, nodes, target, from, to } of faults) {
    if (action !== 'external') continue
    printText(clean(`${nodes.join(', ')} ${target} from ${from.toFixed(1)} to ${to.toFixed(1)} s`))
  }
  const { paths, roundTripMs } = report
  if (paths.length > 0 && (isVerbose || roundTripMs !== null)) {
    const cells = paths.map(row => pathCells(row, roundTripMs))
    printTable(pathColumns, cells)
  }
  if (impact.length > 0) {
    printTable(impactColumns, impact.map(impactCells))
  }
  const rows = Object.entries(recoveryMs).flatMap(([action, measured]) => {
    const times = timesOf(measured)
    const seen = Math.max(...times.map(({ count }) => count))
    return seen === 0 ? [] : [[action, seen, ...times.map(timeCell)]]
  })
  if (rows.length > 0) {
    printText('p50/p99 in ms from a fault until …')
    printTable(['after', 'seen', ...untilNames], rows)
  }
  const { wrongOnlineMs, usersBackMs, sealedMs, operations, processors } = report
  if (usersBackMs.count > 0) {
    printText(
      `${counted(usersBackMs.count, 'connection')} ended during faults of their gateways; the devices reconnected after ${halfAndMost(usersBackMs)} (p50 / p99)`
    )
  }
  if (wrongOnlineMs.count > 0) {
    printText(
      `${counted(wrongOnlineMs.count, 'gateway')} ended; look-ups still returned them for ${halfAndMost(wrongOnlineMs)} (p50 / p99)`
    )
  }
  if (sealedMs.count > 0) {
    printText(
      `moving slots were sealed for ${halfAndMost(sealedMs)} (p50 / p99 of ${counted(sealedMs.count, 'measurement')})`
    )
  }
  if (isVerbose) for (const { action, text } of operations) printText(clean(`${action}: ${text}`))
  if (processors !== null) printText(`CPUs: ${useText(processors)}`)
  const { sent, acked, delivered, lost, duplicated, ack, delivery } = messages
  const isLossKnown = report.checks.some(({ name, ok }) => name === 'loss' && ok !== 'unknown')
  printText(
    `${grouped(acked)} of ${grouped(sent)} messages acknowledged after ${halfAndMost(ack)}, ${grouped(delivered)} delivered after ${halfAndMost(delivery)} (p50 / p99), ${isLossKnown ? `${lost} lost` : 'loss not checked'}, ${duplicated} duplicated`
  )
  printVerdict(report)
}

function printVerdict(report: ChaosReport): void {
  const wait = longestWaitText(report)
  if (wait !== undefined) printText(clean(wait))
  const { verdict, safety, time, seed, longestWait } = report
  const judged = longestWait ? ` (longest wait ${duration(longestWait.ms)})` : ''
  printText(
    `safety: ${paint(safety, verdictColours[safety])}, time: ${paint(time, verdictColours[time])}${time === 'pass' ? judged : ''}`
  )
  printText(
    `${paint(verdict, verdictColours[verdict])}: ${clean(verdictText(report, true))} Seed ${seed}.`
  )
  const advice = adviceText(report)
  if (advice !== '') printText(advice)
}

const verdictColours = {
  pass: 'green',
  fail: 'red',
  inconclusive: 'yellow',
  interrupted: 'yellow'
} as const

/** Events whose delay after a fault is measured. */
const untilNames = ['noticed', 'new leader', 'followed', 'first ack', 'delivery', '95 % rate']

function timesOf(times: RecoveryTimes): Percentiles[] {
  const { detected, elected, converged, firstAck, firstDelivery, fullRate } = times
  return [detected, elected, converged, firstAck, firstDelivery, fullRate]
}

/** `p50 / p99` in milliseconds. */
function halfAndMost({ count, p50Ms, p99Ms }: Percentiles): string {
  return count === 0 ? '–' : `${Math.round(p50Ms)} / ${Math.round(p99Ms)} ms`
}

/** Omits units and spaces, so that the table fits into 80 columns. */
function timeCell(time: Percentiles): string {
  return halfAndMost(time)
    .replaceAll(/ |ms/g, '')
    .replace(/^(\d+)\/\1$/, '$1')
}

/**
 * Prints a table. Columns that do not fit continue in a second table, which repeats the first
 * column.
 */
function printTable(head: readonly string[], rows: readonly Cells[]): void {
  const linesOf = (count: number) => tableLines(head.slice(0, count), rows)
  let count = head.length
  while (count > 2 && linesOf(count).some(line => widthOf(line) > columnsOf())) count--
  print(`${linesOf(count).join('\n')}\n`)
  const rest = <T>(row: readonly T[]): T[] => row.toSpliced(1, count - 1)
  if (count < head.length) printTable(rest(head), rows.map(rest))
}

/** Prints the table of a suite. */
export function printSuite(report: SuiteReport): void {
  const { rows, runs: wanted, notRun, stopped, verdict, seconds } = report
  const several = wanted > 1
  const lines = rows.map(row => {
    const { usersBack, wrongOnline } = row.measures
    const times = [...timesOf(row.measures), usersBack, wrongOnline]
    const passed = several ? [`${passedOf(row.runs)} of ${wanted}`] : []
    return [row.scenario, row.verdict, ...passed, row.faults, ...times.map(timeCell)]
  })
  printText('p50/p99 in ms from a fault until …')
  const head = ['scenario', 'verdict', ...(several ? ['passed'] : []), 'faults']
  const times = [...untilNames, 'users back', 'wrongly online']
  printTable([...head, ...times], lines)
  for (const { scenario, runs } of rows) {
    for (const { seed, failures } of runs) {
      if (failures.length > 0) printText(clean(`${scenario}, seed ${seed}: ${failures.join(', ')}`))
    }
  }
  const omitted = notRun.filter(name => rows.every(({ scenario }) => scenario !== name))
  if (omitted.length > 0) printText(`not run: ${omitted.join(', ')}`)
  const passed = rows.filter(row => row.verdict === 'pass').length
  const all = rows.flatMap(({ runs }) => runs)
  const ofRuns = several ? `, ${passedOf(all)} of ${all.length} runs` : ''
  const left =
    notRun.length === 0
      ? ''
      : `, ${notRun.length} not run${several ? ' as often as requested' : ''}, ${stopped ? 'because it was stopped' : 'because time ran out'}`
  printText(
    `${paint(verdict, verdictColours[verdict])}: ${passed} of ${rows.length} scenarios passed${ofRuns} in ${seconds} s${left}`
  )
  if (verdict === 'inconclusive' && passed < rows.length) {
    printText(
      'No check failed, but not all could be judged. `ringset chaos run NAME --seed N` says why; on a busy machine, use --safety-only.'
    )
  }
}

function passedOf(runs: readonly { readonly verdict: string }[]): number {
  return runs.filter(({ verdict }) => verdict === 'pass').length
}

const changeWords: Readonly<Record<ComparedMetric['change'], string>> = {
  better: 'better',
  worse: 'worse',
  same: '',
  unjudged: 'not judged',
  never: 'never seen in B; not judged'
}

export function printComparison(comparison: Comparison): void {
  const { figures, verdicts, onlyBefore, onlyAfter, broken } = comparison
  const rows = figures.map(({ scenario, measure, before, after, ratio, change }) => {
    const times = ratio === null ? '–' : `${ratio.toFixed(2)} ×`
    const now = after === null ? '–' : `${Math.round(after)} ms`
    return [scenario, measure, `${Math.round(before)} ms`, now, times, changeWords[change]]
  })
  printTable(['scenario', 'measure', 'A', 'B', 'B to A', ''], rows)
  for (const { scenario, before, after } of verdicts) {
    if (before !== after) printText(clean(`${scenario}: ${before} in A, ${after} in B`))
  }
  if (onlyBefore.length > 0) printText(clean(`only in A: ${onlyBefore.join(', ')}`))
  if (onlyAfter.length > 0) printText(clean(`only in B: ${onlyAfter.join(', ')}`))
  const count = (wanted: string) => figures.filter(({ change }) => change === wanted).length
  const open = count('unjudged') + count('never')
  const judged = counted(figures.length - open, 'figure')
  printText(`${judged} judged: ${count('worse')} worse, ${count('better')} better in B`)
  if (open > 0) {
    printText(
      `${open} not judged: 99th percentiles, or fewer than five times (see chaos suite --runs)`
    )
  }
  if (broken.length > 0) printText(paint(clean(`no longer passed: ${broken.join(', ')}`), 'red'))
}
