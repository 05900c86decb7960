import { existsSync, readFileSync } from 'node:fs'
import { counted } from '@ringset/base'
import { judge } from '../../check/check.ts'
import { parseHistory } from '../../check/history.ts'
import { failureText } from '../failure-text.ts'
import { examplesMax, type ReportCheck } from '../report/report-checks.ts'
import type { ProgramExit } from './program-process.ts'

interface ExitStatus {
  readonly exit: ProgramExit
  /** False if the drill had to send a signal. */
  readonly hasEnded: boolean
  readonly lastErrors: readonly string[]
  readonly uncaught: string | undefined
  /** The first fault's `performance.now` timestamp, or undefined if there was no fault. */
  readonly firstFaultMs: number | undefined
}

export function exitCheck(exitStatus: ExitStatus): ReportCheck {
  const { exit, hasEnded, lastErrors, uncaught, firstFaultMs } = exitStatus
  const name = 'program'
  const { status, atMs } = exit
  const how = typeof status === 'number' ? `exited with code ${status}` : `exited with ${status}`
  const late = hasEnded ? '' : 'did not exit at the end of its input, and '
  const detail = `the program ${late}${how}`
  const reason = uncaught ?? lastErrors.at(-1)
  if (status !== 0)
    return {
      name,
      ok: false,
      timeLimit: !hasEnded,
      detail,
      examples:
        reason === undefined
          ? []
          : [`${detail}: ${reason}`, ...lastErrors.filter(line => line !== reason)]
    }
  if (firstFaultMs === undefined || atMs > firstFaultMs)
    return { name, ok: true, detail, examples: [] }
  return { name, ok: 'unknown', detail: `${detail} before the first fault`, examples: [] }
}

/** A period in which the program was ready and not blocked, on the `performance.now` clock. */
export interface Life {
  readonly fromMs: number
  toMs: number
}

/** A fault counts as tested if the program ran for this long after the fault began. */
export const meetingMs = 1_000

/**
 * Checks that the program was running during the faults.
 * @param faultsMs the start time of each fault.
 */
export function meetingCheck(lives: readonly Life[], faultsMs: readonly number[]): ReportCheck {
  const met = faultsMs.filter(atMs =>
    lives.some(({ fromMs, toMs }) => fromMs <= atMs && atMs + meetingMs <= toMs)
  ).length
  const detail = `the program was running at ${met} of ${counted(faultsMs.length, 'fault')} of the cluster`
  return {
    name: 'program-faults',
    ok: 2 * met >= faultsMs.length || 'unknown',
    detail,
    examples: []
  }
}

/** Marks the messages that a crashed program left unfinished as undecided rather than late. */
export function afterCrash(check: ReportCheck): ReportCheck {
  if (!check.timeLimit) return check
  const detail = 'the program crashed before it had finished its messages'
  return { name: check.name, ok: 'unknown', detail, examples: [] }
}

/** Checks the program's history, if it wrote one. Checks without data are omitted. */
export function historyChecks(file: string): ReportCheck[] {
  if (!existsSync(file)) return []
  const name = 'program-history'
  try {
    const { checks: all, lines } = judge(parseHistory([readFileSync(file)]))
    const checks = all.filter(({ ok, judged }) => judged > 0 || ok === false)
    const open = checks.filter(({ ok }) => ok !== true)
    const isDecided = checks.length > 0 && open.length === 0
    const names = (open.length > 0 ? open : checks).map(check => check.name).join(', ')
    const result = open.length > 0 ? `do not pass ${names}` : `pass ${names || 'no check'}`
    const examples = open.flatMap(check =>
      (check.examples.length > 0 ? check.examples : [check.detail]).map(
        text => `${check.name}: ${text}`
      )
    )
    return [
      {
        name,
        ok: open.some(({ ok }) => ok === false) ? false : isDecided || 'unknown',
        detail: `${counted(lines, 'line')} ${result}`,
        examples: examples.slice(0, examplesMax)
      }
    ]
  } catch (error) {
    return [{ name, ok: false, detail: 'the history is invalid', examples: [failureText(error)] }]
  }
}

/** The checks to report for a drill that ends early. */
export const unjudgedProgram: ReportCheck = {
  name: 'program',
  ok: 'unknown',
  detail: 'the drill ended before the program was judged',
  examples: []
}
