import { type Cause, isSaturated } from '../../observe/cpu-usage.ts'
import type { ReportCheck, RunFacts } from '../report-checks.ts'

export type Verdict = 'pass' | 'fail' | 'inconclusive'

/**
 * The results of a drill. Safety and time have separate verdicts, so that a delay on a busy machine
 * is not reported as a loss.
 */
export interface Verdicts {
  /** The worse of `safety` and `time`, or `interrupted` if the drill stopped before any failure. */
  readonly verdict: Verdict | 'interrupted'
  /** The safety verdict. `fail` means a wrong result, which a slow machine cannot cause. */
  readonly safety: Verdict
  /** The timing verdict. It is also `inconclusive` if the machine may explain the missed limits. */
  readonly time: Verdict
}

export function verdictsOf(checks: readonly ReportCheck[], facts: RunFacts): Verdicts {
  const ofSafety = verdictOf(checks.filter(({ timeLimit }) => !timeLimit))
  const ofTime = verdictOf(checks.filter(({ timeLimit }) => timeLimit))
  const isTested =
    facts.judgement.verdict !== 'unknown' &&
    checks.every(check => check.ok === true || !isNeededForSafety(check))
  const safety = ofSafety === 'pass' && !isTested ? 'inconclusive' : ofSafety
  const missed = checks.filter(({ timeLimit, ok }) => timeLimit && ok === false)
  const isExcused = ofTime === 'fail' && missed.every(({ cause }) => cause === 'machine')
  const time = isExcused || facts.failedBaseline !== undefined ? 'inconclusive' : ofTime
  if (safety === 'fail' || time === 'fail') return { verdict: 'fail', safety, time }
  if (facts.interrupted) return { verdict: 'interrupted', safety: 'inconclusive', time }
  return { verdict: safety === 'pass' ? time : safety, safety, time }
}

/** The checks that are still waiting after the load has ended. */
const afterLoad = [
  'recovery',
  'settled',
  'serving',
  'resumed',
  'service',
  'features',
  'errors',
  'sink',
  'repair',
  'homes',
  'cleanup'
]

/** Whether the check with this name keeps waiting after the load has ended. */
export function outlastsLoad(name: string): boolean {
  return afterLoad.includes(name) || name.startsWith('program')
}

/** The checks that fail after a minute without any progress, which no busy machine explains. */
const hangs = ['settled', 'recovery']
/** The checks of an amount that accumulates during the whole load. */
const amounts = ['logs', 'memory']

/** Gives a cause to each missed limit whose check has not derived one from the late waits. */
export function withCauses(checks: readonly ReportCheck[], facts: RunFacts): ReportCheck[] {
  const causeOf = (name: string): Cause => {
    if (hangs.includes(name)) return 'build'
    const isAtEnd = outlastsLoad(name) || name === 'carried-out'
    const wasStarved = facts.wasStarved || (isAtEnd && facts.wasStarvedAtEnd)
    const isExcused = isSaturated(facts.processors) || (wasStarved && !amounts.includes(name))
    return isExcused ? 'machine' : 'build'
  }
  return checks.map(check =>
    check.timeLimit && check.ok === false ? { cause: causeOf(check.name), ...check } : check
  )
}

/**
 * Whether safety is undecided unless the check passes. Correct results prove nothing about faults
 * that did not happen, or about work that the user's program did not finish.
 */
export function isNeededForSafety({ name, timeLimit }: ReportCheck): boolean {
  return !timeLimit || name === 'faults' || name === 'repair' || name.startsWith('program')
}

/** The verdict that decides the exit code. */
export function decisiveVerdict(
  { verdict, safety }: Verdicts,
  isSafetyOnly = false
): Verdicts['verdict'] {
  return isSafetyOnly && verdict !== 'interrupted' ? safety : verdict
}

function verdictOf(checks: readonly ReportCheck[]): Verdict {
  if (checks.some(({ ok }) => ok === false)) return 'fail'
  return checks.every(({ ok }) => ok === true) ? 'pass' : 'inconclusive'
}

/** Whether the check has failed, and the machine cannot be the cause. */
export function isFailure({ ok, timeLimit, cause }: ReportCheck, { time }: Verdicts): boolean {
  return ok === false && (!timeLimit || (time === 'fail' && cause !== 'machine'))
}

/** The checks whose failures are final, because later events cannot correct them. */
const final = [
  'duplicates',
  'order',
  'reassigned',
  'phantoms',
  'content',
  'recipients',
  'session-log',
  'reads',
  'presence',
  'sequences',
  'handlers',
  'groups',
  'ownership',
  'epochs',
  'terms',
  'leaders',
  'history',
  'processes',
  'durability',
  'recovery',
  'carried-out',
  'fail-stop',
  'sending-order',
  'retries',
  'kept-data',
  'moved-data',
  'search',
  'unread',
  'replicas',
  'repair',
  'liveness',
  'first-ack',
  'wrong-online',
  'service',
  'settled',
  'loss'
]
/** The checks of the final state, which cannot pass earlier. */
const ofTheEnd = ['loss', 'settled', 'serving', 'resumed', 'features', 'homes', 'durability']

/**
 * Adjusts the checks for a drill that ended early. Those that need a complete drill become
 * undecided or are omitted.
 */
export function untilEarlyEnd(checks: ReportCheck[], facts: RunFacts): ReportCheck[] {
  if (facts.failedBaseline !== undefined) {
    const detail = `the cluster did not serve the users before any fault: ${facts.failedBaseline}`
    const failed = checks.filter(({ name, ok, timeLimit }) => {
      return ok === false && !timeLimit && final.includes(name)
    })
    return [{ name: 'baseline', ok: 'unknown', detail, examples: [] }, ...failed]
  }
  if (!facts.interrupted) return checks
  return checks.map(check => {
    const { name, ok, detail } = check
    if (ok === false && final.includes(name)) return check
    if (ofTheEnd.includes(name)) {
      return {
        ...check,
        ok: 'unknown',
        detail: 'interrupted: needs a complete drill',
        examples: []
      }
    }
    if (ok !== false) return check
    return { ...check, ok: 'unknown', detail: `interrupted: ${detail}` }
  })
}
