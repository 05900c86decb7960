import { counted, grouped } from '@ringset/base'
import type { JudgeName } from '../../check/check.ts'
import { isSaturated, useText } from '../observe/cpu-usage.ts'
import { isFailure } from './checks/verdicts.ts'
import type { LongestWait } from './longest-wait.ts'
import { duration } from './page/report-html.ts'
import type { ChaosReport } from './report.ts'
import type { ReportCheck } from './report-checks.ts'

const ofHistory: Readonly<Record<JudgeName, string>> = {
  loss: 'acknowledged messages did not arrive',
  duplicates: 'messages arrived twice',
  order: 'devices show messages in different orders',
  contiguity: 'devices are missing messages in the middle of conversations',
  reassigned: 'different messages have the same number, so devices may show only one of them',
  phantoms: 'users received messages that were not sent',
  content: 'messages arrived with wrong content or times',
  recipients: "users received messages from other people's conversations",
  'session-log': 'acknowledged messages were replaced or moved in their conversation',
  reads: 'the history was missing messages',
  'read-state': 'the number of unread messages was wrong',
  groups: 'members of groups got wrong messages or counts',
  presence: 'users were wrongly shown as online or offline',
  sequences: 'the same sequence number was used twice',
  handlers: 'a request to a handler ran twice',
  ownership: 'two sets accepted messages for the same users',
  epochs: 'nodes used conflicting routing tables',
  terms: 'a replica returned to an earlier state',
  leaders: 'two replicas led the same group'
}
const others: Readonly<Record<string, string>> = {
  settled: 'devices or replicas were unreachable or not up to date at the end',
  durability: 'replicas lost acknowledged data, and stopped serving',
  recovery: 'the cluster did not recover',
  serving: 'messages were not accepted at the end',
  delivery: 'connected devices received messages late',
  liveness: 'users who could have been served waited too long or got errors',
  service: 'messaging features did not work',
  features: 'groups, edits, sign-ins or files did not work',
  program: 'your program failed',
  'program-users': 'your program mishandled messages',
  'program-history': 'the history of your program is not correct',
  'program-handlers': 'handlers failed, or did not serve their users at the end',
  retries: 'retried messages were stored again',
  'kept-data': 'data from before the faults was lost',
  'moved-data': 'slots lost data when they moved',
  search: 'searches failed, or had wrong results',
  unread: 'unread totals were wrong or unavailable',
  replicas: 'replicas stored different rows',
  repair: 'a damaged row was not repaired',
  sink: 'events did not reach a sink',
  processes: 'servers stopped unexpectedly'
}

/** What failed checks mean for users. Omits self-explanatory checks, such as deadlines. */
function consequences(failed: ChaosReport['checks']): string[] {
  const known: Readonly<Record<string, string | undefined>> = { ...others, ...ofHistory }
  return failed.flatMap(({ name }) => known[name] ?? [])
}

/** Names a fault and its nodes, such as `kill s1-a`. */
export function faultText({ action, nodes, sets }: ChaosReport['faults'][number]): string {
  if (action === 'isolate') return `isolate ${sets[0] ?? 'arbiter'}`
  return nodes.length === 0 ? action : `${action} ${nodes.join(', ')}`
}

/** What the drill actually did, such as `3 faults and 2 of 9 operations`. */
function disturbanceText({ injectedFaults, operations }: ChaosReport): string {
  const faults = counted(injectedFaults, 'fault')
  if (operations.length === 0) return faults
  const done = operations.filter(({ ok }) => ok).length
  const share = `${done < operations.length ? `${done} of ` : ''}${counted(operations.length, 'operation')}`
  return injectedFaults === 0 ? share : `${faults} and ${share}`
}

/** The result in one sentence. */
export function headline(report: ChaosReport): string {
  const { verdict, safety, time, checks, messages, conditions } = report
  const failed = byImportance(checks.filter(check => isFailure(check, report)))
  const effect = consequences(failed.slice(0, 1))[0] ?? `the check ${failed[0]?.name} failed`
  const under = `Under ${disturbanceText(report)}`
  if (safety === 'fail') return `${under}, ${effect}.`
  if (verdict === 'interrupted') return 'The drill was interrupted before it had a verdict.'
  if (checks.some(({ name }) => name === 'baseline')) {
    return 'The cluster did not serve the users even before the first fault, so nothing was tested.'
  }
  const safe =
    safety === 'pass'
      ? `none of ${counted(messages.acked, 'acknowledged message')} was lost, duplicated or reordered`
      : 'no wrong result was seen, although safety could not be checked completely'
  const undecided = conditions.saturated
    ? 'the machine was too busy to judge timing'
    : 'some timings could not be judged'
  const ends = {
    pass: 'and all deadlines were met',
    fail: `but ${effect}`,
    inconclusive: `but ${undecided}`
  }
  return `${under}, ${safe}, ${ends[time]}.`
}

