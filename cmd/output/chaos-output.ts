import { counted, grouped } from '@ringset/core/base'
import {
  adviceText,
  type ChaosProgress,
  type ChaosReport,
  type ComparedFigure,
  type Comparison,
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
import { clean, note, paint, print, tableLines } from './terminal.ts'

/** The documented fields of the JSON output: the report without its time series. */
export function contractOf(report: ChaosReport): object {
  const { scenario, seed, verdict, checks, messages, faults, operations } = report
  const { recoveryMs, wrongOnlineMs, usersBackMs, sealedMs, processors, durationSeconds } = report
  const { acked, lost, duplicated, ack, delivery, live } = messages
  return {
    scenario,
    seed,
    verdict,
    safety: report.safety,
    time: report.time,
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
    faults: faults.length,
    processors,
    durationSeconds
  }
}

let lastPhase = ''

export function showProgress(progress: ChaosProgress): void {
  const { phase, secondsLeft, acked, delivered, ackedPerSecond, disturbed, event } = progress
  if (phase !== lastPhase) {
    lastPhase = phase
    eraseLine()
    note(`  ${phase}`)
  }
  if (event !== undefined) {
    eraseLine()
    note(`  ${clean(event)}`)
  }
  if (!process.stderr.isTTY) return
  const words = [
    phase === 'load' ? `${Math.ceil(secondsLeft)} s left` : phase,
    `${grouped(acked)} acked`,
    `${grouped(delivered)} delivered`,
    `${grouped(ackedPerSecond)}/s`,
    ...(disturbed.length === 0 ? [] : [`hit: ${disturbed.join(', ')}`])
  ]
  process.stderr.write(`\r\u001b[K${words.join(' · ')}`)
}

export function eraseLine(): void {
  if (process.stderr.isTTY) process.stderr.write('\r\u001b[K')
}

function printChecks(report: ChaosReport, isVerbose: boolean): void {
  const { checks: all, notTested } = report
  const checks = all.filter(
    ({ name, ok }) => isVerbose || ok !== true || name.startsWith('program')
  )
  const hidden = all.length - checks.length
  if (hidden > 0)
    print(`${paint('ok     ', 'green')}  ${counted(hidden, 'check')} passed; --verbose lists them`)
  const wide = Math.max(...checks.map(({ name }) => name.length))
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
    print(`${mark}  ${name.padEnd(wide)}  ${clean(detail)}`)
    for (const example of examples) print(`         ${paint(clean(example), 'dim')}`)
  }
  for (const text of notTested) print(`not tested: ${text}`)
}