/**
 * Summarizes what happened to users, the result of the checks, and what may explain it.
 * @param isBrief if true, only names the checks, for a reader who has just seen their findings.
 */
export function verdictText(report: ChaosReport, isBrief = false): string {
  const { verdict, checks, messages, faults } = report
  const { acked, reversed } = messages
  const order = reversed === 0 ? '' : ` ${grouped(reversed)} of them overtook an earlier one.`
  const all = `All ${counted(acked, 'acknowledged message')}`
  const intact = checks.some(({ name, ok }) => name === 'settled' && ok !== true)
    ? `${all} were received or read back, in order and without duplicates.`
    : `${all} arrived once, in the same order on all devices.${order}`
  if (verdict === 'pass') {
    const under = faults.length === 0 ? '' : ` under ${disturbanceText(report)}`
    return `All ${counted(checks.length, 'check')} passed${under}. ${intact}`
  }
  if (verdict === 'interrupted') {
    return `The drill was interrupted after ${Math.round(report.durationSeconds)} s. No check had failed. Checks that need a complete drill were not decided.`
  }
  const failed = checks.filter(check => isFailure(check, report))
  const slow = checks.filter(({ ok }) => ok === false)
  const baseline = checks.find(({ name }) => name === 'baseline')
  if (baseline !== undefined && failed.length === 0) {
    const machine = report.conditions.saturated ? ` ${machineText(report)}` : ''
    return `No fault was injected, because ${baseline.detail}.${machine}`
  }
  const open = checks.filter(({ ok }) => ok === 'unknown').map(({ name }) => name)
  const undecided = open.length === 0 ? '' : ` Undecided: ${open.join(', ')}.`
  const safe = report.safety === 'pass' ? ` ${intact}` : ''
  if (verdict === 'inconclusive' && slow.length > 0) {
    return `${machineText(report)} Too slow: ${findings(slow, isBrief)}${undecided}${safe}`
  }
  if (failed.length > 0) {
    const effects = consequences(byImportance(failed))
    const first =
      effects.length === 0 ? '' : `${effects.join('; ')}. ${isBrief ? 'See' : 'First findings:'} `
    return `${failed.length} of ${counted(checks.length, 'check')} failed${harmText(report)}: ${first}${findings(failed, isBrief)}`
  }
  return `No check failed, but ${open.length} of ${counted(checks.length, 'check')} could not be decided: ${open.join(', ')}.${safe}`
}

const findingsMax = 3
/** The checks whose failure causes other checks to fail. */
const causes = ['processes', 'durability', 'recovery', 'carried-out', 'recipients']

/** Sorts failed checks. Missed deadlines come last, because a busy machine can cause them. */
export function byImportance(failed: readonly ReportCheck[]): ReportCheck[] {
  const rank = ({ name, timeLimit }: ReportCheck): number =>
    causes.includes(name) ? causes.indexOf(name) : causes.length + (timeLimit ? 1 : 0)
  return failed.toSorted((a, b) => rank(a) - rank(b))
}

/** Lists each failed check's first example, which names the function, user, session or message. */
function findings(failed: readonly ReportCheck[], isBrief: boolean): string {
  const ordered = byImportance(failed)
  const texts = ordered.slice(0, isBrief ? 0 : findingsMax).map(({ name, detail, examples }) => {
    // The detail of `processes` describes the first crash, and its examples list the later ones.
    return `${name} (${name === 'processes' ? detail : (examples[0] ?? detail)})`
  })
  const others = ordered.slice(texts.length).map(({ name }) => name)
  return `${[...texts, ...others].join(', ')}.`
}

function harmText({ messages }: ChaosReport): string {
  const { lost, duplicated, misdirected } = messages
  const harm = [
    ...(misdirected > 0
      ? [`${counted(misdirected, 'delivery', 'deliveries')} to wrong users`]
      : []),
    ...(lost > 0 ? [`${counted(lost, 'delivery', 'deliveries')} lost`] : []),
    ...(duplicated > 0 ? [`${counted(duplicated, 'duplicate')}`] : [])
  ]
  return harm.length === 0 ? '' : ` (${harm.join(', ')})`
}

/** Explains why a missed deadline does not count as a failure. */
function machineText({ processors }: ChaosReport): string {
  const state =
    processors !== null && isSaturated(processors)
      ? `saturated (CPUs: ${useText(processors)})`
      : 'busy during the late requests'
  return `The machine was ${state}, so the build may not be the cause of the delays.`
}

/** What the reader should do next. Empty if the verdict already makes that clear. */
export function adviceText(report: ChaosReport): string {
  const ofProgram = report.checks.filter(({ name }) => /^program(?!-handlers)/.test(name))
  const [only] = ofProgram.length === 1 ? ofProgram : []
  if (only?.ok === 'unknown' && report.verdict === 'inconclusive') {
    return 'Your program must run until its standard input is closed.'
  }
  const scope =
    only?.ok === true
      ? 'Of your program, only the exit code was checked: it printed no `ready send`, and wrote no history. '
      : ''
  return `${scope}${adviceOnVerdict(report)}`.trim()
}

function adviceOnVerdict(report: ChaosReport): string {
  const { verdict } = report
  if (verdict === 'pass') {
    const slow = report.conditions.saturated
      ? ' The machine was saturated, so the times may be longer than usual and cannot be compared.'
      : ''
    const scope =
      report.faults.length === 0
        ? 'This drill had no faults.'
        : 'A pass covers only the faults of this drill.'
    return `${scope} Run all drills before a release: ringset chaos suite.${slow}`
  }
  if (verdict === 'inconclusive') {
    const isSlow = report.checks.some(({ ok }) => ok === false)
    if (report.safety === 'pass' && isSlow) {
      return 'The timing verdict needs a less busy machine. With --safety-only, this result has the exit code 0.'
    }
    return report.conditions.saturated && (isSlow || report.safety !== 'pass')
      ? 'Run the drill again on a less busy machine.'
      : 'The undecided checks state what was missing. Change the scenario or the machine, and run the drill again.'
  }
  if (verdict !== 'fail') return ''
  const failed = report.checks.filter(check => isFailure(check, report))
  if (failed.every(({ name }) => name.startsWith('program'))) {
    return "The drill's own users found no wrong result, so look for the cause in your program. With --report, its output is in program.log."
  }
  if (report.safety !== 'fail') {
    return 'No wrong result was observed. The cluster was too slow or did not recover, and the load of this machine does not explain it.'
  }
  const cause = report.conditions.saturated
    ? ' The machine was saturated. That may explain delays, but not the wrong results that were observed.'
    : ''
  return `Do not deploy this build before the cause of the failed checks is known and corrected.${cause}`
}

/** The user who waited longest, with the reason. Undefined if no message was due. */
export function longestWaitText(report: ChaosReport): string | undefined {
  const { longestWait } = report
  if (longestWait === null) return undefined
  const { user, peer, ms, ended, from, users, waitedOverSecond } = longestWait
  const acknowledgement = longestWait.for === 'acknowledgement'
  const what = acknowledgement
    ? `for the acknowledgement of a message to ${peer}`
    : `to receive an acknowledged message in the conversation with ${peer}`
  const meanwhile = longestWait.otherFaults.map(
    fault => `meanwhile ${timedFaultText(fault, report)}`
  )
  const why = [causeText(longestWait, report), ...meanwhile].join('; ')
  const others =
    waitedOverSecond === 0
      ? `None of the ${users} test users waited more than a second.`
      : `${waitedOverSecond} of the ${users} test users waited more than a second.`
  const length = `${duration(ms)}${ended ? '' : ', until the drill ended,'}`
  return `Longest wait: ${user} waited ${length} ${what}, starting at ${from.toFixed(1)} s (${why}). ${others}`
}

function timedFaultText(index: number, { faults }: ChaosReport): string {
  const fault = faults[index]!
  return `fault ${index + 1}: ${faultText(fault)}, ${fault.from.toFixed(1)} to ${fault.to.toFixed(1)} s`
}

/**
 * Describes the likely cause of a wait. A planned fault that had already ended is the least likely
 * cause.
 */
function causeText(wait: LongestWait, report: ChaosReport): string {
  const { faults, conditions } = report
  const { from, fault, died, usualMs } = wait
  const cause = fault === null ? undefined : faults[fault]!
  const planned = fault === null ? undefined : timedFaultText(fault, report)
  const death = died === null ? undefined : `${died} had crashed`
  if (cause !== undefined && cause.to >= from) return [planned, death].filter(Boolean).join('; ')
  if (death !== undefined) return death
  if (planned !== undefined) return `shortly after ${planned}`
  if (usualMs !== null) {
    return `not explained by a fault: this user usually waits ${duration(usualMs)}, even without a fault`
  }
  return `not explained by a fault${conditions.saturated ? '; the machine was saturated' : ''}`
}