/** @param isVerbose also print the checks that passed. */
export function printReport(report: ChaosReport, isVerbose: boolean): void {
  const { messages, recoveryMs, verdict, seed, impact, faults } = report
  printChecks(report, isVerbose)
  print()
  for (const { action, nodes, target, from, to } of faults) {
    if (action !== 'external') continue
    print(clean(`${nodes.join(', ')} ${target} from ${from.toFixed(1)} to ${to.toFixed(1)} s`))
  }
  const { paths, roundTripMs } = report
  if (paths.length > 0 && (isVerbose || roundTripMs !== null)) {
    const cells = paths.map(row => pathCells(row, roundTripMs))
    for (const line of tableLines(pathColumns, cells)) print(line)
    print()
  }
  if (impact.length > 0) {
    for (const line of tableLines(impactColumns, impact.map(impactCells))) print(line)
    print()
  }
  const rows = Object.entries(recoveryMs).map(([action, measured]) => {
    const times = timesOf(measured)
    // Without units and spaces, the table fits into 80 columns.
    const cells = times.map(time =>
      halfAndMost(time)
        .replaceAll(/ |ms/g, '')
        .replace(/^(\d+)\/\1$/, '$1')
    )
    return [action, Math.max(...times.map(({ count }) => count)), ...cells]
  })
  if (rows.length > 0) {
    print('p50/p99 in ms from a fault until …')
    for (const line of tableLines(['after', 'seen', ...untilNames], rows)) print(line)
    print()
  }
  const { wrongOnlineMs, usersBackMs, sealedMs, operations, processors } = report
  if (usersBackMs.count > 0) {
    print(
      `${counted(usersBackMs.count, 'connection')} ended with their gateways; the devices reconnected after ${halfAndMost(usersBackMs)} (p50 / p99)`
    )
  }
  if (wrongOnlineMs.count > 0) {
    print(
      `${counted(wrongOnlineMs.count, 'gateway')} ended; look-ups still returned them for ${halfAndMost(wrongOnlineMs)} (p50 / p99)`
    )
  }
  if (sealedMs.count > 0) {
    print(
      `${counted(sealedMs.count, 'slot')} moved; sealed for ${halfAndMost(sealedMs)} (p50 / p99)`
    )
  }
  for (const { action, text } of operations) print(clean(`${action}: ${text}`))
  if (processors !== null) print(`CPUs: ${useText(processors)}`)
  const { sent, acked, delivered, lost, duplicated, ack, delivery } = messages
  const isLossKnown = report.checks.some(({ name, ok }) => name === 'loss' && ok !== 'unknown')
  print(
    `${grouped(acked)} of ${grouped(sent)} messages acknowledged after ${halfAndMost(ack)}, ${grouped(delivered)} delivered after ${halfAndMost(delivery)} (p50 / p99), ${isLossKnown ? `${lost} lost` : 'loss not checked'}, ${duplicated} duplicated`
  )
  const wait = longestWaitText(report)
  if (wait !== undefined) print(clean(wait))
  const { safety, time } = report
  print(
    `safety: ${paint(safety, verdictColours[safety])}, time: ${paint(time, verdictColours[time])}`
  )
  print(`${paint(verdict, verdictColours[verdict])}: ${clean(verdictText(report))} Seed ${seed}.`)
  const advice = adviceText(report)
  if (advice !== '') print(advice)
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

/** Prints the table of a suite. */
export function printSuite(report: SuiteReport): void {
  const { rows, runs: wanted, notRun, stopped, verdict, seconds } = report
  const several = wanted > 1
  const lines = rows.map(row => {
    const { usersBack, wrongOnline } = row.measures
    const times = [...timesOf(row.measures), usersBack, wrongOnline]
    const passed = several ? [`${passedOf(row.runs)} of ${wanted}`] : []
    return [row.scenario, row.verdict, ...passed, row.faults, ...times.map(halfAndMost)]
  })
  for (const name of notRun.filter(one => rows.every(({ scenario }) => scenario !== one))) {
    lines.push([name, 'not run', ...(several ? ['–'] : []), 0, ...Array<string>(8).fill('–')])
  }
  print('p50 / p99 from a fault until …')
  const head = ['scenario', 'verdict', ...(several ? ['passed'] : []), 'faults']
  const times = [...untilNames, 'users back', 'wrongly online']
  for (const line of tableLines([...head, ...times], lines)) print(line)
  print()
  for (const { scenario, runs } of rows) {
    for (const { seed, failures } of runs) {
      if (failures.length > 0) print(clean(`${scenario}, seed ${seed}: ${failures.join(', ')}`))
    }
  }
  const passed = rows.filter(row => row.verdict === 'pass').length
  const all = rows.flatMap(({ runs }) => runs)
  const ofRuns = several ? `, ${passedOf(all)} of ${all.length} runs` : ''
  const left =
    notRun.length === 0
      ? ''
      : `, ${notRun.length} not run${several ? ' as often as requested' : ''}, ${stopped ? 'because it was stopped' : 'because the time was over'}`
  print(
    `${paint(verdict, verdictColours[verdict])}: ${passed} of ${rows.length} scenarios passed${ofRuns} in ${seconds} s${left}`
  )
}

function passedOf(runs: readonly { readonly verdict: string }[]): number {
  return runs.filter(({ verdict }) => verdict === 'pass').length
}

const changeWords: Readonly<Record<ComparedFigure['change'], string>> = {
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
  for (const line of tableLines(['scenario', 'measure', 'A', 'B', 'B to A', ''], rows)) print(line)
  print()
  for (const { scenario, before, after } of verdicts) {
    if (before !== after) print(clean(`${scenario}: ${before} in A, ${after} in B`))
  }
  if (onlyBefore.length > 0) print(clean(`only in A: ${onlyBefore.join(', ')}`))
  if (onlyAfter.length > 0) print(clean(`only in B: ${onlyAfter.join(', ')}`))
  const count = (wanted: string) => figures.filter(({ change }) => change === wanted).length
  const open = count('unjudged') + count('never')
  const judged = counted(figures.length - open, 'figure')
  print(`${judged} judged: ${count('worse')} worse, ${count('better')} better in B`)
  if (open > 0) {
    print(`${open} not judged: 99th percentiles, or fewer than five times (see chaos suite --runs)`)
  }
  if (broken.length > 0) print(paint(clean(`no longer passed: ${broken.join(', ')}`), 'red'))
}
